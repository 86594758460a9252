//! Tests of `kvctl cluster`.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use serde_json::Value;

use crate::harness::{
    command_for_program, create_two_authorities, kvctl, kvctl_output, random_loopback_host,
    tls_folder, wait_until_healthy,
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
