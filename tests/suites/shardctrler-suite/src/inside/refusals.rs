//! Tests how the reference handles bad arguments, which the course leaves unspecified. Each kind is
//! refused with its own error.

use shardctrler::{Command, Gid, Refusal};
use shardctrler_tests::{
    Answer, Client, Config, Groups, Settings, check_balanced_with_fewest_moves, check_same_config,
    group,
};
use simulator::{Reliability::Reliable, Sim};

/// Goal: a request with a bad argument is refused with the right error and changes nothing, even if
/// part of it is valid.
/// Method: the test sends every kind of bad argument, and queries the configuration after each.
pub(crate) async fn invalid_commands_are_refused_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let both: Groups = [group(1, &["x"]), group(2, &["a"])].into_iter().flatten().collect();
    ck.join(both).await;
    let before = ck.query_newest_config().await;
    for (command, wanted) in invalid_commands_with_refusals() {
        let refusal = send_command(&mut ck, command.clone()).await.err();
        let got = refusal
            .as_ref()
            .map_or("was accepted".into(), |refusal| format!("was refused: {refusal}"));
        sim.check(
            refusal == Some(wanted.to_string()),
            format!(
                "{command:?} {got}\nit must change nothing and be refused with this error: {wanted}"
            ),
        );
        check_same_config(&sim, &before, &ck.query_newest_config().await);
    }
    // The next valid change gets the next number.
    let after = ck.join(group(3, &["d"])).await;
    sim.check(
        after.num == before.num + 1,
        format!("the next change made configuration {}, expected {}", after.num, before.num + 1),
    );
    check_balanced_with_fewest_moves(&sim, &before, &after);
    cfg.check_config_history(after.num).await;
    cfg.finish_test();
}

/// Returns commands that are invalid when only groups 1 and 2 exist, with the expected refusals.
fn invalid_commands_with_refusals() -> Vec<(Command, Refusal)> {
    let join = |gids: &[(Gid, &[&str])]| Command::Join {
        servers: gids.iter().flat_map(|(gid, servers)| group(*gid, servers)).collect(),
    };
    let leave = |gids: &[Gid]| Command::Leave { gids: gids.to_vec() };
    vec![
        (join(&[(2, &["b"])]), Refusal::Present(2)),
        (join(&[(1, &["b"]), (3, &["d"])]), Refusal::Present(1)),
        (join(&[(0, &["b"])]), Refusal::NoGroup),
        (join(&[(0, &["b"]), (3, &["d"])]), Refusal::NoGroup),
        (join(&[(3, &["d"]), (4, &[])]), Refusal::NoServers(4)),
        (join(&[]), Refusal::Nothing),
        (leave(&[3]), Refusal::Absent(3)),
        (leave(&[1, 3]), Refusal::Absent(3)),
        (leave(&[1, 1]), Refusal::Absent(1)),
        (leave(&[1, 0]), Refusal::NoGroup),
        (leave(&[]), Refusal::Nothing),
        (Command::Move { shard: 0, gid: 3 }, Refusal::Absent(3)),
        (Command::Move { shard: 0, gid: 0 }, Refusal::NoGroup),
        (Command::Move { shard: 10, gid: 1 }, Refusal::NoSuchShard(10)),
    ]
}

/// Sends `command` through the clerk, and returns the resulting configuration or the refusal.
async fn send_command(ck: &mut Client, command: Command) -> Answer {
    let clerk = ck.inner_clerk();
    match command {
        Command::Join { servers } => clerk.join(servers).await,
        Command::Leave { gids } => clerk.leave(&gids).await,
        Command::Move { shard, gid } => clerk.move_shard(shard, gid).await,
        Command::Query { num } => Ok(Some(clerk.query(num).await)),
    }
}
