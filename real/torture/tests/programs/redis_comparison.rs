//! Sends the same commands to our server and to a real Redis server, if one is installed, and
//! compares the replies.

use std::{
    io::{Read, Write},
    net::{Shutdown, TcpStream},
    os::unix::process::CommandExt,
    process::{Child, Command, Stdio},
};

use crate::harness::{Group, random_loopback_host};

/// Sequences of commands, each sent on its own connection. A command that causes a protocol error
/// is always the last of its sequence.
const CONVERSATIONS: &str = include_str!("redis_comparison.txt");

/// A Redis server process, which is killed when this value is dropped.
struct RedisProcess(Child);

impl RedisProcess {
    /// Starts a Redis server on `host`. Returns `None` if Redis is not installed. Debian's
    /// `redis-tools` contains the server under the name `redis-check-rdb`.
    fn start(host: &str) -> Option<RedisProcess> {
        let start = |program| {
            let mut command = Command::new(program);
            command.arg0("redis-server").args(["--bind", host, "--port", "6379", "--save", ""]);
            command.current_dir("/").stdout(Stdio::null()).spawn().ok()
        };
        start("redis-server").or_else(|| start("redis-check-rdb")).map(RedisProcess)
    }
}

impl Drop for RedisProcess {
    fn drop(&mut self) {
        self.0.kill().ok();
        self.0.wait().ok();
    }
}

/// Sends the commands, and returns the lines of the replies. Errors are reduced to their codes.
fn send_and_read_replies(address: &str, conversation: &str) -> Vec<String> {
    let mut stream = loop {
        if let Ok(stream) = TcpStream::connect(address) {
            break stream;
        }
    };
    stream
        .write_all(conversation.replace('\n', "\r\n").as_bytes())
        .expect("the server is listening");
    stream.shutdown(Shutdown::Write).expect("it is open");
    let mut answers = String::new();
    stream.read_to_string(&mut answers).expect("the server disconnects");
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
fn the_server_gives_the_same_replies_as_redis() {
    let host = random_loopback_host();
    let Some(_redis) = RedisProcess::start(&host) else {
        test_support::skip("there is no redis-server");
        return;
    };
    let group = Group::start("kvserver", &host, 7000, &[]);
    for conversation in CONVERSATIONS.split("\n\n") {
        let conversation = format!("{}\n", conversation.trim_end_matches('\n'));
        let [expected, found] = [format!("{host}:6379"), group.redis_address(0)]
            .map(|address| send_and_read_replies(&address, &conversation));
        assert_eq!(found, expected, "{conversation}");
    }
}
