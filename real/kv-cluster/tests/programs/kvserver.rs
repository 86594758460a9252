//! Tests of the `kvserver` program: its error messages, exit codes, settings and shutdown.

use std::{
    fs,
    io::{BufRead, BufReader, Lines, Write},
    net::{self, TcpListener},
    path::Path,
    process::{Child, ChildStderr, Command, Stdio},
    time::Duration,
};

use clap::Parser;
use kv_cluster::{KvServer, KvStore};
use labrpc::{Latency, Network};
use labrpc_tcp::Party;
use raft::apply_channel;
use raft_disk::Storage;
use raft_durable::DurableRaft;
use server_process::{CLUSTER, ServerProcess, Settings, founding::found_group, status};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

#[derive(Parser)]
struct Arguments {
    #[command(flatten)]
    settings: Settings,
}

/// Runs `kvserver` with these arguments, and checks that it prints `message` and exits with status
/// `code`, without a panic.
#[track_caller]
fn assert_kvserver_fails_with(arguments: &[&str], code: i32, message: &str) {
    let output = Command::new(env!("CARGO_BIN_EXE_kvserver"))
        .args(arguments)
        .output()
        .expect("the program starts");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.contains(message), "{arguments:?}: {text}");
    assert!(
        text.lines().all(|line| line.matches(message).count() < 2),
        "the message is repeated: {text}"
    );
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(!text.contains("panicked"), "{text}");
}

#[test]
fn invalid_arguments_are_explained() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("kv.toml");
    let path = file.to_str().expect("UTF-8");
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "3", "--peers", "a:1,b:1"],
        2,
        "there is no peer 3",
    );
    assert_kvserver_fails_with(&["--in-memory", "--id", "0"], 2, "--peers");
    let taken = listener.local_addr().expect("the socket is bound").to_string();
    assert_kvserver_fails_with(&["--in-memory", "--id", "0", "--peers", &taken], 1, "in use");
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "0", "--peers", "127.0.0.1:0", "--listen", &taken],
        1,
        "in use",
    );
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "0", "--peers", "no.such.host.invalid:1"],
        2,
        "no.such.host.invalid",
    );
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "0", "--peers", "0.0.0.0:0"],
        2,
        "--insecure",
    );
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "0", "--peers", "127.0.0.1:0", "--redis", "0.0.0.0:0"],
        2,
        "--insecure",
    );
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "0", "--peers", "127.0.0.1:0", "--cluster", "my lab"],
        2,
        "without spaces",
    );
    assert_kvserver_fails_with(
        &["--in-memory", "--id", "0", "--peers", "127.0.0.1:0", "--tls", "nowhere"],
        2,
        "nowhere/ca.pem",
    );
    assert_kvserver_fails_with(&["--config", "nowhere.toml"], 2, "nowhere.toml");
    fs::write(&file, "id = ").expect("the file can be written");
    assert_kvserver_fails_with(&["--config", path], 2, "line 1");
    fs::write(&file, "id = 0\npears = ['a:1']\n").expect("the file can be written");
    assert_kvserver_fails_with(&["--config", path], 2, "--peers");
    assert_kvserver_fails_with(
        &["--config", path],
        2,
        &format!("{path}: unexpected argument '--pears'"),
    );
    fs::write(&file, "id = 'x'\npeers = ['a:1']\n").expect("the file can be written");
    assert_kvserver_fails_with(&["--config", path], 2, &format!("{path}: invalid value 'x'"));
    assert_kvserver_fails_with(&["--config", path, "--id", "y"], 2, "error: invalid value 'y'");
}

/// The file has a byte order mark and Windows line endings, and is tried in UTF-8 and UTF-16. It
/// also has a space between the addresses, and a path that starts with `~`.
#[test]
fn the_configuration_file_may_use_other_encodings() {
    let home = tempfile::tempdir().expect("a folder");
    let file = home.path().join("kv.toml");
    let text = "\u{feff}id = 0\r\npeers = '127.0.0.1:0, 127.0.0.2:1'\r\ndata = '~/kv'\r\n";
    let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &wide] {
        fs::write(&file, bytes).expect("the file can be written");
        let mut server = Command::new(env!("CARGO_BIN_EXE_kvserver"));
        server.arg("--config=~/kv.toml").env("HOME", home.path()).stderr(Stdio::piped());
        let mut server = server.spawn().expect("the program starts");
        let lines = BufReader::new(server.stderr.take().expect("the stream is piped")).lines();
        let lines: Vec<String> =
            lines.map_while(Result::ok).take_while(|line| !line.contains("listens at")).collect();
        let runs = server.try_wait().expect("the process can be waited for").is_none();
        server.kill().and_then(|()| server.wait()).expect("the process can be waited for");
        assert!(runs, "{lines:#?}");
        fs::remove_dir_all(home.path().join("kv"))
            .expect("the data directory is in the home folder");
    }
}

/// A data directory is refused while another server uses it, and if it belongs to another cluster.
#[test]
fn a_data_directory_is_refused_if_it_is_in_use_or_belongs_to_another_cluster() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().to_str().expect("UTF-8");
    let arguments = ["--id", "0", "--peers", "127.0.0.1:0", "--data", data];
    let mut first = Command::new(env!("CARGO_BIN_EXE_kvserver"));
    let mut first =
        first.args(arguments).stderr(Stdio::piped()).spawn().expect("the program starts");
    let lines = BufReader::new(first.stderr.take().expect("the stream is piped")).lines();
    let listens = lines.map_while(Result::ok).find(|line| line.contains("listens at"));
    assert!(listens.is_some(), "the server exited at once");
    assert_kvserver_fails_with(&arguments, 1, "another process uses this folder");
    first.kill().and_then(|()| first.wait()).expect("it runs");
    assert_kvserver_fails_with(
        &[&arguments[..], &["--cluster", "other"]].concat(),
        1,
        "this is the data of",
    );
}

/// A group of one server, with a Redis client. The server's log must be read to its end.
struct SingleServer {
    child: Child,
    log: Lines<BufReader<ChildStderr>>,
    client: BufReader<net::TcpStream>,
}

impl SingleServer {
    fn start(mut command: Command, data: &Path) -> SingleServer {
        command
            .args(["--id", "0", "--peers", "127.0.0.1:0", "--redis", "127.0.0.1:0", "--data"])
            .arg(data);
        let mut child = command.stderr(Stdio::piped()).spawn().expect("the program starts");
        let mut log = BufReader::new(child.stderr.take().expect("the stream is piped")).lines();
        let mut last = String::new();
        let address = log.by_ref().map_while(Result::ok).find_map(|line| {
            last = line;
            last.split_once("listening for Redis clients at ")
                .map(|(_, address)| address.to_owned())
        });
        let address = address.unwrap_or_else(|| panic!("the server has exited: {last}"));
        let client = net::TcpStream::connect(address).expect("the server is listening");
        SingleServer { child, log, client: BufReader::new(client) }
    }

    /// Founds the group, as `kvctl init` does.
    #[tokio::main(flavor = "current_thread")]
    async fn founded(mut self) -> SingleServer {
        let mut lines = self.log.by_ref().map_while(Result::ok);
        let address = lines.find_map(|line| Some(line.split_once("listens at ")?.1.to_owned()));
        let party = Party::new(CLUSTER, "test").expect("the names are valid");
        let server = party.end(&address.expect("the server is running"));
        found_group(&[server], Duration::from_secs(120)).await.expect("the server answers");
        self
    }

    /// Writes a value of one kilobyte, and returns whether that was acknowledged.
    fn write_kilobyte(&mut self) -> bool {
        let (request, mut answer) = (format!("SET k {}\r\n", "v".repeat(1000)), String::new());
        let is_sent = self.client.get_mut().write_all(request.as_bytes()).is_ok();
        is_sent && self.client.read_line(&mut answer).is_ok() && answer == "+OK\r\n"
    }

    /// Waits for the server to exit. Returns its exit code and the last line of its log.
    fn wait_for_exit(mut self) -> (Option<i32>, String) {
        let last = self.log.map_while(Result::ok).last().unwrap_or_default();
        (self.child.wait().expect("the process can be waited for").code(), last)
    }
}

/// The log must not fill the disk. This also checks that Ctrl-C causes a clean exit.
#[test]
fn the_server_takes_a_snapshot_when_its_log_is_long() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new(env!("CARGO_BIN_EXE_kvserver"));
    command.args(["--log-bytes-max", "10000"]);
    let mut server = SingleServer::start(command, folder.path()).founded();
    let has_snapshot = || {
        let mut files = fs::read_dir(folder.path()).expect("it exists");
        files.any(|file| {
            file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("snapshot-"))
        })
    };
    assert!(
        (0..1000).any(|_| server.write_kilobyte() && has_snapshot()),
        "no snapshot after a megabyte of writes"
    );
    let answer = Command::new("kill").args(["-INT", &server.child.id().to_string()]).status();
    assert!(answer.is_ok_and(|status| status.success()));
    assert_eq!(server.wait_for_exit().0, Some(0));
}

/// A file size limit makes the disk fail. The server must exit, and not acknowledge unsaved writes.
#[test]
fn a_server_exits_when_its_disk_fails() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new("sh");
    let limited = "trap '' XFSZ; ulimit -f 100; exec \"$0\" \"$@\"";
    command.args(["-c", limited, env!("CARGO_BIN_EXE_kvserver")]);
    let mut server = SingleServer::start(command, folder.path()).founded();
    let written = (0..).take_while(|_| server.write_kilobyte()).count();
    assert!(written >= 40, "the log's padding must not use up the space: {written} writes");
    let (code, last) = server.wait_for_exit();
    assert!(code == Some(1) && last.contains("the disk has failed"), "{code:?}: {last}");
}

/// The log contains an entry that cannot be decoded, so the apply task panics. The server must not
/// keep running without that task.
#[test]
fn a_panic_makes_the_server_exit() {
    let folder = tempfile::tempdir().expect("a folder");
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
    runtime.expect("a runtime").block_on(async {
        let persister = Storage::open(folder.path(), "kv-0 of cluster lab").expect("a new folder");
        let end = Network::new(1, Latency::None).make_end("me").client();
        let (sender, committed) = apply_channel();
        let raft = DurableRaft::on_storage(vec![end], 0, persister, sender);
        raft.lab()
            .watch_state()
            .wait_for(|(_, is_leader)| *is_leader)
            .await
            .expect("Raft is running");
        raft.start("no command");
        // `start` returns before the save begins, so only the commit shows that it has ended.
        assert!(committed.ready().await, "Raft is running");
        raft.kill();
    });
    let (code, _) =
        SingleServer::start(Command::new(env!("CARGO_BIN_EXE_kvserver")), folder.path())
            .wait_for_exit();
    assert_eq!(code, Some(101));
}

/// Checks three settings on a server whose only peer never answers. First, the server's endpoints
/// expect the peers' names, so that swapped addresses are detected. Second, the server advertises
/// the given Redis address. Third, it redirects clients instead of forwarding their commands.
#[tokio::test(start_paused = true)]
async fn the_settings_take_effect() {
    let ports = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").expect("a free port"));
    let [silent, own, redis] =
        ports.each_ref().map(|port| port.local_addr().expect("the socket is bound").to_string());
    // Keep the peer's port bound, so that no other process answers there.
    let [_other, free @ ..] = ports;
    drop(free);
    let line = [
        "kvserver",
        "--id=1",
        "--in-memory",
        "--advertise=kv.example:6379",
        "--elsewhere=moved",
        "--redis",
        &redis,
    ];
    let line =
        Arguments::parse_from([&line[..], &["--peers", &format!("{silent},{own}")]].concat());
    let mut process = ServerProcess::take(line.settings, "kv").await.expect("its ports are free");
    let names = process.peers.iter().map(|end| end.client::<(), ()>().server_name());
    assert_eq!(names.collect::<Vec<_>>(), ["kv-0", "kv-1"].map(|name| Some(name.to_owned())));

    let (peers, me, _) = process.raft_arguments();
    // A server on the labs' storage needs no founding.
    let server = KvServer::on_storage(peers, me, Storage::in_memory(), None);
    let store =
        KvStore::new(&server, &process.status_reporter(server.raft()), process.peers.clone());
    process.open_redis(server.raft(), store).expect("its port is open");
    let (end, raft) = (process.peers[me].clone(), server.raft().clone());
    tokio::spawn(async move { process.serve(labrpc::Server::new(), &raft).await });
    let answer = status::ask_within(&[end], Duration::from_secs(20)).await.remove(0);
    assert_eq!(answer.expect("the server answers").redis.as_deref(), Some("kv.example:6379"));

    let mut client = TcpStream::connect(redis).await.expect("the server is listening");
    client.write_all(b"GET k\r\nQUIT\r\n").await.expect("the server is listening");
    let mut answer = String::new();
    client.read_to_string(&mut answer).await.expect("the server replies and disconnects");
    assert!(
        answer.starts_with("-UNAVAILABLE the group of this key has no leader"),
        "expected UNAVAILABLE, because the server must not forward the command, but got: {answer}"
    );
    server.kill();
}
