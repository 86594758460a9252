//! Tests with `redis-cli` and `redis-benchmark`. They are skipped if those are not installed.

use std::{
    io::{BufReader, Read, Write},
    process::{Command, Output, Stdio},
};

use crate::harness::{Group, create_two_authorities, random_loopback_host, tls_folder};

/// Runs a Redis tool and returns its output, or `None` if the tool cannot be started.
fn run_redis_tool(name: &str, arguments: &[&str]) -> Option<Output> {
    match Command::new(name).args(arguments).output() {
        Ok(output) => Some(output),
        Err(error) => {
            test_support::skip(format!("{name}: {error}; install the package redis-tools"));
            None
        }
    }
}

fn output_text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).replace('\r', "\n")
        + &String::from_utf8_lossy(&output.stderr)
}

#[test]
fn redis_cli_and_redis_benchmark_work() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let server = ["-h", &group.host, "-p", "8000"];
    let ask = |args: &[&str]| run_redis_tool("redis-cli", &[&server, args].concat());
    let Some(output) = ask(&["SET", "greeting", "hello"]) else { return };
    assert_eq!(output_text(&output), "OK\n");
    assert_eq!(
        ask(&["GET", "greeting"]).map(|output| output_text(&output)),
        Some("hello\n".into())
    );
    assert!(ask(&["INFO"]).is_some_and(|output| output_text(&output).contains("raft_term:")));
    let load = ["-n", "500", "-c", "20", "-P", "4", "-q"];
    let output = run_redis_tool("redis-benchmark", &[&server[..], &load].concat())
        .expect("redis-benchmark is installed with redis-cli");
    let text = output_text(&output);
    // The benchmark runs its default tests until it reaches the first unsupported command.
    assert!(
        ["SET:", "GET:", "INCR:", "unknown command 'lpush'"].iter().all(|test| text.contains(test)),
        "{text}"
    );
    let output = run_redis_tool(
        "redis-benchmark",
        &[&server[..], &load, &["-t", "ping,set,get,incr,mset"]].concat(),
    );
    let text = output_text(&output.expect("the program is installed"));
    assert!(
        text.contains("MSET (10 keys):") && !text.contains("WARNING") && !text.contains("rror"),
        "{text}"
    );
}

/// Uses `redis-cli` interactively in a terminal, including its help, and runs its cluster check.
#[test]
fn redis_cli_shows_help_and_checks_the_cluster() {
    let group = Group::start("kvserver", &random_loopback_host(), 7000, &[]);
    let address = group.redis_address(0);
    let server = ["-h", &group.host, "-p", "8000"];
    if run_redis_tool("redis-cli", &[&server[..], &["SET", "n", "1"]].concat()).is_none() {
        return;
    }
    let mut terminal = Command::new("script");
    terminal
        .args(["-qec", &format!("stty cols 80; redis-cli -h {} -p 8000", group.host), "/dev/null"])
        .env("TERM", "xterm");
    let mut terminal = terminal
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("`script` is installed");
    let mut keyboard = terminal.stdin.take().expect("the stream is piped");
    let screen = BufReader::new(terminal.stdout.take().expect("the stream is piped"));
    let mut screen = screen.bytes().map_while(Result::ok);
    // Input that is typed before the prompt appears is discarded.
    let mut wait_for_output = |args: &str| {
        let mut seen = Vec::new();
        while !seen.ends_with(args.as_bytes()) {
            seen.push(
                screen.next().unwrap_or_else(|| panic!("no {args:?}: {}", seen.escape_ascii())),
            );
        }
    };
    for (line, answer) in
        [("INCRBY n 41", "(integer) 42"), ("help getdel", "Deletes a key and returns its value")]
    {
        wait_for_output("8000> ");
        write!(keyboard, "{line}\r").expect("the server is listening");
        wait_for_output(answer);
    }
    wait_for_output("8000> ");
    keyboard.write_all(b"quit\r").expect("the server is listening");
    assert!(terminal.wait().is_ok_and(|status| status.success()));
    let output = run_redis_tool("redis-cli", &["--cluster", "check", &address])
        .expect("the program is installed");
    let text = output_text(&output);
    assert!(output.status.success() && text.contains("All 16384 slots covered"), "{text}");
    assert!(text.contains("1 keys") && !text.contains("[ERR]"), "{text}");
}

#[test]
fn redis_cli_works_over_tls() {
    let host = random_loopback_host();
    let [folder, _] = create_two_authorities(&host);
    let own = tls_folder(&folder, &host);
    let group = Group::start("kvserver", &host, 7000, &["--tls", &own]);
    let file = |name: &str| format!("{own}/{name}");
    let (authority, certificate, key) = (file("ca.pem"), file("cert.pem"), file("key.pem"));
    let secure = ["--tls", "--cacert", &authority, "--cert", &certificate, "--key", &key];
    let ask = [&["-h", &group.host, "-p", "8000"], &secure[..], &["SET", "k", "v"]].concat();
    let Some(output) = run_redis_tool("redis-cli", &ask) else { return };
    assert_eq!(output_text(&output), "OK\n");
}
