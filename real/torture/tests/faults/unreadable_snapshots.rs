//! A `DurableServer` must not replace its log with a snapshot that labgob cannot read back.

use kvraft::session::Request;
use kvraft_durable::{DurableMachine, DurableServer};
use labrpc::{Latency, Network};
use raft_disk::Storage;

use crate::{
    clusters::{run, sleep_ms},
    unreadable_types::{Counter, Holder, Named, Nested, Omitting, Shifted, Unreadable},
};

/// Starts a group of one server whose log may have 200 bytes, and waits until it leads.
async fn start<S: DurableMachine + Default>(storage: &Storage) -> DurableServer<S> {
    let peers = vec![Network::new(1, Latency::None).make_end("me").client()];
    let server = DurableServer::on_storage(peers, 0, storage.clone(), Some(200));
    let mut state = server.raft().lab().watch_state();
    state.wait_for(|(_, leads)| *leads).await.expect("Raft is running");
    server
}

#[test]
fn an_unreadable_snapshot_does_not_replace_the_log() {
    fn check<T: Unreadable>() {
        run(async {
            let storage = Storage::in_memory();
            let (server, mut serial) = (start::<Holder<T>>(&storage).await, 1);
            while server.rsm().submit(Request { client: 1, serial, command: false }).await.is_ok() {
                serial += 1;
                assert!(serial < 50, "the service has not stopped");
                sleep_ms(10).await;
            }
            assert!(serial > 1);
            assert_eq!(storage.snapshot_size(), 0);
        });
    }
    check::<Shifted>();
    check::<Omitting>();
    check::<Nested>();
    check::<serde_json::Value>();
}

/// The session table holds the output when the snapshot is taken. After a restart from that
/// snapshot, the write must not be repeated, and its client must be able to go on.
#[test]
fn an_unreadable_output_does_not_enter_a_snapshot() {
    fn check<T: Unreadable>() {
        run(async {
            let submit = async |server: &DurableServer<Counter<T>>, client, serial, wants_value| {
                let request = Request { client, serial, command: Named(wants_value) };
                let output = server.rsm().submit(request).await;
                output.expect("the server goes on").map(|(count, _)| count)
            };
            let storage = Storage::in_memory();
            let server = start(&storage).await;
            assert_eq!(submit(&server, 1, 1, true).await, Some(1));
            for serial in 1..=20 {
                submit(&server, 2, serial, false).await;
                sleep_ms(10).await;
            }
            assert!(storage.snapshot_size() > 0);
            server.kill();
            let server = start(&storage.copy()).await;
            assert_eq!(submit(&server, 2, 21, false).await, Some(22));
            assert_eq!(submit(&server, 1, 1, true).await, None);
            assert_eq!(submit(&server, 1, 2, false).await, Some(23));
        });
    }
    check::<Shifted>();
    check::<Omitting>();
    check::<Nested>();
    check::<serde_json::Value>();
}
