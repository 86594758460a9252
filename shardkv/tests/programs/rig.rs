//! Processes, and how they are talked to.

use std::{
    fs,
    io::{BufRead, BufReader},
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
    sync::mpsc,
    thread,
};

use labrpc::tcp::Party;
use serde_json::Value;
use shardctrler::{Clerk, Config, Refusal};
use tempfile::TempDir;

/// One of the programs. Cargo builds each with the tests of its own crate: `make test-cluster` runs them together.
pub(crate) fn program(name: &str) -> Command {
    let path = Path::new(env!("CARGO_BIN_EXE_kvctl")).with_file_name(name);
    assert!(path.exists(), "{} is not built: run `make test-cluster`", path.display());
    Command::new(path)
}

/// An address of this machine that nobody else uses.
pub(crate) fn host() -> String {
    let [a, b, c, _] = rand::random::<u32>().to_le_bytes();
    format!("127.{}.{b}.{}", a | 1, c | 1)
}

/// A server as a process. It is killed when this is dropped.
pub(crate) struct Server {
    child: Child,
    lines: mpsc::Receiver<String>,
    said: Vec<String>,
}

impl Server {
    /// Starts a server, and waits until it listens.
    pub(crate) fn start(command: &mut Command) -> Server {
        let mut child = command.stderr(Stdio::piped()).spawn().expect("it can be started");
        let (sender, lines) = mpsc::channel();
        let stderr = BufReader::new(child.stderr.take().expect("it is piped"));
        thread::spawn(move || {
            stderr.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let mut server = Server { child, lines, said: Vec::new() };
        server.says("listens at");
        server
    }

    /// Waits for a line with these words.
    #[track_caller]
    pub(crate) fn says(&mut self, words: &str) {
        loop {
            let Ok(line) = self.lines.recv() else {
                panic!("it never says {words:?}: {:#?}", self.said)
            };
            self.said.push(line);
            if self.said.last().is_some_and(|line| line.contains(words)) {
                return;
            }
        }
    }

    pub(crate) fn pid(&self) -> u64 {
        self.child.id().into()
    }

    /// `STOP` has it stand still until `CONT`.
    pub(crate) fn signal(&self, signal: &str) {
        let status =
            Command::new("kill").args([&format!("-{signal}"), &self.pid().to_string()]).status();
        assert!(status.is_ok_and(|status| status.success()), "{signal}");
    }

    /// Stops it cleanly, and waits for that.
    pub(crate) fn terminate(&mut self) {
        self.signal("TERM");
        assert!(self.child.wait().expect("it was started here").success());
    }

    pub(crate) fn kill(&mut self) {
        self.child.kill().expect("it can be killed");
        self.child.wait().expect("it was started here");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // It may be dead already.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// Three servers that agree with each other.
pub(crate) struct Group {
    program: &'static str,
    pub(crate) arguments: Vec<String>,
    pub(crate) host: String,
    first_port: u16,
    /// Where its servers keep their data.
    folders: [String; 3],
    /// That of the folders, if they are this group's own.
    _folder: Option<TempDir>,
    pub(crate) servers: Vec<Server>,
}

/// How far the ports for Redis clients are from those for servers.
const REDIS: u16 = 1000;

impl Group {
    /// On a busy machine, Redis clients have to wait: here they may.
    pub(crate) fn start(
        program: &'static str,
        host: &str,
        first_port: u16,
        arguments: &[&str],
    ) -> Group {
        let arguments = [arguments, &["--answer-ms-max", "60000"]].concat();
        Group::in_time(program, host, first_port, &arguments)
    }

    /// The same with the usual limit for answers.
    pub(crate) fn in_time(
        program: &'static str,
        host: &str,
        first_port: u16,
        arguments: &[&str],
    ) -> Group {
        let folder = tempfile::tempdir().expect("a folder");
        let folders =
            [0, 1, 2].map(|id| folder.path().join(id.to_string()).to_string_lossy().into_owned());
        Group { _folder: Some(folder), ..Group::on(program, host, first_port, arguments, folders) }
    }

    /// The same on folders that are there.
    pub(crate) fn on(
        program: &'static str,
        host: &str,
        first_port: u16,
        arguments: &[&str],
        folders: [String; 3],
    ) -> Group {
        let arguments = arguments.iter().map(|&argument| argument.to_owned()).collect();
        let (host, servers) = (host.into(), Vec::new());
        let mut group =
            Group { program, arguments, host, first_port, folders, _folder: None, servers };
        group.servers = (0..3).map(|id| Server::start(&mut group.command(id))).collect();
        group
    }

    pub(crate) fn addresses(&self) -> String {
        (0..3)
            .map(|id| format!("{}:{}", self.host, self.first_port + id))
            .collect::<Vec<_>>()
            .join(",")
    }

    pub(crate) fn command(&self, id: u16) -> Command {
        let mut command = program(self.program);
        command.args(["--id", &id.to_string(), "--peers", &self.addresses()]);
        command.args(["--data", &self.folders[usize::from(id)]]);
        if self.program != "ctrlerd" {
            command.args(["--redis", &self.redis(id)]);
        }
        command.args(&self.arguments);
        command
    }

    /// Where a server talks to Redis clients.
    pub(crate) fn redis(&self, id: u16) -> String {
        format!("{}:{}", self.host, self.first_port + REDIS + id)
    }

    /// Where a server keeps its data.
    pub(crate) fn folder(&self, id: usize) -> &Path {
        Path::new(&self.folders[id])
    }

    /// Whether a server has saved a snapshot.
    pub(crate) fn has_snapshot(&self, id: usize) -> bool {
        let mut files = fs::read_dir(&self.folders[id]).expect("it has data");
        files.any(|file| {
            file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("snapshot-"))
        })
    }

    /// Waits until all servers take part and have caught up.
    pub(crate) fn wait_until_healthy(&self) {
        wait_until_healthy(&["--servers", &self.addresses()]);
    }

    /// Which server leads.
    pub(crate) fn leader(&self) -> usize {
        let pid = loop {
            let output = kvctl(&["--servers", &self.addresses(), "--json", "status"]);
            let lines: Value = serde_json::from_slice(&output.stdout).expect("it is JSON");
            let lines = lines.as_array().expect("a line for each server");
            if let Some(leader) = lines.iter().find(|line| line["role"] == "leader") {
                break leader["pid"].as_u64();
            }
        };
        self.servers.iter().position(|server| Some(server.pid()) == pid).expect("one of ours")
    }

    /// Kills who leads, and says which server that was.
    pub(crate) fn kill_leader(&mut self) -> usize {
        let leader = self.leader();
        self.servers[leader].kill();
        leader
    }

    pub(crate) fn restart(&mut self, id: usize) {
        self.servers[id] = Server::start(&mut self.command(id as u16));
    }
}

pub(crate) fn kvctl(arguments: &[&str]) -> Output {
    program("kvctl").args(arguments).output().expect("it can be started")
}

/// Waits until `kvctl status` finds nothing wrong with the servers that `target` names.
pub(crate) fn wait_until_healthy(target: &[&str]) {
    while !kvctl(&[target, &["status"]].concat()).status.success() {}
}

/// What it prints, without the end of the line. It has to succeed.
#[track_caller]
pub(crate) fn printed(arguments: &[&str]) -> String {
    let output = kvctl(arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim_end().to_owned()
}

/// A folder with certificates for `host`, and one of another authority.
pub(crate) fn certificates(host: &str) -> [TempDir; 2] {
    [(); 2].map(|()| {
        let folder = tempfile::tempdir().expect("a folder");
        printed(&["certs", &folder.path().to_string_lossy(), host]);
        folder
    })
}

/// The certificates of a host in such a folder.
pub(crate) fn of(folder: &TempDir, host: &str) -> String {
    let path: PathBuf = folder.path().join(host);
    assert!(fs::exists(&path).expect("it can be looked at"));
    path.to_string_lossy().into_owned()
}

/// Changes the configuration unasked, as any program can.
pub(crate) fn unasked(
    controller: &str,
    change: impl AsyncFnOnce(&mut Clerk) -> Result<Config, Refusal>,
) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let party = Party::new("lab", "test").expect("names");
    let ends: Vec<_> = controller.split(',').map(|address| party.end(address)).collect();
    runtime.block_on(change(&mut Clerk::new(&ends))).expect("the controller takes it");
}
