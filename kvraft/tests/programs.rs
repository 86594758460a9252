//! What people say wrong to a server: a sentence, an exit code, and nothing lost.

use std::{
    fs,
    io::{BufRead, BufReader, Lines, Write},
    net::{self, TcpListener},
    path::Path,
    process::{Child, ChildStderr, Command, Stdio},
};

use clap::Parser;
use kvraft::{
    KvServer,
    real_server::{KvStore, Place, Settings, status},
};
use labrpc::{End, Latency, Network};
use raft::{Persister, Raft, apply_channel};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    settings: Settings,
}

#[track_caller]
fn refused(arguments: &[&str], code: i32, words: &str) {
    let output = Command::new(env!("CARGO_BIN_EXE_kvserver"))
        .args(arguments)
        .output()
        .expect("it can be started");
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.contains(words), "{arguments:?}: {text}");
    assert!(text.lines().all(|line| line.matches(words).count() < 2), "it is said twice: {text}");
    assert_eq!(output.status.code(), Some(code), "{text}");
    assert!(!text.contains("panicked"), "{text}");
}

/// Goal: each mistake is named. Method: make it.
#[test]
fn a_mistake_is_named_and_ends_with_its_code() {
    let listener = TcpListener::bind("127.0.0.1:0").expect("any port");
    let folder = tempfile::tempdir().expect("a folder");
    let file = folder.path().join("kv.toml");
    let path = file.to_str().expect("UTF-8");
    refused(&["--id", "3", "--peers", "a:1,b:1"], 2, "there is no peer 3");
    refused(&["--id", "0"], 2, "--peers");
    let taken = listener.local_addr().expect("bound").to_string();
    refused(&["--id", "0", "--peers", &taken], 1, "in use");
    refused(&["--id", "0", "--peers", "127.0.0.1:0", "--listen", &taken], 1, "in use");
    refused(&["--id", "0", "--peers", "no.such.host.invalid:1"], 2, "no.such.host.invalid");
    refused(&["--id", "0", "--peers", "0.0.0.0:0"], 2, "--insecure");
    refused(&["--id", "0", "--peers", "127.0.0.1:0", "--redis", "0.0.0.0:0"], 2, "--insecure");
    refused(&["--id", "0", "--peers", "127.0.0.1:0", "--cluster", "my lab"], 2, "no blanks");
    refused(&["--id", "0", "--peers", "127.0.0.1:0", "--tls", "nowhere"], 2, "ca.pem");
    refused(&["--config", "nowhere.toml"], 2, "nowhere.toml");
    fs::write(&file, "id = ").expect("written");
    refused(&["--config", path], 2, "line 1");
    fs::write(&file, "id = 0\npears = ['a:1']\n").expect("written");
    refused(&["--config", path], 2, "--peers");
    refused(&["--config", path], 2, &format!("{path}: unexpected argument '--pears'"));
    fs::write(&file, "id = 'x'\npeers = ['a:1']\n").expect("written");
    refused(&["--config", path], 2, &format!("{path}: invalid value 'x'"));
    refused(&["--config", path, "--id", "y"], 2, "error: invalid value 'y'");
}

/// Goal: a configuration is read as people's editors save it. Method: one with a byte order mark, in UTF-16, with
/// Windows' ends of lines; blanks between addresses; a folder at home.
#[test]
fn a_configuration_is_read_however_it_was_saved() {
    let home = tempfile::tempdir().expect("a folder");
    let file = home.path().join("kv.toml");
    let text = "\u{feff}id = 0\r\npeers = '127.0.0.1:0, 127.0.0.2:1'\r\ndata = '~/kv'\r\n";
    let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &wide] {
        fs::write(&file, bytes).expect("written");
        let mut server = Command::new(env!("CARGO_BIN_EXE_kvserver"));
        server.arg("--config=~/kv.toml").env("HOME", home.path()).stderr(Stdio::piped());
        let mut server = server.spawn().expect("it can be started");
        let lines = BufReader::new(server.stderr.take().expect("it is piped")).lines();
        let lines: Vec<String> =
            lines.map_while(Result::ok).take_while(|line| !line.contains("listens at")).collect();
        let runs = server.try_wait().expect("it was started").is_none();
        server.kill().and_then(|()| server.wait()).expect("it was started");
        assert!(runs, "{lines:#?}");
        fs::remove_dir_all(home.path().join("kv")).expect("its folder is at home");
    }
}

/// Goal: no two servers write one log, and none takes the memory of another for its own. Method: the folder of a
/// server that runs, and of one that ran.
#[test]
fn a_folder_belongs_to_one_server() {
    let folder = tempfile::tempdir().expect("a folder");
    let data = folder.path().to_str().expect("UTF-8");
    let arguments = ["--id", "0", "--peers", "127.0.0.1:0", "--data", data];
    let mut first = Command::new(env!("CARGO_BIN_EXE_kvserver"));
    let mut first =
        first.args(arguments).stderr(Stdio::piped()).spawn().expect("it can be started");
    let lines = BufReader::new(first.stderr.take().expect("it is piped")).lines();
    let listens = lines.map_while(Result::ok).find(|line| line.contains("listens at"));
    assert!(listens.is_some(), "it ends at once");
    refused(&arguments, 1, "another process uses this folder");
    first.kill().and_then(|()| first.wait()).expect("it runs");
    refused(&[&arguments[..], &["--cluster", "other"]].concat(), 1, "this is the data of");
}

/// A server alone, and a Redis client of it. What the server says is to be read to its end.
struct Alone {
    child: Child,
    said: Lines<BufReader<ChildStderr>>,
    client: BufReader<net::TcpStream>,
}

impl Alone {
    fn start(mut command: Command, data: &Path) -> Alone {
        command
            .args(["--id", "0", "--peers", "127.0.0.1:0", "--redis", "127.0.0.1:0", "--data"])
            .arg(data);
        let mut child = command.stderr(Stdio::piped()).spawn().expect("it can be started");
        let mut said = BufReader::new(child.stderr.take().expect("it is piped")).lines();
        let address = said.by_ref().map_while(Result::ok).find_map(|line| {
            line.split_once("Redis clients may come to ").map(|(_, address)| address.to_owned())
        });
        let client = net::TcpStream::connect(address.expect("it says where")).expect("it listens");
        Alone { child, said, client: BufReader::new(client) }
    }

    /// Whether it keeps a value of a kilobyte.
    fn keeps_more(&mut self) -> bool {
        let (said, mut answer) = (format!("SET k {}\r\n", "v".repeat(1000)), String::new());
        let is_said = self.client.get_mut().write_all(said.as_bytes()).is_ok();
        is_said && self.client.read_line(&mut answer).is_ok() && answer == "+OK\r\n"
    }

    /// Its exit code, and the last that it said.
    fn end(mut self) -> (Option<i32>, String) {
        let last = self.said.map_while(Result::ok).last().unwrap_or_default();
        (self.child.wait().expect("it was started").code(), last)
    }
}

/// Goal: the log does not fill the disk, and Ctrl-C ends a server in good order. Method: writes, until there is a
/// snapshot.
#[test]
fn a_long_log_becomes_a_snapshot() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new(env!("CARGO_BIN_EXE_kvserver"));
    command.args(["--log-bytes-max", "10000"]);
    let mut server = Alone::start(command, folder.path());
    let has_snapshot = || {
        let mut files = fs::read_dir(folder.path()).expect("it is there");
        files.any(|file| {
            file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("snapshot-"))
        })
    };
    assert!((0..1000).any(|_| server.keeps_more() && has_snapshot()), "a megabyte is in the log");
    let answer = Command::new("kill").args(["-INT", &server.child.id().to_string()]).status();
    assert!(answer.is_ok_and(|status| status.success()));
    assert_eq!(server.end().0, Some(0));
}

/// Goal: no client hears that something is kept when it is not. Method: files that cannot grow.
#[test]
fn a_server_whose_disk_fails_ends() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut command = Command::new("sh");
    let limited = "trap '' XFSZ; ulimit -f 100; exec \"$0\" \"$@\"";
    command.args(["-c", limited, env!("CARGO_BIN_EXE_kvserver")]);
    let mut server = Alone::start(command, folder.path());
    while server.keeps_more() {}
    let (code, last) = server.end();
    assert!(code == Some(1) && last.contains("the disk has failed"), "{code:?}: {last}");
}

/// Goal: a server of which a part has failed does not go on without it. Method: its log has what it cannot read, so
/// that nothing after that would be done.
#[test]
fn a_server_that_panics_ends() {
    let folder = tempfile::tempdir().expect("a folder");
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build();
    runtime.expect("a runtime").block_on(async {
        let persister =
            Persister::open(folder.path(), "kv-0 of cluster lab").expect("a new folder");
        let end = Network::new(1, Latency::None).make_end("me").client();
        let raft = Raft::make(vec![end], 0, persister.clone(), apply_channel().0);
        raft.watch_state().wait_for(|(_, is_leader)| *is_leader).await.expect("it lives");
        raft.start("no command");
        persister.flushed().await;
        raft.kill();
    });
    let (code, _) = Alone::start(Command::new(env!("CARGO_BIN_EXE_kvserver")), folder.path()).end();
    assert_eq!(code, Some(101));
}

/// Goal: two servers that were given each other's address do not vote for each other; clients are sent where people
/// want them, and as they want it. Method: a server of two, of which the other says nothing; what it calls that one,
/// what it tells of itself, and what it tells a client.
#[tokio::test(start_paused = true)]
async fn a_server_is_what_its_settings_say() {
    let ports = [(); 3].map(|()| TcpListener::bind("127.0.0.1:0").expect("any port"));
    let [silent, own, redis] =
        ports.each_ref().map(|port| port.local_addr().expect("bound").to_string());
    // That of the other server stays taken.
    let [_other, free @ ..] = ports;
    drop(free);
    let line = [
        "kvserver",
        "--id=1",
        "--advertise=kv.example:6379",
        "--elsewhere=moved",
        "--redis",
        &redis,
    ];
    let line = Line::parse_from([&line[..], &["--peers", &format!("{silent},{own}")]].concat());
    let mut place = Place::take(line.settings, "kv").await.expect("its ports are free");
    let names = place.peers.iter().map(|end| end.client::<(), ()>().server_name());
    assert_eq!(names.collect::<Vec<_>>(), ["kv-0", "kv-1"].map(|name| Some(name.to_owned())));

    let peers = place.peers.iter().map(End::client).collect();
    let server = KvServer::start(peers, place.me, place.persister.clone(), None);
    let services =
        place.with_status(server.services(), server.raft()).expect("its ports are known");
    let answer = status::ask(&[End::local(services.clone())]).await.remove(0).expect("it answers");
    assert_eq!(answer.redis.as_deref(), Some("kv.example:6379"));

    let store = KvStore::new(server.raft().clone(), &services, place.peers.clone());
    place.open_redis(server.raft(), store).expect("its port is open");
    let mut client = TcpStream::connect(redis).await.expect("it listens");
    client.write_all(b"GET k\r\nQUIT\r\n").await.expect("it listens");
    let mut answer = String::new();
    client.read_to_string(&mut answer).await.expect("it answers, and hangs up");
    assert!(
        answer.starts_with("-CLUSTERDOWN nobody leads "),
        "it looks for another one by itself: {answer}"
    );
    server.kill();
}
