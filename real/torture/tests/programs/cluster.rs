//! Tests of `kvctl cluster`.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use serde_json::Value;

use crate::harness::{
    command_for_program, copy_directory, create_two_authorities, kvctl, kvctl_output,
    random_loopback_host, read_all_files, tls_folder, wait_until_healthy,
};

/// A running `kvctl cluster`. Dropping it stops the command and all its servers.
struct Cluster(Child);

impl Cluster {
    fn start(host: &str, data: &str, more: &[&str]) -> Cluster {
        let mut command = command_for_program("kvctl");
        command
            .args(["cluster", "--lab", "4", "--host", host, "--data", data])
            .args(more)
            .stdout(Stdio::null());
        Cluster(command.spawn().expect("the program starts"))
    }

    /// Stops the cluster, and returns whether it exited successfully.
    fn stop(&mut self) -> bool {
        if let Ok(Some(status)) = self.0.try_wait() {
            return status.success();
        }
        send_signal("TERM", u64::from(self.0.id()));
        self.0.wait().is_ok_and(|status| status.success())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.stop();
    }
}

fn send_signal(signal: &str, pid: u64) {
    let status = Command::new("kill").args([format!("-{signal}"), pid.to_string()]).status();
    assert!(status.is_ok_and(|status| status.success()), "{signal}");
}

/// The cluster keeps working when one server is killed, and keeps its data across a restart.
#[test]
fn a_cluster_can_be_stopped_and_restarted() {
    let (host, folder) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
    let data = folder.path().to_string_lossy();
    let controller = format!("{host}:7200,{host}:7201,{host}:7202");
    let ask = |args: &[&str]| {
        kvctl_output(&[&["--controller", &controller, "--timeout", "60"], args].concat())
    };
    let mut cluster = Cluster::start(&host, &data, &[]);
    ask(&["put", "k", "v"]);
    // The put needed only one of the groups; the other may still be electing its first leader.
    let status = wait_until_healthy(&["--controller", &controller, "--json"]);
    let servers: Vec<Value> = serde_json::from_str(&status).expect("valid JSON");
    send_signal(
        "KILL",
        servers.iter().find_map(|server| server["pid"].as_u64()).expect("one answers"),
    );
    ask(&["append", "k", "w"]);
    assert!(cluster.stop());
    let mut cluster = Cluster::start(&host, &data, &[]);
    assert_eq!(ask(&["get", "k"]), "vw");
    assert!(cluster.stop());
}

/// Each group is in another state: untouched, as after a crash while the new directories were
/// written, and as after a crash while they were moved into place.
#[test]
fn a_copied_folder_is_restored_even_after_a_crash() {
    let (host, folder) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
    let path = |name: &str| folder.path().join(name);
    let text = |name: &str| path(name).to_string_lossy().into_owned();
    let controller = format!("{host}:7200,{host}:7201,{host}:7202");
    let target = ["--controller", &controller, "--timeout", "60"];
    let mut cluster = Cluster::start(&host, &text("original"), &[]);
    kvctl_output(&[&target[..], &["put", "k", "v"]].concat());
    wait_until_healthy(&target);
    assert!(cluster.stop());
    for server in fs::read_dir(path("original/lab-4")).expect("it exists").flatten() {
        copy_directory(&server.path(), &path("copy/lab-4").join(server.file_name()));
    }
    copy_directory(&path("copy/lab-4/group-1-0"), &path("copy/lab-4/group-1-restoring/0"));
    let [out, first, second] =
        ["restored", "0", "1"].map(|name| text(&format!("copy/lab-4/group-2-{name}")));
    kvctl_output(&["restore", &out, &first, &second]);
    [&first, &second].into_iter().try_for_each(fs::remove_dir_all).expect("they exist");
    fs::rename(format!("{out}/0"), &first).expect("it exists");
    for _ in 0..2 {
        let mut cluster = Cluster::start(&host, &text("copy"), &[]);
        assert_eq!(kvctl_output(&[&target[..], &["get", "k"]].concat()), "v");
        wait_until_healthy(&target);
        assert!(cluster.stop());
    }
    let kept = read_all_files(&path("copy/lab-4/controller-before-restore/0"));
    assert!(kept == read_all_files(&path("original/lab-4/controller-0")));
}

/// The first run uses the former default folder, which moves only once its servers have stopped.
#[test]
fn the_default_folder_takes_over_the_data_in_target_and_survives_its_deletion() {
    for (lab, flag, port) in [("3", "--servers", 7100), ("4", "--controller", 7200)] {
        let (host, folder) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
        let command = |data: &[&str]| {
            let mut command = command_for_program("kvctl");
            command.args(["cluster", "--lab", lab, "--host", &host]).args(data);
            command.current_dir(&folder).stdout(Stdio::null());
            command
        };
        let start = |data| Cluster(command(data).spawn().expect("the program starts"));
        let addresses = [0, 1, 2].map(|id| format!("{host}:{}", port + id)).join(",");
        let ask =
            |args: &[&str]| kvctl_output(&[&[flag, &addresses, "--timeout", "60"], args].concat());
        let mut cluster = start(&["--data", "target/cluster"]);
        ask(&["put", "k", "v"]);
        let refused = command(&[]).output().expect("the program starts");
        let message = String::from_utf8_lossy(&refused.stderr);
        assert!(!refused.status.success() && message.contains("stop the servers"), "{message}");
        wait_until_healthy(&[flag, &addresses]);
        assert!(cluster.stop());
        let mut cluster = start(&[]);
        ask(&["append", "k", "w"]);
        assert!(cluster.stop());
        fs::remove_dir_all(folder.path().join("target")).expect("it can be removed");
        let _cluster = start(&[]);
        assert_eq!(ask(&["get", "k"]), "vw");
    }
}

/// A client is refused if it lacks either the certificates or the cluster's name.
#[test]
fn a_cluster_can_have_certificates_and_a_name() {
    let (host, folder) = (random_loopback_host(), tempfile::tempdir().expect("a folder"));
    let ([keys, _], controller) =
        (create_two_authorities(&host), format!("{host}:7200,{host}:7201,{host}:7202"));
    let own = tls_folder(&keys, &host);
    let flags = ["--tls", &own, "--cluster", "mine"];
    let mut cluster = Cluster::start(&host, &folder.path().to_string_lossy(), &flags);
    let target = ["--controller", &controller, "--timeout", "60"];
    kvctl_output(&[&target[..], &flags, &["put", "k", "v"]].concat());
    assert_eq!(kvctl_output(&[&target[..], &flags, &["get", "k"]].concat()), "v");
    for (stranger, why) in [(&flags[..2], "belongs to cluster mine"), (&flags[2..], "speaks TLS")] {
        let output = kvctl(&[&target[..], stranger, &["get", "k"]].concat());
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(why) && !output.status.success(), "{text}");
    }
    assert!(cluster.stop());
}
