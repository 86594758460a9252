//! The tools that come with Redis. Where they are not installed, the tests say so.

use std::{
    io::{BufReader, Read, Write},
    process::{Command, Output, Stdio},
};

use crate::rig::{Group, certificates, host, of};

fn tool(name: &str, arguments: &[&str]) -> Option<Output> {
    match Command::new(name).args(arguments).output() {
        Ok(output) => Some(output),
        Err(error) => {
            eprintln!("skipped: {name}: {error}; install the package redis-tools");
            None
        }
    }
}

fn words(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).replace('\r', "\n")
        + &String::from_utf8_lossy(&output.stderr)
}

/// Goal: the tools that everybody has work as they are. Method: a session by `redis-cli`, a run of `redis-benchmark`.
#[test]
fn the_tools_of_redis_work() {
    let group = Group::start("kvserver", &host(), 7000, &[]);
    let server = ["-h", &group.host, "-p", "8000"];
    let ask = |words: &[&str]| tool("redis-cli", &[&server, words].concat());
    let Some(output) = ask(&["SET", "greeting", "hello"]) else { return };
    assert_eq!(words(&output), "OK\n");
    assert_eq!(ask(&["GET", "greeting"]).map(|output| words(&output)), Some("hello\n".into()));
    assert!(ask(&["INFO"]).is_some_and(|output| words(&output).contains("raft_term:")));
    let load = ["-n", "500", "-c", "20", "-P", "4", "-q"];
    let output =
        tool("redis-benchmark", &[&server[..], &load].concat()).expect("they come together");
    let text = words(&output);
    // It measures what there is, and ends at the first command that there is not.
    assert!(
        ["SET:", "GET:", "INCR:", "unknown command 'lpush'"].iter().all(|test| text.contains(test)),
        "{text}"
    );
    let output =
        tool("redis-benchmark", &[&server[..], &load, &["-t", "ping,set,get,incr,mset"]].concat());
    let text = words(&output.expect("it was there before"));
    assert!(
        text.contains("MSET (10 keys):") && !text.contains("WARNING") && !text.contains("rror"),
        "{text}"
    );
}

/// Goal: `redis-cli` is at home: it completes, helps, and finds the cluster in order. Method: a person at a terminal;
/// and its check of a cluster.
#[test]
fn redis_cli_knows_the_commands_and_the_cluster() {
    let group = Group::start("kvserver", &host(), 7000, &[]);
    let address = group.redis(0);
    // There is a leader when this answers.
    let server = ["-h", &group.host, "-p", "8000"];
    if tool("redis-cli", &[&server[..], &["SET", "n", "1"]].concat()).is_none() {
        return;
    }
    let mut terminal = Command::new("script");
    terminal
        .args(["-qec", &format!("stty cols 80; redis-cli -h {} -p 8000", group.host), "/dev/null"])
        .env("TERM", "xterm");
    let mut terminal =
        terminal.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it is everywhere");
    let mut person = terminal.stdin.take().expect("it is piped");
    let screen = BufReader::new(terminal.stdout.take().expect("it is piped"));
    let mut screen = screen.bytes().map_while(Result::ok);
    // What is typed before there is a prompt is thrown away.
    let mut sees = |words: &str| {
        let mut seen = Vec::new();
        while !seen.ends_with(words.as_bytes()) {
            seen.push(
                screen.next().unwrap_or_else(|| panic!("no {words:?}: {}", seen.escape_ascii())),
            );
        }
    };
    for (line, answer) in
        [("INCRBY n 41", "(integer) 42"), ("help getdel", "Deletes a key, and gives its value")]
    {
        sees("8000> ");
        write!(person, "{line}\r").expect("it listens");
        sees(answer);
    }
    sees("8000> ");
    person.write_all(b"quit\r").expect("it listens");
    assert!(terminal.wait().is_ok_and(|status| status.success()));
    let output = tool("redis-cli", &["--cluster", "check", &address]).expect("it was there before");
    let text = words(&output);
    assert!(output.status.success() && text.contains("All 16384 slots covered"), "{text}");
    assert!(text.contains("1 keys") && !text.contains("[ERR]"), "{text}");
}

/// Goal: they work with certificates too. Method: the same, by TLS.
#[test]
fn the_tools_of_redis_have_certificates_too() {
    let host = host();
    let [folder, _] = certificates(&host);
    let own = of(&folder, &host);
    let group = Group::start("kvserver", &host, 7000, &["--tls", &own]);
    let file = |name: &str| format!("{own}/{name}");
    let (authority, certificate, key) = (file("ca.pem"), file("cert.pem"), file("key.pem"));
    let secure = ["--tls", "--cacert", &authority, "--cert", &certificate, "--key", &key];
    let ask = [&["-h", &group.host, "-p", "8000"], &secure[..], &["SET", "k", "v"]].concat();
    let Some(output) = tool("redis-cli", &ask) else { return };
    assert_eq!(words(&output), "OK\n");
}
