//! Helpers that start server processes and run `kvctl` against them.

use std::{
    collections::BTreeMap,
    ffi::OsString,
    fs,
    io::{BufRead, BufReader},
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    process::{Child, Command, Output, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant, UNIX_EPOCH},
};

use labrpc_tcp::Party;
use serde_json::Value;
use shardctrler::{Clerk, Config, Refusal};
use tempfile::TempDir;

/// How long a test waits for an event before it fails, so that a failing test does not hang.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(120);

/// Returns a command for one of the programs. Cargo builds each program only with the tests of its
/// own crate, which is why `make test-cluster` tests the whole workspace.
pub(crate) fn command_for_program(name: &str) -> Command {
    let path = Path::new(env!("CARGO_BIN_EXE_torture")).with_file_name(name);
    assert!(path.exists(), "{} is not built: run `make test-cluster`", path.display());
    Command::new(path)
}

/// Returns a random loopback address, so that this test's ports do not collide with those of other
/// tests.
pub(crate) fn random_loopback_host() -> String {
    let [a, b, c, _] = rand::random::<u32>().to_le_bytes();
    format!("127.{}.{b}.{}", a | 1, c | 1)
}

/// A server process, which is killed when this value is dropped.
pub(crate) struct Server {
    child: Child,
    lines: mpsc::Receiver<String>,
    log: Vec<String>,
    /// The position in `log` at which the next call of `wait_for_log` begins to search.
    search_start: usize,
}

impl Server {
    /// Starts a server, and waits until it listens.
    pub(crate) fn start(command: &mut Command) -> Server {
        let mut child = command.stderr(Stdio::piped()).spawn().expect("the program starts");
        let (sender, lines) = mpsc::channel();
        let stderr = BufReader::new(child.stderr.take().expect("the stream is piped"));
        thread::spawn(move || {
            stderr.lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let mut server = Server { child, lines, log: Vec::new(), search_start: 0 };
        server.wait_for_log("listens at");
        // Raft starts before the server listens, so it may already have logged an expected line.
        server.search_start = 0;
        server
    }

    /// Waits until the server has logged a line that contains `text`, after the line that the
    /// previous call found.
    #[track_caller]
    pub(crate) fn wait_for_log(&mut self, text: &str) {
        let deadline = Instant::now() + WAIT_MAX;
        loop {
            if self.search_start == self.log.len() {
                match self.lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                    Ok(line) => self.log.push(line),
                    Err(error) => {
                        panic!("the server has not logged {text:?} ({error}): {:#?}", self.log)
                    }
                }
            }
            self.search_start += 1;
            if self.log[self.search_start - 1].contains(text) {
                return;
            }
        }
    }

    /// Returns whether the server has so far logged a line that contains `text`.
    pub(crate) fn has_logged(&mut self, text: &str) -> bool {
        self.log.extend(self.lines.try_iter());
        self.log.iter().any(|line| line.contains(text))
    }

    pub(crate) fn pid(&self) -> u64 {
        self.child.id().into()
    }

    /// Sends a signal, such as `STOP` to pause the server or `CONT` to resume it.
    pub(crate) fn signal(&self, signal: &str) {
        let status =
            Command::new("kill").args([&format!("-{signal}"), &self.pid().to_string()]).status();
        assert!(status.is_ok_and(|status| status.success()), "{signal}");
    }

    /// Shuts the server down cleanly, and waits until it has exited.
    pub(crate) fn terminate(&mut self) {
        self.signal("TERM");
        assert!(self.child.wait().expect("the process can be waited for").success());
    }

    /// Waits until the server has exited by itself, and asserts that it reports a failure.
    pub(crate) fn wait_for_failure(&mut self) {
        wait_until("the server exits", || self.child.try_wait().is_ok_and(|exit| exit.is_some()));
        assert_eq!(self.child.wait().expect("the process can be waited for").code(), Some(1));
    }

    pub(crate) fn kill(&mut self) {
        self.child.kill().expect("it can be killed");
        self.child.wait().expect("the process can be waited for");
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The server may already have exited.
        self.child.kill().ok();
        self.child.wait().ok();
    }
}

/// A group of three server processes.
pub(crate) struct Group {
    program: &'static str,
    pub(crate) arguments: Vec<String>,
    pub(crate) host: String,
    /// The servers' RPC ports.
    ports: [u16; 3],
    /// The servers' data directories.
    folders: [String; 3],
    /// The temporary parent of the data directories, if this group created them.
    _folder: Option<TempDir>,
    pub(crate) servers: Vec<Server>,
}

/// The offset from a server's RPC port to its Redis port.
const REDIS_PORT_OFFSET: u16 = 1000;

impl Group {
    /// Starts a new group with a long time limit for Redis writes, because the machine may be busy.
    pub(crate) fn start(
        program: &'static str,
        host: &str,
        first_port: u16,
        arguments: &[&str],
    ) -> Group {
        let arguments = [arguments, &["--answer-ms-max", "60000"]].concat();
        Group::start_with_default_write_timeout(program, host, first_port, &arguments)
    }

    /// Starts a new group with the default time limit for Redis writes, and waits until it is
    /// healthy. A new server needs all its peers before it can vote, so a test must not kill one
    /// earlier.
    pub(crate) fn start_with_default_write_timeout(
        program: &'static str,
        host: &str,
        first_port: u16,
        arguments: &[&str],
    ) -> Group {
        let folder = tempfile::tempdir().expect("a folder");
        let folders =
            [0, 1, 2].map(|id| folder.path().join(id.to_string()).to_string_lossy().into_owned());
        let group = Group::start_on_folders(program, host, first_port, arguments, folders);
        if program != "shardserver" {
            group.init();
        }
        group.wait_until_healthy();
        Group { _folder: Some(folder), ..group }
    }

    /// Starts a group on the given data directories, and waits only until its servers listen.
    pub(crate) fn start_on_folders(
        program: &'static str,
        host: &str,
        first_port: u16,
        arguments: &[&str],
        folders: [String; 3],
    ) -> Group {
        let arguments = arguments.iter().map(|&argument| argument.to_owned()).collect();
        let (host, servers) = (host.into(), Vec::new());
        let ports = [0, 1, 2].map(|id| first_port + id);
        let mut group = Group { program, arguments, host, ports, folders, _folder: None, servers };
        group.servers = (0..3).map(|id| Server::start(&mut group.server_command(id))).collect();
        group
    }

    /// Returns the addresses of the three servers as one string, separated by commas.
    pub(crate) fn addresses(&self) -> String {
        self.ports.map(|port| format!("{}:{port}", self.host)).join(",")
    }

    /// Returns the command that starts server `id`.
    pub(crate) fn server_command(&self, id: u16) -> Command {
        let mut command = command_for_program(self.program);
        command.args(["--id", &id.to_string(), "--peers", &self.addresses()]);
        command.args(["--data", &self.folders[usize::from(id)]]);
        if self.program != "ctrlerd" {
            command.args(["--redis", &self.redis_address(id)]);
        }
        command.args(&self.arguments);
        command
    }

    /// Returns a server's address for Redis clients.
    pub(crate) fn redis_address(&self, id: u16) -> String {
        format!("{}:{}", self.host, self.ports[usize::from(id)] + REDIS_PORT_OFFSET)
    }

    /// Returns a server's data directory.
    pub(crate) fn folder(&self, id: usize) -> &Path {
        Path::new(&self.folders[id])
    }

    /// Returns whether a server has saved a snapshot.
    pub(crate) fn has_snapshot(&self, id: usize) -> bool {
        let mut files = fs::read_dir(&self.folders[id]).expect("it has data");
        files.any(|file| {
            file.is_ok_and(|file| file.file_name().to_string_lossy().starts_with("snapshot-"))
        })
    }

    /// Calls `call` with the arguments with which `kvctl` reaches this group's servers.
    fn with_target<T>(&self, call: impl FnOnce(&[&str]) -> T) -> T {
        let addresses = self.addresses();
        let mut target = vec!["--servers", &addresses];
        if let Some(flag) = self.arguments.iter().position(|argument| argument == "--tls") {
            target.extend(["--tls", &self.arguments[flag + 1]]);
        }
        call(&target)
    }

    /// Founds the group.
    pub(crate) fn init(&self) {
        self.with_target(init);
    }

    /// Waits until all servers vote and have caught up, and returns the output of `kvctl status`.
    pub(crate) fn wait_until_healthy(&self) -> String {
        self.with_target(wait_until_healthy)
    }

    /// Waits for a leader, and returns its index.
    pub(crate) fn wait_for_leader(&self) -> usize {
        let mut pid = None;
        wait_until("the group has a leader", || {
            let output = kvctl(&["--servers", &self.addresses(), "--json", "status"]);
            let lines: Value = serde_json::from_slice(&output.stdout).expect("valid JSON");
            let lines = lines.as_array().expect("a line for each server");
            let leader = lines.iter().find(|line| line["role"] == "leader");
            pid = leader.and_then(|leader| leader["pid"].as_u64());
            pid.is_some()
        });
        self.servers
            .iter()
            .position(|server| Some(server.pid()) == pid)
            .expect("the leader is one of these servers")
    }

    /// Kills the leader, and returns its index.
    pub(crate) fn kill_leader(&mut self) -> usize {
        let leader = self.wait_for_leader();
        self.servers[leader].kill();
        leader
    }

    /// Gives a server other ports and an empty directory, which apply to all later starts.
    pub(crate) fn assign_new_machine(&mut self, id: usize) {
        self.ports[id] += 3;
        self.folders[id] += "-new";
    }

    /// Kills all servers, and starts them again.
    pub(crate) fn restart_all(&mut self) {
        self.servers.clear();
        self.servers = (0..3).map(|id| Server::start(&mut self.server_command(id))).collect();
    }

    /// Kills all servers, and starts them on a restore of their directories. Returns its report.
    pub(crate) fn restore(&mut self) -> String {
        self.servers.clear();
        let report = restore_in_place(&self.folders);
        self.restart_all();
        report
    }

    pub(crate) fn restart(&mut self, id: usize) {
        self.servers[id] = Server::start(&mut self.server_command(id as u16));
    }
}

/// Calls `test` with a group of Lab 3, and then with a group of Lab 4 that owns all shards. It also
/// gets the arguments with which `kvctl` reaches it.
pub(crate) fn in_both_labs(flags: &[&str], test: impl Fn(&mut Group, &[&str])) {
    let host = random_loopback_host();
    let mut group = Group::start("kvserver", &host, 7000, flags);
    let servers = group.addresses();
    test(&mut group, &["--servers", &servers]);
    drop(group);
    let controller = Group::start("ctrlerd", &host, 7100, &[]);
    let target = ["--controller", &controller.addresses()];
    let mut group =
        Group::start("shardserver", &host, 7200, &[flags, &target, &["--gid", "1"]].concat());
    kvctl_output(&[&target[..], &["join", "1", &group.addresses()]].concat());
    test(&mut group, &target);
}

/// Runs `kvctl` with these arguments, and returns its exit status and output, even if it fails.
pub(crate) fn kvctl(arguments: &[&str]) -> Output {
    command_for_program("kvctl").args(arguments).output().expect("the program starts")
}

/// Runs `kvctl`, asserts that it fails, and returns its standard error.
#[track_caller]
pub(crate) fn kvctl_error(arguments: &[&str]) -> String {
    let output = kvctl(arguments);
    assert!(!output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stdout));
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Founds the group that `kvctl` reaches with these arguments.
pub(crate) fn init(target: &[&str]) {
    let timeout = WAIT_MAX.as_secs().to_string();
    assert_eq!(
        kvctl_output(&[target, &["--timeout", &timeout, "init"]].concat()),
        "the group is now founded"
    );
}

/// Waits until `kvctl status` with these arguments succeeds, and returns the output of that run.
pub(crate) fn wait_until_healthy(target: &[&str]) -> String {
    let mut report = String::new();
    wait_until("`kvctl status` succeeds", || {
        let output = kvctl(&[target, &["status"]].concat());
        report = String::from_utf8_lossy(&output.stdout).into_owned();
        output.status.success()
    });
    report
}

/// Waits until `kvctl status` with these arguments exits with status 1, and mentions `advice`.
#[track_caller]
pub(crate) fn wait_for_advice(target: &[&str], advice: &str) {
    wait_until(&format!("`kvctl status` mentions {advice:?}"), || {
        let output = kvctl(&[target, &["status"]].concat());
        output.status.code() == Some(1) && String::from_utf8_lossy(&output.stderr).contains(advice)
    });
}

/// Waits until `condition` holds. Panics after `WAIT_MAX`.
#[track_caller]
pub(crate) fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + WAIT_MAX;
    while !condition() {
        assert!(Instant::now() < deadline, "timed out waiting until {description}");
        thread::yield_now();
    }
}

/// Runs `kvctl`, asserts that it succeeds, and returns its output without the final newline.
#[track_caller]
pub(crate) fn kvctl_output(arguments: &[&str]) -> String {
    let output = kvctl(arguments);
    assert!(output.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim_end().to_owned()
}

/// Replaces a group's directories with the result of `kvctl restore`, and returns its report.
pub(crate) fn restore_in_place(folders: &[String; 3]) -> String {
    let out = tempfile::tempdir().expect("a folder");
    let [first, second, third] = folders;
    let report = kvctl_output(&["restore", &out.path().to_string_lossy(), first, second, third]);
    for (id, folder) in folders.iter().enumerate() {
        copy_directory(&out.path().join(id.to_string()), Path::new(folder));
    }
    report
}

/// Returns the names and contents of all files in a directory.
pub(crate) fn read_all_files(directory: &Path) -> BTreeMap<OsString, Vec<u8>> {
    let files = fs::read_dir(directory).expect("it exists").map(|file| file.expect("a file"));
    files.map(|file| (file.file_name(), fs::read(file.path()).expect("it can be read"))).collect()
}

/// Makes the files of an unpacked directory look like the ones that its server wrote.
pub(crate) fn mark_as_original(directory: &Path) {
    let origin = directory.join("origin");
    let Ok(file) = fs::metadata(&origin) else { return };
    // Without a birth time, the change time of a second file counts.
    let born = file
        .created()
        .map_or(0, |time| time.duration_since(UNIX_EPOCH).expect("a time").as_nanos());
    fs::write(directory.join("origin-a"), "").expect("the write succeeds");
    let witness = fs::metadata(directory.join("origin-a")).expect("it exists");
    let (inode, seconds, nanos) = (file.ino(), witness.ctime(), witness.ctime_nsec());
    let record = format!("inode {inode}, born {born}\norigin-a changed {seconds}.{nanos:09}\n");
    fs::write(origin, record).expect("the write succeeds");
}

/// Replaces the directory `to` with a copy of `from`.
pub(crate) fn copy_directory(from: &Path, to: &Path) {
    if to.exists() {
        fs::remove_dir_all(to).expect("it can be removed");
    }
    torture::folder::copy(from, to).expect("the files can be copied");
}

/// Creates two independent certificate authorities, each with a certificate for `host`.
pub(crate) fn create_two_authorities(host: &str) -> [TempDir; 2] {
    [(); 2].map(|()| {
        let folder = tempfile::tempdir().expect("a folder");
        kvctl_output(&["certs", &folder.path().to_string_lossy(), host]);
        folder
    })
}

/// Returns the folder to pass to `--tls` for a host.
pub(crate) fn tls_folder(folder: &TempDir, host: &str) -> String {
    let path: PathBuf = folder.path().join(host);
    assert!(fs::exists(&path).expect("the path is accessible"));
    path.to_string_lossy().into_owned()
}

/// Changes the configuration through a clerk, which bypasses the checks of `kvctl`.
pub(crate) fn reconfigure_directly(
    controller: &str,
    change: impl AsyncFnOnce(&mut Clerk) -> Result<Config, Refusal>,
) {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let party = Party::new("lab", "test").expect("the names are valid");
    let ends: Vec<_> = controller.split(',').map(|address| party.end(address)).collect();
    runtime.block_on(change(&mut Clerk::new(&ends))).expect("the controller accepts the change");
}

#[test]
fn the_harness_finds_log_lines_from_before_the_server_listens() {
    let script = "{ echo first; echo listens at; echo second; } >&2";
    let mut server = Server::start(Command::new("sh").args(["-c", script]));
    server.wait_for_log("first");
    server.wait_for_log("second");
}
