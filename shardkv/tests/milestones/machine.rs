//! Tests of a group's state machine, without a network, a log or a clock.

use kvraft::StateMachine;
use labgob::Decoder;
use shardctrler::{Gid, N_SHARDS, NO_GROUP};
use shardkv::{Arrival, Command, Departure, Output, ShardKv, Status, TransferId};

use crate::{A, B, C, append, config, data, get, group_after, shard_3_at, transfer, value_in};

fn answer(value: &str) -> Output {
    Output::Answer(Some(value.into()))
}

/// Returns group 100 with empty shards, in a configuration that assigns shard 3 to `owner`. It does
/// not call `reconfigure`.
fn group_with(owner: Gid, status: Status) -> ShardKv {
    let mut group: ShardKv = ShardKv::new(A);
    group.config = shard_3_at(1, owner);
    group.shards.fill(Status::Serving(Default::default()));
    group.shards[3] = status;
    group
}

/// Returns group 100, which has served shard 3 with the value "x" in configuration 1, after further
/// configurations in which these groups own that shard.
fn first_owner_after(owners: &[Gid]) -> ShardKv {
    let mut group = group_after(A, &[A]);
    group.shards[3] = Status::Serving(data(3, "x"));
    (2..).zip(owners).for_each(|(num, &gid)| group.reconfigure(shard_3_at(num, gid)));
    group
}

/// Describes the status of a shard, with the value of its key.
fn status(group: &ShardKv, shard: usize) -> String {
    match &group.shards[shard] {
        Status::Serving(data) => format!("Serving({})", value_in(data, shard)),
        Status::Parked(data) => format!("Parked({})", value_in(data, shard)),
        other => format!("{other:?}"),
    }
}

/// Describes the outgoing transfers, with the value of each shard's key.
fn departures(group: &ShardKv) -> Vec<(TransferId, String)> {
    let describe = |(&id, departure): (&TransferId, &Departure)| match departure {
        Departure::Ready(data) => (id, format!("Ready({})", value_in(data, id.shard))),
        other => (id, format!("{other:?}")),
    };
    group.departures.iter().map(describe).collect()
}

// milestone: 4B one-group-serves-all-shards: serve
/// A group executes each request for a shard that it serves, and a resent write only once.
#[test]
fn a_served_request_is_executed_once() {
    println!("input: Append(x), the same request again, Append(y) and a Get, all for shard 3");
    let mut group = group_with(A, Status::Serving(Default::default()));
    let requests = [append(1, 3, "x"), append(1, 3, "x"), append(2, 3, "y"), get(3)];
    let outputs = requests.map(|request| group.apply(Command::Client(request)));
    assert_eq!(outputs, ["", "", "", "xy"].map(answer), "the outputs");
}

// milestone: 4B a-group-serves-only-its-own-shards: serve
/// A group rejects a request if the key's shard belongs to another group, and otherwise executes
/// it on the data of that shard.
#[test]
fn only_the_groups_own_shards_are_served() {
    let mut group = group_with(B, Status::Absent);
    group.shards[4] = Status::Serving(data(4, "x"));
    for (shard, expected) in [(3, Output::WrongGroup), (4, answer("x"))] {
        println!("input: a Get for shard {shard}; shard 3 is Absent, and shard 4 has the value x");
        assert_eq!(group.apply(Command::Client(get(shard))), expected, "the output");
    }
}

// milestone: 4B a-group-serves-only-its-own-shards: reconfigure
/// The next configuration becomes the group's configuration.
#[test]
fn the_next_configuration_is_stored() {
    let mut group: ShardKv = ShardKv::new(A);
    for num in 1..=3 {
        println!("input: configuration {num}, at a group that has applied all earlier ones");
        group.reconfigure(shard_3_at(num, A));
        assert_eq!(group.config.num, num, "config.num");
        assert_eq!(group.config.shards, [A; N_SHARDS], "config.shards");
    }
}

// milestone: 4B a-group-serves-only-its-own-shards: reconfigure
/// A group serves only the shards that it owns, which start empty at their first owner and keep
/// their data while they stay.
#[test]
fn a_configuration_decides_which_shards_are_served() {
    let served = |group: &ShardKv| Some(status(group, 3)).filter(|it| it.starts_with("Serving"));
    for (owner, expected) in [(A, Some("Serving()")), (B, None), (NO_GROUP, None)] {
        println!("input: group 100 applies configuration 1, which assigns shard 3 to gid {owner}");
        assert_eq!(served(&group_after(A, &[owner])).as_deref(), expected, "shard 3, if served");
    }
    for (owner, expected) in [(A, Some("Serving(x)")), (B, None), (NO_GROUP, None)] {
        println!("input: group 100 serves x in shard 3, which is then assigned to gid {owner}");
        assert_eq!(served(&first_owner_after(&[owner])).as_deref(), expected, "shard 3, if served");
    }
}

// milestone: 4B a-shard-moves-with-its-data: reconfigure
/// A configuration whose number is not the next one has no effect.
#[test]
fn only_the_next_configuration_is_applied() {
    for num in [0, 1, 2, 4] {
        println!("input: configuration {num}, at a group that is in configuration 2");
        let mut group = first_owner_after(&[A]);
        group.reconfigure(shard_3_at(num, B));
        assert_eq!(group.config.num, 2, "config.num");
        assert_eq!(status(&group, 3), "Serving(x)", "shard 3, which that configuration takes away");
    }
}

// milestone: 4B a-shard-moves-with-its-data: reconfigure
/// A group freezes a shard that it loses, in a `Departure` under the number of the new
/// configuration.
#[test]
fn a_lost_shard_is_frozen() {
    println!("input: group 100 serves x in shard 3, which configuration 2 assigns to group 101");
    let group = first_owner_after(&[B]);
    assert_eq!(departures(&group), [(transfer(2), "Ready(x)".into())], "departures");
    assert_eq!(status(&group, 3), "Absent", "the status of shard 3");
    assert_eq!(group.arrivals.len(), 0, "the number of arrivals");
}

// milestone: 4B a-shard-moves-with-its-data: reconfigure
/// A shard that a group gains is `Arriving`, and its `Arrival` lists the servers of the previous
/// owner, even if that group has left.
#[test]
fn a_gained_shard_is_awaited_from_its_previous_owner() {
    for (owners, source) in [(&[B, A][..], B), (&[B, B, A], B), (&[B, C, A], C)] {
        println!("input: group 100 applies configurations that assign shard 3 to {owners:?}");
        let (group, id) = (group_after(A, owners), transfer(owners.len() as u64));
        let arrival = Arrival { from: vec![format!("server-{source}")], installed: false };
        assert_eq!(Vec::from_iter(&group.arrivals), [(&id, &arrival)], "arrivals");
        assert_eq!(status(&group, 3), "Arriving", "the status of shard 3");
        assert_eq!(departures(&group), [], "departures");
    }
}

// milestone: 4B a-shard-moves-with-its-data: install, reconfigure
/// An installed shard is served with its data, and its `Arrival` is marked as installed.
#[test]
fn an_installed_shard_is_served() {
    println!("input: shard 3 arrives with the value x, and the group still owns it");
    let mut group = group_after(B, &[A, B]);
    group.install(transfer(2), data(3, "x"));
    assert_eq!(status(&group, 3), "Serving(x)", "the status of shard 3");
    // Until the source deletes its copy, nothing needs an installed arrival.
    let is_installed = group.arrivals.get(&transfer(2)).is_none_or(|it| it.installed);
    assert_eq!(is_installed, true, "Arrival::installed");
}

// milestone: 4B no-write-is-lost-or-repeated: serve
/// A request for a shard that the group owns but does not have yet is rejected, and its retry is
/// executed once the data is there.
#[test]
fn a_rejected_write_is_executed_later() {
    println!("input: Append(y) while shard 3 is Arriving, and again when it has the value x");
    let (mut group, write) = (group_with(A, Status::Arriving), Command::Client(append(2, 3, "y")));
    assert_eq!(group.apply(write.clone()), Output::WrongGroup, "the first output");
    group.shards[3] = Status::Serving(data(3, "x"));
    group.apply(write);
    assert_eq!(status(&group, 3), "Serving(xy)", "shard 3 after the retry");
}

// milestone: 4B changes-can-follow-each-other-quickly: reconfigure
/// A group that loses a shard before it has arrived records a `Departure::Expected`.
#[test]
fn a_shard_that_is_reassigned_in_transit_is_expected() {
    println!("input: group 101 applies configurations that assign shard 3 to [100, 101, 102]");
    let group = group_after(B, &[A, B, C]);
    // A group may instead wait for the shard before it applies the third configuration.
    if group.config.num == 3 {
        assert_eq!(departures(&group), [(transfer(3), "Expected".into())], "departures");
        assert_eq!(Vec::from_iter(group.arrivals.keys()), [&transfer(2)], "arrivals");
    }
}

// milestone: 4B changes-can-follow-each-other-quickly: reconfigure
/// While a shard has no owner, its last owner keeps it as `Parked`, for itself or the next owner.
#[test]
fn a_shard_without_an_owner_is_kept() {
    for (owners, expected) in [(&[NO_GROUP][..], "Parked(x)"), (&[NO_GROUP, A], "Serving(x)")] {
        println!("input: group 100 serves x in shard 3, which is then assigned to {owners:?}");
        assert_eq!(status(&first_owner_after(owners), 3), expected, "the status of shard 3");
    }
    println!("input: configurations 1 to 3 assign shard 3, with the value x, to [100, 0, 101]");
    let (source, destination) = (first_owner_after(&[NO_GROUP, B]), group_after(B, &[A, 0, B]));
    assert_eq!(departures(&source), [(transfer(3), "Ready(x)".into())], "departures of group 100");
    let from = destination.arrivals.get(&transfer(3)).map(|it| it.from.join(" "));
    assert_eq!(from.as_deref(), Some("server-100"), "Arrival::from in group 101");
}

/// Lets three groups apply every configuration that they accept, and then performs one step of a
/// transfer, until nothing is left to do. `owners` lists the owner of all shards in each
/// configuration. The first owner, group 100, writes each shard's number into that shard.
fn finish_transfers(owners: &[Gid]) -> [ShardKv; 3] {
    let mut groups = [group_after(A, &[A]), ShardKv::new(B), ShardKv::new(C)];
    groups[0].shards = std::array::from_fn(|it| Status::Serving(data(it, &it.to_string())));
    for _ in 0..2 * N_SHARDS * owners.len() {
        let mut steps = Vec::new();
        for (to, group) in groups.iter_mut().enumerate() {
            for (num, &gid) in (1..).zip(owners).skip(group.config.num as usize) {
                group.reconfigure(config(num, [gid; N_SHARDS]));
            }
            for (&id, arrival) in &group.arrivals {
                let is_served = matches!(group.shards[id.shard], Status::Serving(_));
                assert_eq!(
                    is_served && !arrival.installed,
                    false,
                    "whether {id:?} is served early"
                );
                steps.push((arrival.installed, id, to));
            }
        }
        // Deletions come last, so that the source still lists its earlier transfers.
        steps.sort();
        for (is_installed, id, to) in steps {
            let Some(from) = groups.iter().position(|it| it.departures.contains_key(&id)) else {
                continue;
            };
            if is_installed {
                groups[from].apply(Command::Delete(id));
                groups[to].apply(Command::Settle(id));
                break;
            } else if let Departure::Ready(data) = groups[from].departures[&id].clone() {
                groups[to].install(id, (*data).clone());
                break;
            }
        }
    }
    groups
}

// milestone: 4B changes-can-follow-each-other-quickly: install, reconfigure
/// The data of a shard that was reassigned in transit goes to its next transfer, and in the end
/// only the last owner has it.
#[test]
fn the_data_reaches_each_owner_in_turn() {
    for owners in [&[A, B, C][..], &[A, B, A], &[A, B, A, B], &[A, B, A, B, C], &[A, B, NO_GROUP]] {
        println!("input: all shards are assigned to {owners:?} in turn before the first one moves");
        let last = owners.iter().rfind(|&&gid| gid != NO_GROUP);
        let kind = if last == owners.last() { "Serving" } else { "Parked" };
        for group in finish_transfers(owners) {
            for shard in 0..N_SHARDS {
                let (gid, actual) = (group.gid, status(&group, shard));
                let expected = (Some(&gid) == last).then(|| format!("{kind}({shard})"));
                let held = Some(actual).filter(|it| it.contains('('));
                assert_eq!(held, expected, "the data of shard {shard} in group {gid} at the end");
            }
        }
    }
}

// milestone: 4B groups-recover-from-crashes: install, reconfigure
/// An install has no effect unless the group is still waiting for that transfer.
#[test]
fn a_repeated_install_changes_nothing() {
    let mut group = group_after(B, &[A, B]);
    group.install(transfer(2), data(3, "old"));
    group.shards[3] = Status::Serving(data(3, "new"));
    for moment in ["before", "after"] {
        println!("input: shard 3 is installed, written, and installed again {moment} Settle");
        group.install(transfer(2), data(3, "old"));
        assert_eq!(status(&group, 3), "Serving(new)", "the status of shard 3");
        group.apply(Command::Settle(transfer(2)));
    }
}

// milestone: 4B groups-recover-from-crashes: snapshot
/// A snapshot is appended to `out`, and contains the data of the group's shards.
#[test]
fn a_snapshot_is_appended() {
    println!("input: `out` contains [7, 7], and shard 3 has the value x or y");
    let [x, y] = ["x", "y"].map(|value| {
        let mut out = vec![7, 7];
        group_with(A, Status::Serving(data(3, value))).snapshot(&mut out);
        out
    });
    assert_eq!(x.get(..2), Some(&[7, 7][..]), "the start of `out`");
    assert_eq!(x != y, true, "whether the two snapshots differ");
}

// milestone: 4B groups-recover-from-crashes: restore, snapshot
/// Restoring a snapshot replaces the group's whole state, including unfinished transfers.
#[test]
fn a_snapshot_replaces_the_whole_state() {
    println!("input: a snapshot of a shard that has left and is returning, at a lagging server");
    let (saved, mut group) = (first_owner_after(&[A, B, A]), first_owner_after(&[B]));
    group.departures.insert(TransferId { shard: 0, num: 2 }, Departure::Expected);
    let mut bytes = Vec::new();
    saved.snapshot(&mut bytes);
    let result = group.restore(&mut Decoder::new(&bytes)).map_err(|error| error.to_string());
    assert_eq!(result, Ok(()), "the result");
    assert_eq!(group.config.num, saved.config.num, "config.num");
    assert_eq!(status(&group, 3), status(&saved, 3), "the status of shard 3");
    assert_eq!(group.arrivals, saved.arrivals, "arrivals");
    assert_eq!(departures(&group), departures(&saved), "departures");
    assert_eq!(group == saved, true, "whether the rest is equal too, such as `last_owners`");
}
