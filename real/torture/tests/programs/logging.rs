//! A server does not depend on the reader of its log, and does not log health checks.

use std::{
    io::{Read, Write},
    net::{Shutdown, TcpStream},
    os::{fd::OwnedFd, unix::net::UnixStream},
    process::Child,
};

use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::harness::{
    Server, command_for_program, init, kvctl_output, random_loopback_host, wait_until,
};

/// A server whose standard output and error are full, and are never read.
struct StalledServer {
    child: Child,
    _unread: UnixStream,
}

impl StalledServer {
    /// Starts the only server of a group.
    fn start(program: &str, address: &str, arguments: &[&str]) -> StalledServer {
        let (mut log, unread) = UnixStream::pair().expect("a pair of sockets");
        log.set_nonblocking(true).expect("it is open");
        while log.write(b".").is_ok() {}
        log.set_nonblocking(false).expect("it is open");
        let output = || OwnedFd::from(log.try_clone().expect("it is open"));
        let mut command = command_for_program(program);
        command.args(["--in-memory", "--id=0", "--peers", address]).args(arguments);
        let child = command.stdout(output()).stderr(output()).spawn().expect("the program starts");
        StalledServer { child, _unread: unread }
    }

    fn wait_for_exit_code(&mut self) -> Option<i32> {
        wait_until("the server exits", || self.child.try_wait().is_ok_and(|exit| exit.is_some()));
        self.child.wait().expect("it has exited").code()
    }
}

impl Drop for StalledServer {
    fn drop(&mut self) {
        // The server may already have exited.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Sends `bytes` on a new connection, and waits until the server has closed it.
fn send_and_disconnect(address: &str, bytes: &[u8]) {
    let mut stream = TcpStream::connect(address).expect("the server is listening");
    stream.write_all(bytes).expect("the server is listening");
    // The server may close or reset the connection at any time.
    stream.shutdown(Shutdown::Write).ok();
    stream.read_to_end(&mut Vec::new()).ok();
}

#[test]
fn servers_serve_and_exit_while_nobody_reads_their_logs() {
    let host = random_loopback_host();
    let [single, controller, group] = [7000, 7100, 7200].map(|port| format!("{host}:{port}"));
    let (lab_3, lab_4) = (["--servers", &single], ["--controller", &controller]);
    let mut servers = [
        StalledServer::start("kvserver", &single, &[]),
        StalledServer::start("ctrlerd", &controller, &[]),
        StalledServer::start("shardserver", &group, &[&lab_4[..], &["--gid=1"]].concat()),
    ];
    init(&lab_3);
    init(&lab_4);
    kvctl_output(&[&lab_4[..], &["--timeout=60", "join", "1", &group]].concat());
    // These connections cause more warnings than the server can hold back.
    (0..1100).for_each(|_| send_and_disconnect(&single, b"?"));
    for target in [lab_3, lab_4] {
        kvctl_output(&[&target[..], &["--timeout=60", "put", "k", "v"]].concat());
    }
    let mut with_used_port = StalledServer::start("kvserver", &single, &[]);
    assert_eq!(with_used_port.wait_for_exit_code(), Some(1));
    for server in &servers {
        let pid = Pid::from_raw(server.child.id().try_into().expect("a PID"));
        kill(pid, Signal::SIGTERM).expect("the server is running");
    }
    assert_eq!(servers.each_mut().map(StalledServer::wait_for_exit_code), [Some(0); 3]);
}

/// One connection to each port is closed at once, and another stays open until the server gives up.
#[test]
fn a_connection_that_sends_nothing_is_not_logged() {
    let host = random_loopback_host();
    let [rpc, metrics] = [7000, 7100].map(|port| format!("{host}:{port}"));
    let arguments = ["--in-memory", "--id=0", "--peers", &rpc, "--metrics", &metrics];
    let mut server = Server::start(command_for_program("kvserver").args(arguments));
    let idle = [&rpc, &metrics].map(|address| {
        send_and_disconnect(address, b"");
        TcpStream::connect(address).expect("the server is listening")
    });
    for mut stream in idle {
        stream.read_to_end(&mut Vec::new()).expect("the server closes the connection");
    }
    server.terminate();
    server.wait_for_log("shutting down");
    assert!(!server.has_logged("dropped"));
}
