//! Tests how much memory a server uses to remember its clients.

use simulator::{Reliability::Reliable, Sim};

use crate::{Config, Settings, server};

/// Goal: the size of the session table depends on the number of clients, not of requests.
/// Method: ten thousand clients make three calls each. Every server keeps at most one small record
/// per client.
pub(super) async fn many_sessions_3b(sim: Sim) {
    const CLIENT_COUNT: usize = 10_000;
    /// The number of clients that run at the same time.
    const CONCURRENT_CLIENTS: usize = 500;
    /// The maximum size of one record, which holds a client ID, a serial number and an empty reply.
    const SESSION_BYTES_MAX: usize = 16;
    let settings = Settings::new(3, Reliable).with_maxraftstate(100_000).with_real_clock_latency();
    let cfg = Config::new(&sim, settings).begin_with_test_title();
    for _ in 0..CLIENT_COUNT / CONCURRENT_CLIENTS {
        let clients = (0..CONCURRENT_CLIENTS).map(|me| {
            let cfg = cfg.clone();
            tokio::spawn(async move {
                let mut clerk = cfg.make_client(&cfg.all_server_ids());
                for round in 0..3 {
                    clerk.put(&(me % 10).to_string(), &round.to_string()).await;
                }
            })
        });
        for client in futures::future::join_all(clients).await {
            client.expect("the client does not panic");
        }
    }
    let sessions = session_counts_per_server(&cfg);
    sim.check(
        sessions.contains(&CLIENT_COUNT),
        format!("sessions remembered per server: {sessions:?}"),
    );
    sim.check(
        sessions.iter().all(|&count| count <= CLIENT_COUNT),
        format!("more sessions than clients: {sessions:?}"),
    );
    let (size, most) = (cfg.snapshot_size(), CLIENT_COUNT * SESSION_BYTES_MAX);
    sim.check(
        size > 0 && size <= most,
        format!("the largest snapshot has {size} bytes, expected 1 to {most}"),
    );
    cfg.finish();
}

/// Returns how many clients each running server remembers.
fn session_counts_per_server(cfg: &Config) -> Vec<usize> {
    let living = cfg.all_server_ids().into_iter().filter(|&i| cfg.is_alive(i));
    living.map(|i| server(cfg, i).rsm().inspect(|machine| machine.sessions().len())).collect()
}
