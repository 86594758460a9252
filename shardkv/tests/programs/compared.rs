//! People who know Redis are not surprised. Method: a real server of Redis is asked the same, if there is one.

use std::{
    io::{Read, Write},
    net::{Shutdown, TcpStream},
    os::unix::process::CommandExt,
    process::{Child, Command, Stdio},
};

use crate::rig::{Group, host};

/// Conversations, each on a connection of its own. One that is wrong ends with what is wrong.
const CONVERSATIONS: &str = include_str!("compared.txt");

/// A server of Redis. It is killed when this is dropped.
struct Redis(Child);

impl Redis {
    /// `None` if there is no such program. Debian's `redis-tools` has it, by another name.
    fn start(host: &str) -> Option<Redis> {
        let start = |program| {
            let mut command = Command::new(program);
            command.arg0("redis-server").args(["--bind", host, "--port", "6379", "--save", ""]);
            command.current_dir("/").stdout(Stdio::null()).spawn().ok()
        };
        start("redis-server").or_else(|| start("redis-check-rdb")).map(Redis)
    }
}

impl Drop for Redis {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

/// All answers, of errors their code.
fn answers(address: &str, conversation: &str) -> Vec<String> {
    let mut wire = loop {
        if let Ok(wire) = TcpStream::connect(address) {
            break wire;
        }
    };
    wire.write_all(conversation.replace('\n', "\r\n").as_bytes()).expect("it listens");
    wire.shutdown(Shutdown::Write).expect("it is open");
    let mut answers = String::new();
    wire.read_to_string(&mut answers).expect("the server hangs up");
    let code = |line: &str| {
        if line.starts_with('-') {
            line.split(' ').next().unwrap_or(line).into()
        } else {
            line.into()
        }
    };
    answers.split("\r\n").map(code).collect()
}

#[test]
fn answers_are_those_of_redis() {
    let host = host();
    let Some(_redis) = Redis::start(&host) else {
        eprintln!("skipped: there is no redis-server");
        return;
    };
    let group = Group::start("kvserver", &host, 7000, &[]);
    for conversation in CONVERSATIONS.split("\n\n") {
        let conversation = format!("{}\n", conversation.trim_end_matches('\n'));
        let [expected, found] = [format!("{host}:6379"), group.redis(0)]
            .map(|address| answers(&address, &conversation));
        assert_eq!(found, expected, "{conversation}");
    }
}
