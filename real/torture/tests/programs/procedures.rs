//! Carries out the procedures of `docs/src/real-cluster.md`, for Lab 3 and for Lab 4. Adding and
//! removing groups is in `groups.rs` and `unreachable_groups.rs`, and upgrading in
//! `released_data.rs`.

use std::{fs, mem, path::Path};

use kv_cluster::{slot, stored_key};
use redis::Commands;
use shardkv::key2shard;
use tempfile::TempDir;

use crate::harness::{
    Group, Server, copy_directory, kvctl, kvctl_output, mark_as_original, random_loopback_host,
    reconfigure_directly, restore_in_place, tls_folder, wait_for_advice, wait_until,
    wait_until_healthy,
};

#[derive(Clone, Copy, PartialEq)]
enum Lab {
    Three,
    Four,
}

const LABS: [Lab; 2] = [Lab::Three, Lab::Four];
/// In Lab 4, group 1 starts with the first of these shards, and group 2 with the second.
const SHARDS: [usize; 2] = [0, 9];

fn key_in(shard: usize) -> String {
    let mut keys = (0..1000).map(|number| format!("key-{number}"));
    keys.find(|key| key2shard(&stored_key(key, slot(key))) == shard).expect("every shard has keys")
}

/// Lab 3's only group, or Lab 4's controller followed by groups 1 and 2.
struct Cluster {
    lab: Lab,
    groups: Vec<Group>,
    /// The arguments with which `kvctl` reaches the cluster, apart from the addresses.
    flags: Vec<String>,
    /// The acknowledged value of each key.
    value: String,
    _folder: TempDir,
}

impl Cluster {
    fn new(lab: Lab) -> Cluster {
        Cluster::with_flags(lab, &random_loopback_host(), &[])
    }

    /// Starts a new cluster, and writes to each of its groups.
    fn with_flags(lab: Lab, host: &str, flags: &[&str]) -> Cluster {
        let mut cluster =
            Cluster::start_on(lab, host, flags, tempfile::tempdir().expect("a folder"));
        cluster.groups[0].init();
        for (gid, shard) in (1..cluster.groups.len()).zip(SHARDS) {
            cluster.run(&["join", &gid.to_string(), &cluster.groups[gid].addresses()]);
            cluster.run(&["move", &shard.to_string(), &gid.to_string()]);
        }
        cluster.check();
        cluster
    }

    fn start_on(lab: Lab, host: &str, flags: &[&str], folder: TempDir) -> Cluster {
        let start = |program, number: u16, arguments: &[&str]| {
            let folders = [0, 1, 2].map(|id| format!("{}/{number}-{id}", folder.path().display()));
            Group::start_on_folders(
                program,
                host,
                7000 + 100 * number,
                &[flags, arguments].concat(),
                folders,
            )
        };
        let mut groups =
            vec![start(if lab == Lab::Three { "kvserver" } else { "ctrlerd" }, 0, &[])];
        if lab == Lab::Four {
            let controller = groups[0].addresses();
            groups.extend([1, 2].map(|gid| {
                start("shardserver", gid, &["--gid", &gid.to_string(), "--controller", &controller])
            }));
        }
        let flags = flags.iter().map(ToString::to_string).collect();
        Cluster { lab, groups, flags, value: String::new(), _folder: folder }
    }

    /// Calls `call` with the arguments that `kvctl` needs to reach the cluster, and `arguments`.
    fn with_target<T>(&self, arguments: &[&str], call: impl FnOnce(&[&str]) -> T) -> T {
        let addresses = self.groups[0].addresses();
        let mut target =
            vec![if self.lab == Lab::Three { "--servers" } else { "--controller" }, &addresses];
        target.extend(self.flags.iter().map(String::as_str));
        call(&[&target, arguments].concat())
    }

    fn run(&self, arguments: &[&str]) -> String {
        self.with_target(arguments, kvctl_output)
    }

    fn assert_fails(&self, arguments: &[&str], why: &str) {
        let output = self.with_target(arguments, kvctl);
        let message = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && message.contains(why), "{arguments:?}: {message}");
    }

    fn wait_for_advice(&self, advice: &str) {
        self.with_target(&[], |target| wait_for_advice(target, advice));
    }

    /// Returns the numbers of one group of each program.
    fn group_of_each_kind(&self) -> std::ops::Range<usize> {
        0..self.groups.len().min(2)
    }

    /// Makes another write to each group, and checks that no acknowledged write is missing.
    fn write_and_read(&mut self) {
        self.value.push('x');
        for key in SHARDS.map(key_in) {
            self.run(&["append", &key, "x"]);
            assert_eq!(self.run(&["get", &key]), self.value, "{key}");
        }
    }

    /// Like `write_and_read`, but also waits until all servers are healthy and no shard moves.
    fn check(&mut self) {
        self.write_and_read();
        wait_until("no shard moves", || {
            !self.with_target(&[], wait_until_healthy).contains("shard ")
        });
    }

    /// Waits until no shard moves, even if a server is down.
    fn wait_for_transfers(&self) {
        wait_until("no shard moves", || {
            !String::from_utf8_lossy(&self.with_target(&["status"], kvctl).stdout)
                .contains("shard ")
        });
    }

    /// Stops all servers, copies their directories, and starts them again.
    fn back_up(&mut self) -> TempDir {
        let backup = tempfile::tempdir().expect("a folder");
        self.groups.iter_mut().flat_map(|group| &mut group.servers).for_each(Server::terminate);
        for (number, group) in self.groups.iter().enumerate() {
            (0..3).for_each(|id| {
                copy_directory(group.folder(id), &backup.path().join(format!("{number}-{id}")));
            });
        }
        self.groups.iter_mut().for_each(Group::restart_all);
        backup
    }

    /// Stops server 0 of a group, damages its directory, and starts it with `flags`.
    fn damage_server(&mut self, number: usize, flags: &[&str], damage: impl FnOnce(&Path)) {
        let group = &mut self.groups[number];
        group.servers[0].terminate();
        damage(group.folder(0));
        group.servers[0] = Server::start(group.server_command(0).args(flags));
        group.servers[0].wait_for_log("has all its data again");
        self.check();
    }

    /// Empties the directories of servers 0 and 1 of a group, and does what `kvctl status` advises.
    fn lose_majority(&mut self, number: usize) {
        let group = &mut self.groups[number];
        group.servers.clear();
        (0..2).for_each(|id| remove(group.folder(id)));
        group.restart_all();
        wait_for_advice(&["--servers", &group.addresses()], "kvctl restore");
        group.restore();
        // The groups of Lab 4 must learn their controller's new id.
        self.groups.iter_mut().skip(1).filter(|_| number == 0).for_each(Group::restart_all);
    }

    /// Starts a cluster on the restored directories of a backup.
    fn restore(lab: Lab, host: &str, backup: TempDir, value: String) -> Cluster {
        for number in 0..if lab == Lab::Three { 1 } else { 3 } {
            let folders = [0, 1, 2].map(|id| format!("{}/{number}-{id}", backup.path().display()));
            assert!(restore_in_place(&folders).contains("has every write"));
        }
        Cluster { value, ..Cluster::start_on(lab, host, &[], backup) }
    }
}

fn remove(directory: &Path) {
    fs::remove_dir_all(directory).expect("it exists");
}

fn cut_end_of_log(directory: &Path) {
    let mut files = fs::read_dir(directory).expect("it exists").map(|file| file.expect("a file"));
    let log = files.find(|file| file.file_name().to_string_lossy().starts_with("log-"));
    let log = log.expect("there is a log").path();
    let bytes = fs::read(&log).expect("it can be read");
    // The file is padded with zeros.
    let last = bytes.iter().rposition(|byte| *byte != 0).expect("the log has records");
    fs::write(log, &bytes[..last]).expect("the write succeeds");
}

#[test]
fn every_kind_of_server_recovers_from_every_failure_of_a_disk() {
    for mut cluster in LABS.into_iter().map(Cluster::new) {
        let backup = cluster.back_up();
        for number in cluster.group_of_each_kind() {
            cluster.groups[number].restart_all();
            cluster.check();
            cluster.damage_server(number, &[], cut_end_of_log);
            cluster.damage_server(number, &[], remove);
            let copy = backup.path().join(format!("{number}-0"));
            cluster.damage_server(number, &["--restored"], |to| copy_directory(&copy, to));
            cluster.damage_server(number, &[], |to| copy_directory(&copy, to));
            cluster.lose_majority(number);
            cluster.check();
        }
    }
}

#[test]
fn a_group_continues_after_a_start_without_its_volumes() {
    for mut cluster in LABS.into_iter().map(Cluster::new) {
        let (number, volumes) = (cluster.groups.len() - 1, tempfile::tempdir().expect("a folder"));
        let volume = |id: usize| volumes.path().join(id.to_string());
        let group = &mut cluster.groups[number];
        group.servers.clear();
        (0..3).for_each(|id| fs::rename(group.folder(id), volume(id)).expect("it exists"));
        group.restart_all();
        match cluster.lab {
            Lab::Three => {
                cluster.assert_fails(&["--timeout=2", "get", &key_in(0)], "original data");
            }
            Lab::Four => cluster.wait_for_advice("Start its servers on those directories"),
        }
        let group = &mut cluster.groups[number];
        group.servers.clear();
        for id in 0..3 {
            remove(group.folder(id));
            fs::rename(volume(id), group.folder(id)).expect("it exists");
        }
        group.restart_all();
        cluster.check();
    }
}

/// The leader is replaced, and its old process is never stopped. Then the replacement is made the
/// leader, as the only running server that has the latest write.
#[test]
fn a_server_moves_to_another_address_while_the_old_machine_still_runs() {
    for mut cluster in LABS.into_iter().map(Cluster::new) {
        for number in cluster.group_of_each_kind() {
            let group = &mut cluster.groups[number];
            let moved = group.wait_for_leader();
            let [first, second] = [1, 2].map(|step| (moved + step) % 3);
            group.assign_new_machine(moved);
            for id in [first, second] {
                group.servers[id].terminate();
                group.restart(id);
            }
            let new = Server::start(&mut group.server_command(moved as u16));
            let mut old = mem::replace(&mut group.servers[moved], new);
            let addresses = group.addresses();
            if number == 0 {
                for group in &mut cluster.groups[1..] {
                    group.arguments.last_mut().expect("--controller").clone_from(&addresses);
                    group.restart_all();
                }
            } else {
                cluster.run(&["readdress", "1", &addresses]);
            }
            cluster.check();
            cluster.groups[number].servers[first].kill();
            cluster.write_and_read();
            cluster.groups[number].servers[second].kill();
            cluster.groups[number].restart(first);
            cluster.write_and_read();
            cluster.groups[number].restart(second);
            old.wait_for_log("will not vote until");
            cluster.check();
        }
    }
}

#[test]
fn a_backup_is_restored_at_the_same_addresses() {
    for mut original in LABS.into_iter().map(Cluster::new) {
        let (lab, host) = (original.lab, original.groups[0].host.clone());
        let (backup, value) = (original.back_up(), original.value.clone());
        original.check();
        drop(original);
        Cluster::restore(lab, &host, backup, value).check();
    }
}

#[test]
fn a_backup_at_other_addresses_never_changes_the_original() {
    for mut original in LABS.into_iter().map(Cluster::new) {
        let (backup, value) = (original.back_up(), original.value.clone());
        original.check();
        let mut copy = Cluster::restore(original.lab, &random_loopback_host(), backup, value);
        // In the second round, group 1 of the copy works, and group 2 still has the old addresses.
        for (gid, key) in (1..copy.groups.len()).zip(SHARDS.map(key_in)) {
            let client =
                redis::Client::open(format!("redis://{}", copy.groups[1].redis_address(0)));
            let mut client = client.and_then(|client| client.get_connection()).expect("it listens");
            let advice = format!("restored copy, run `kvctl readdress {gid} ");
            copy.assert_fails(&["put", &key, "changed"], &advice);
            // The server knows the key's group only once it has applied its log.
            wait_until("the copy explains its refusal", || {
                let error =
                    client.del::<_, ()>(&key).expect_err("the addresses are the original's");
                error.to_string().contains(&advice)
            });
            copy.wait_for_advice(&advice);
            let command = ["readdress", &gid.to_string(), &copy.groups[gid].addresses()];
            original.assert_fails(&command, "uses another controller");
            copy.run(&command);
        }
        if copy.lab == Lab::Four {
            // Group 2 has stored the original's addresses as the source of this shard.
            copy.run(&["move", "0", "2"]);
        }
        copy.check();
        original.check();
        drop(original);
        copy.check();
    }
}

/// Group 2 receives a shard while its server 2 is down, and later continues from that server's log.
#[test]
fn a_shard_that_was_lost_after_its_move_can_be_started_empty() {
    let (mut cluster, key) = (Cluster::new(Lab::Four), key_in(0));
    cluster.groups[2].servers[2].kill();
    cluster.run(&["move", "0", "2"]);
    cluster.write_and_read();
    cluster.wait_for_transfers();
    cluster.assert_fails(&["abandon-shard", "0"], "not known to be lost");
    cluster.lose_majority(2);
    cluster.wait_for_advice("kvctl abandon-shard 0");
    // The shard is also found if it is stuck in a group that has left.
    cluster.run(&["leave", "2"]);
    assert_eq!(cluster.run(&["get", &key_in(9)]), "x");
    cluster.wait_for_advice("kvctl abandon-shard 0");
    cluster.run(&["abandon-shard", "0"]);
    assert_eq!(cluster.run(&["get", &key]), "");
    cluster.with_target(&[], wait_until_healthy);
}

/// Group 1 hands a shard over while its server 2 is down, and later continues from that server's log.
#[test]
fn a_group_that_has_forgotten_a_move_deletes_its_copy_of_the_shard() {
    let mut cluster = Cluster::new(Lab::Four);
    cluster.groups[1].servers[2].kill();
    cluster.run(&["move", "0", "2"]);
    cluster.write_and_read();
    cluster.wait_for_transfers();
    cluster.lose_majority(1);
    // Once it serves this shard, group 1 has also applied the earlier move again.
    cluster.run(&["move", "9", "1"]);
    cluster.check();
    cluster.run(&["move", "0", "1"]);
    cluster.check();
}

#[test]
fn a_controller_that_is_older_than_its_groups_makes_no_change() {
    let mut cluster = Cluster::new(Lab::Four);
    let backup = cluster.back_up();
    cluster.check();
    cluster.run(&["move", "0", "2"]);
    cluster.check();
    let later = cluster.back_up();
    cluster.check();
    let restore_controller = |cluster: &mut Cluster, from: &TempDir| {
        cluster.groups[0].servers.clear();
        for id in 0..3 {
            copy_directory(&from.path().join(format!("0-{id}")), cluster.groups[0].folder(id));
        }
        cluster.groups[0].restore();
    };
    restore_controller(&mut cluster, &backup);
    // Until the groups restart, each is either found to be ahead, or refuses the new controller.
    let arguments = ["--gid=3", "--controller", &cluster.groups[0].addresses()];
    let new = Group::start("shardserver", &cluster.groups[0].host, 7300, &arguments);
    cluster.assert_fails(&["join", "3", &new.addresses()], "Nothing was changed");
    drop(new);
    cluster.groups[1..].iter_mut().for_each(Group::restart_all);
    let problem = "that the controller lacks";
    cluster.wait_for_advice(problem);
    let addresses = cluster.groups[2].addresses();
    for change in [&["move", "1", "2"][..], &["leave", "1"], &["join", "2", &addresses]] {
        cluster.assert_fails(change, problem);
    }
    // A clerk can still give the missing number to another configuration.
    reconfigure_directly(&cluster.groups[0].addresses(), async |clerk| {
        clerk.move_shard(9, 1).await
    });
    cluster.assert_fails(&["status"], problem);
    restore_controller(&mut cluster, &later);
    cluster.groups[1..].iter_mut().for_each(Group::restart_all);
    cluster.check();
}

#[test]
fn the_controller_refuses_a_group_as_it_was_before_its_restore() {
    let mut cluster = Cluster::new(Lab::Four);
    let old = tempfile::tempdir().expect("a folder");
    let group = &mut cluster.groups[1];
    group.servers.clear();
    (0..3).for_each(|id| copy_directory(group.folder(id), &old.path().join(id.to_string())));
    group.restore();
    group.servers[0].wait_for_log("the controller has accepted");
    group.servers.clear();
    for id in 0..3 {
        copy_directory(&old.path().join(id.to_string()), group.folder(id));
        mark_as_original(group.folder(id));
    }
    group.restart_all();
    cluster.wait_for_advice("start the servers on the result of `kvctl restore");
    cluster.groups[1].restore();
    cluster.check();
}

/// The servers are restarted one at a time, as in an upgrade within one protocol.
#[test]
fn certificates_are_replaced_one_server_at_a_time() {
    for lab in LABS {
        let (host, keys) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
        let issue = || {
            kvctl_output(&["certs", &keys.path().to_string_lossy(), &host]);
            fs::read(keys.path().join(&host).join("cert.pem")).expect("it was written")
        };
        let first = issue();
        let mut cluster = Cluster::with_flags(lab, &host, &["--tls", &tls_folder(&keys, &host)]);
        assert!(issue() != first, "the certificate was not replaced");
        for group in &mut cluster.groups {
            for id in 0..3 {
                group.servers[id].terminate();
                group.restart(id);
                group.wait_until_healthy();
            }
        }
        cluster.check();
    }
}
