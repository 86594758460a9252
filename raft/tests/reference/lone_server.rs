//! Checks that a single server is its own majority (§5.2, §5.3). It must become the leader, apply
//! its commands, and save a snapshot together with the rest of the log (§7).

use std::{
    sync::{Arc, Mutex},
    time::Duration,
};

use labrpc::{Latency, Network};
use raft::{ApplyMsg, Persister, Raft, apply_channel};
use tokio::{runtime::Builder, time::timeout};

/// A generous timeout. An election takes at most 0.7 s.
const TIMEOUT: Duration = Duration::from_secs(10);

#[test]
fn a_lone_server_leads_and_commits() {
    let runtime = Builder::new_current_thread().enable_time().build().expect("a runtime");
    runtime.block_on(async {
        let end = Network::new(1, Latency::None).make_end("me").client();
        let (sender, receiver) = apply_channel();
        let (persister, saves) = (Persister::new(), Arc::new(Mutex::new(Vec::new())));
        let listener = saves.clone();
        persister.listen(move |change| {
            listener.lock().expect("no panic").push((change.keep.start, change.snapshot.is_some()));
        });
        let server = Raft::make(vec![end], 0, persister, sender);
        let mut state = server.watch_state();
        let leads = timeout(TIMEOUT, state.wait_for(|(_, is_leader)| *is_leader)).await;
        leads.expect("the server is elected").expect("the server is running");
        assert_eq!(server.start("a").0, 1);
        let applied =
            timeout(TIMEOUT, receiver.recv()).await.expect("the server commits the command");
        assert_eq!(applied, Some(ApplyMsg::Command { index: 1, command: "a".into() }));
        server.snapshot(1, "a");
        server.kill();
        let saves = saves.lock().expect("no panic");
        let short: Vec<_> = saves.iter().filter(|(first, _)| *first > 1).collect();
        assert_eq!(short, [&(2, true)]);
    });
}
