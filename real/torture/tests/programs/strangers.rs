//! One wrong address leads into another cluster with the same name. No command may go there.

use redis::Commands;

use crate::harness::{
    Group, Server, command_for_program, kvctl_error, kvctl_output, random_loopback_host,
    wait_for_advice, wait_until,
};

/// Makes server `wanted` of a group its leader.
fn elect(group: &mut Group, wanted: impl Fn(usize) -> bool) {
    while !wanted(group.wait_for_leader()) {
        let old = group.kill_leader();
        group.wait_for_leader();
        group.restart(old);
        group.wait_until_healthy();
    }
}

/// Returns the addresses of `own`, except that the first is that of `other`.
fn with_first_address_of(other: &Group, own: &Group) -> (String, String) {
    let (other, own) = (other.addresses(), own.addresses());
    let [(wrong, _), (_, rest)] = [&other, &own].map(|list| list.split_once(',').expect("a list"));
    (wrong.to_owned(), format!("{wrong},{rest}"))
}

/// Restarts server `id` with another value for `flag`.
fn restart_with(group: &mut Group, id: u16, flag: &str, value: &str) {
    let command = group.server_command(id);
    let mut arguments: Vec<_> = command.get_args().collect();
    let position = arguments.iter().position(|argument| *argument == flag).expect("the flag");
    arguments[position + 1] = value.as_ref();
    let mut changed = command_for_program(&command.get_program().to_string_lossy());
    group.servers[usize::from(id)].terminate();
    group.servers[usize::from(id)] = Server::start(changed.args(arguments));
}

/// Reads the key `owner` at a server's Redis port, once that server can answer.
fn read_owner(group: &Group, id: u16) -> String {
    let client = redis::Client::open(format!("redis://{}", group.redis_address(id)));
    let mut client = client.and_then(|client| client.get_connection()).expect("it listens");
    let mut owner = None;
    wait_until("the server answers", || {
        owner = client.get("owner").ok();
        owner.is_some()
    });
    owner.expect("it has answered")
}

#[test]
fn neither_a_server_nor_kvctl_sends_commands_to_another_group() {
    let [mut own, mut other] = ["own", "other"].map(|name| {
        let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
        kvctl_output(&["--servers", &group.addresses(), "put", "owner", name]);
        group
    });
    elect(&mut other, |leader| leader == 0);
    elect(&mut own, |leader| leader != 0);
    let (wrong, list) = with_first_address_of(&other, &own);
    assert_eq!(kvctl_output(&["--servers", &list, "get", "owner"]), "own");
    let error = kvctl_error(&["--servers", &list, "status"]);
    assert!(error.contains("lead to different groups"), "{error}");

    let follower = 3 - own.wait_for_leader() as u16;
    restart_with(&mut own, follower, "--peers", &list);
    assert_eq!(read_owner(&own, follower), "own");
    own.servers[usize::from(follower)].wait_for_log("peer 0 leads to another group");
    wait_for_advice(&["--servers", &own.addresses()], &format!("another group at {wrong}"));
}

#[test]
fn neither_a_server_nor_kvctl_asks_another_controller() {
    let [(mut controller, mut group), (mut other, _other_group)] = ["own", "other"].map(|name| {
        let host = random_loopback_host();
        let controller = Group::start("ctrlerd", &host, 7000, &[]);
        let target = ["--controller", &controller.addresses()];
        let group = Group::start("shardserver", &host, 7100, &[&target[..], &["--gid=1"]].concat());
        kvctl_output(&[&target[..], &["join", "1", &group.addresses()]].concat());
        kvctl_output(&[&target[..], &["put", "owner", name]].concat());
        (controller, group)
    });
    elect(&mut other, |leader| leader == 0);
    elect(&mut controller, |leader| leader != 0);
    let (wrong, list) = with_first_address_of(&other, &controller);
    assert_eq!(kvctl_output(&["--controller", &list, "get", "owner"]), "own");

    restart_with(&mut group, 0, "--controller", &list);
    assert_eq!(read_owner(&group, 0), "own");
    group.servers[0].wait_for_log(&format!("{wrong} belongs to another group"));
    let target = ["--controller", &controller.addresses()];
    wait_for_advice(&target, &format!("another group at {wrong}"));
}
