//! `kvctl cluster`: all servers by one command.

use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::rig::{certificates, host, kvctl, of, printed, program, wait_until_healthy};

/// Ends when this is dropped, with all its servers.
struct Cluster(Child);

impl Cluster {
    fn start(host: &str, data: &str, more: &[&str]) -> Cluster {
        let mut command = program("kvctl");
        command
            .args(["cluster", "--lab", "4", "--host", host, "--data", data])
            .args(more)
            .stdout(Stdio::null());
        Cluster(command.spawn().expect("it can be started"))
    }

    /// Whether it has ended well.
    fn ends(&mut self) -> bool {
        if let Ok(Some(status)) = self.0.try_wait() {
            return status.success();
        }
        signal("TERM", u64::from(self.0.id()));
        self.0.wait().is_ok_and(|status| status.success())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.ends();
    }
}

fn signal(signal: &str, pid: u64) {
    let status = Command::new("kill").args([format!("-{signal}"), pid.to_string()]).status();
    assert!(status.is_ok_and(|status| status.success()), "{signal}");
}

/// Goal: a cluster goes on without one of its servers, and the next day with its data. Method: kill one, end them
/// all, start them again.
#[test]
fn a_cluster_can_be_ended_and_started_again() {
    let (host, folder) = (host(), tempfile::tempdir().expect("a folder"));
    let data = folder.path().to_string_lossy();
    let controller = format!("{host}:7200,{host}:7201,{host}:7202");
    let ask = |words: &[&str]| {
        printed(&[&["--controller", &controller, "--timeout", "60"], words].concat())
    };
    let mut cluster = Cluster::start(&host, &data, &[]);
    ask(&["put", "k", "v"]);
    // The put needed only one of the groups; the other may still be electing its first leader.
    wait_until_healthy(&["--controller", &controller]);
    let servers: Vec<Value> =
        serde_json::from_str(&ask(&["--json", "status"])).expect("it is JSON");
    signal("KILL", servers.iter().find_map(|server| server["pid"].as_u64()).expect("one answers"));
    ask(&["append", "k", "w"]);
    assert!(cluster.ends());
    let mut cluster = Cluster::start(&host, &data, &[]);
    assert_eq!(ask(&["get", "k"]), "vw");
    assert!(cluster.ends());
}

/// Goal: a cluster is what its flags say. Method: with certificates and a name of its own; who has neither is refused.
#[test]
fn a_cluster_can_have_certificates_and_a_name() {
    let (host, folder) = (host(), tempfile::tempdir().expect("a folder"));
    let ([keys, _], controller) =
        (certificates(&host), format!("{host}:7200,{host}:7201,{host}:7202"));
    let own = of(&keys, &host);
    let flags = ["--tls", &own, "--cluster", "mine"];
    let mut cluster = Cluster::start(&host, &folder.path().to_string_lossy(), &flags);
    let asked = ["--controller", &controller, "--timeout", "60"];
    printed(&[&asked[..], &flags, &["put", "k", "v"]].concat());
    assert_eq!(printed(&[&asked[..], &flags, &["get", "k"]].concat()), "v");
    for (stranger, why) in [(&flags[..2], "belongs to cluster mine"), (&flags[2..], "speaks TLS")] {
        let output = kvctl(&[&asked[..], stranger, &["get", "k"]].concat());
        let text = String::from_utf8_lossy(&output.stderr);
        assert!(text.contains(why) && !output.status.success(), "{text}");
    }
    assert!(cluster.ends());
}
