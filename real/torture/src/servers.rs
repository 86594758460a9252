//! Starts, stops and monitors the server processes of one group.

use std::{
    fs, io,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use labrpc::End;
use labrpc_tcp::Party;
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use server_process::{
    founding::found_group,
    status::{ServerStatus, ask, leader},
};

use crate::{ports::reserve_address, proxies::Proxies};

/// The name of the cluster.
const CLUSTER_NAME: &str = "torture";
/// A server must exit within this time after a write to its disk has failed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);
/// Without further faults, a server that has lost its data must recover within this time.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// How many lines of a server's log are shown when it exits unexpectedly.
const QUOTED_LOG_LINES: usize = 10;

/// A group of servers on this machine.
pub struct ServerGroup {
    /// The group's name. A server's name is the group's name, followed by the server's number.
    pub name: String,
    program: PathBuf,
    folder: PathBuf,
    addresses: Vec<SocketAddr>,
    /// For each server, the value of its `--peers` flag.
    peers: Vec<String>,
    /// The addresses through which other groups reach these servers.
    pub external_addresses: Vec<String>,
    /// The addresses for Redis clients. The list is empty if the servers do not accept Redis
    /// clients.
    pub redis: Vec<SocketAddr>,
    running: Vec<Option<Child>>,
    ends: Vec<End>,
    /// Additional arguments for every server.
    pub arguments: Vec<String>,
    /// The total number of times that a server has been started.
    pub starts: usize,
}

impl ServerGroup {
    /// Prepares `count` servers of `program`, with their data and logs in `folder`, but does not
    /// start them. If `proxies` is given, all traffic between servers goes through it.
    pub async fn new(
        name: &str,
        program: &Path,
        folder: &Path,
        count: usize,
        proxies: Option<&Arc<Proxies>>,
    ) -> anyhow::Result<ServerGroup> {
        let addresses =
            (0..count).map(|_| reserve_address()).collect::<anyhow::Result<Vec<_>>>()?;
        let mut peers = Vec::new();
        for from in 0..=count {
            let mut view = Vec::new();
            for (to, &address) in addresses.iter().enumerate() {
                view.push(match proxies {
                    Some(proxies) if from != to => {
                        proxies.start_proxy(from, to, address).await?.to_string()
                    }
                    _ => address.to_string(),
                });
            }
            peers.push(view);
        }
        let external_addresses = peers.pop().unwrap_or_default();
        let party = Party::new(CLUSTER_NAME, "client")?;
        let ends = addresses.iter().map(|address| party.end(&address.to_string())).collect();
        let running = addresses.iter().map(|_| None).collect();
        Ok(ServerGroup {
            name: name.into(),
            program: program.into(),
            folder: folder.into(),
            addresses,
            peers: peers.into_iter().map(|view| view.join(",")).collect(),
            external_addresses,
            redis: Vec::new(),
            running,
            ends,
            arguments: Vec::new(),
            starts: 0,
        })
    }

    /// Returns the number of servers.
    pub fn count(&self) -> usize {
        self.addresses.len()
    }

    /// Opens new connections to all servers, for one client.
    pub fn open_connections(&self) -> Vec<End> {
        let party = Party::new(CLUSTER_NAME, "client").expect("the names are valid");
        self.addresses.iter().map(|address| party.end(&address.to_string())).collect()
    }

    /// Returns a server's data directory.
    pub fn data_directory(&self, server: usize) -> PathBuf {
        self.folder.join(format!("{}-{server}", self.name))
    }

    /// Returns the path of a server's log file.
    pub fn log_path(&self, server: usize) -> PathBuf {
        self.folder.join(format!("{}-{server}.log", self.name))
    }

    /// Returns a server's process ID, if it is running.
    pub fn pid(&self, server: usize) -> Option<u32> {
        self.running[server].as_ref().map(Child::id)
    }

    /// Starts a server on its existing data directory, with these environment variables.
    pub fn start(&mut self, server: usize, variables: &[(&str, String)]) -> anyhow::Result<()> {
        self.start_with(server, &[], variables)
    }

    /// Like [`ServerGroup::start`], with additional flags for this start only.
    pub fn start_with(
        &mut self,
        server: usize,
        flags: &[&str],
        variables: &[(&str, String)],
    ) -> anyhow::Result<()> {
        assert!(self.running[server].is_none(), "server {server} is already running");
        let log = fs::OpenOptions::new().append(true).create(true).open(self.log_path(server))?;
        let child = Command::new(&self.program)
            .args([
                "--cluster",
                CLUSTER_NAME,
                "--id",
                &server.to_string(),
                "--peers",
                &self.peers[server],
            ])
            .args(["--listen", &self.addresses[server].to_string(), "--data"])
            .arg(self.data_directory(server))
            .args(self.redis.get(server).map(|address| format!("--redis={address}")))
            .args(&self.arguments)
            .args(flags)
            .envs(variables.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .with_context(|| format!("cannot start {}", self.program.display()))?;
        self.running[server] = Some(child);
        self.starts += 1;
        Ok(())
    }

    /// Founds the group, as `kvctl init` does. All its servers must have been started.
    pub async fn found(&self) -> anyhow::Result<()> {
        found_group(&self.ends, RECOVERY_TIMEOUT).await.map(drop)
    }

    /// Runs `kvctl restore` on the directories of these servers, which must have been stopped.
    pub async fn restore(
        &self,
        out: &Path,
        servers: impl Iterator<Item = usize>,
    ) -> anyhow::Result<()> {
        let mut kvctl = Command::new(self.program.with_file_name("kvctl"));
        kvctl.arg("restore").arg(out).args(servers.map(|server| self.data_directory(server)));
        let output = tokio::task::spawn_blocking(move || kvctl.output()).await??;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    /// Kills a server with SIGKILL. It is an error if the server has already exited by itself.
    pub fn kill(&mut self, server: usize) -> anyhow::Result<()> {
        self.ensure_running(server)?;
        if let Some(mut child) = self.running[server].take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Sends a signal to a server, to pause or resume it.
    pub fn signal(&self, server: usize, signal: Signal) -> anyhow::Result<()> {
        let pid = self.pid(server).context("the server is not running")?;
        Ok(kill(Pid::from_raw(pid.cast_signed()), signal)?)
    }

    /// Makes a server's test disk fail its writes (`full`) or its syncs (`sync`) from now on.
    pub fn break_disk(&self, server: usize, fault: &str) -> io::Result<()> {
        fs::write(self.disk_fault_file(server), fault)
    }

    /// Waits at most `time` for a server to get an error from its broken disk. Returns whether it
    /// has got one.
    pub async fn wait_for_disk_error(&self, server: usize, time: Duration) -> bool {
        let since = Instant::now();
        while !self.has_had_disk_error(server) && since.elapsed() < time {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        self.has_had_disk_error(server)
    }

    /// Stops a server whose disk is broken, and repairs the disk. A server that has got an error
    /// from the disk must exit by itself. One that has not used its disk is killed.
    pub async fn stop_and_repair_disk(&mut self, server: usize) -> anyhow::Result<()> {
        let killed = if self.has_had_disk_error(server) { Ok(()) } else { self.kill(server) };
        // Check again, because the server may have got its error and exited just before the kill.
        if self.has_had_disk_error(server) && self.running[server].is_some() {
            self.wait_for_exit(server).await?;
        } else {
            killed?;
        }
        Ok(fs::remove_file(self.disk_fault_file(server))?)
    }

    fn has_had_disk_error(&self, server: usize) -> bool {
        fs::read_to_string(self.disk_fault_file(server)).is_ok_and(|text| text.contains("injected"))
    }

    /// Returns the file that controls the errors of a server's test disk.
    fn disk_fault_file(&self, server: usize) -> PathBuf {
        self.data_directory(server).join("fault")
    }

    /// Waits until a server exits by itself, as it must when it cannot use its disk.
    pub async fn wait_for_exit(&mut self, server: usize) -> anyhow::Result<ExitStatus> {
        let since = Instant::now();
        let child = self.running[server].as_mut().context("the server is not running")?;
        loop {
            if let Some(status) = child.try_wait()? {
                self.running[server] = None;
                ensure!(
                    !status.success(),
                    "{}-{server} exited successfully although it cannot use its disk",
                    self.name
                );
                return Ok(status);
            }
            ensure!(
                since.elapsed() < EXIT_TIMEOUT,
                "{}-{server} keeps running although it cannot use its disk",
                self.name
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Fails if a server has exited unexpectedly. The error quotes the end of the server's log,
    /// because a CI system may keep only the output.
    pub fn ensure_running(&mut self, server: usize) -> anyhow::Result<()> {
        if let Some(child) = &mut self.running[server]
            && let Some(status) = child.try_wait()?
        {
            let log = self.log_path(server);
            bail!(
                "{}-{server} exited unexpectedly ({status}); {} ends with:\n{}",
                self.name,
                log.display(),
                quote_end_of_log(&log)
            );
        }
        Ok(())
    }

    /// Waits until every server is a voting member again, and has applied all entries that were
    /// committed before this call.
    pub async fn wait_until_recovered(&mut self) -> anyhow::Result<()> {
        let (since, mut committed) = (Instant::now(), None);
        loop {
            (0..self.count()).try_for_each(|server| self.ensure_running(server))?;
            let known: Vec<_> = ask(&self.ends).await.into_iter().flatten().collect();
            committed = committed.or_else(|| leader(&known).map(|leader| leader.commit_index));
            let takes_part = |server: &ServerStatus| {
                Some(server.last_applied) >= committed
                    && ["leader", "follower", "candidate"].contains(&server.role.as_str())
            };
            if committed.is_some() && known.len() == self.count() && known.iter().all(takes_part) {
                return Ok(());
            }
            ensure!(
                since.elapsed() < RECOVERY_TIMEOUT,
                "some servers of {} did not recover: {known:#?}",
                self.name
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Returns the current leader among the servers that answer.
    pub async fn leader(&self) -> Option<usize> {
        let known = ask(&self.ends).await;
        let leader = leader(known.iter().flatten())?.name.clone();
        known.iter().position(|server| server.as_ref().is_some_and(|server| server.name == leader))
    }
}

impl Drop for ServerGroup {
    /// Kills all servers that are still running.
    fn drop(&mut self) {
        for child in self.running.iter_mut().flatten() {
            child.kill().and_then(|()| child.wait().map(drop)).ok();
        }
    }
}

/// Returns the last lines of a log, indented for an error message.
fn quote_end_of_log(path: &Path) -> String {
    let log = fs::read(path).unwrap_or_else(|error| error.to_string().into_bytes());
    let log = String::from_utf8_lossy(&log);
    let lines: Vec<_> = log.lines().collect();
    let last = &lines[lines.len().saturating_sub(QUOTED_LOG_LINES)..];
    last.iter().map(|line| format!("    {line}")).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a shell script in place of a server whose disk is broken, and then stops it.
    async fn stop_server_with_broken_disk(script: &str) -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let mut group = ServerGroup::new("kv", Path::new("unused"), folder.path(), 1, None).await?;
        fs::create_dir(group.data_directory(0))?;
        group.break_disk(0, "full")?;
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).current_dir(group.data_directory(0));
        group.running[0] = Some(shell.spawn()?);
        if script.contains("injected") {
            assert!(group.wait_for_disk_error(0, EXIT_TIMEOUT).await);
        }
        group.stop_and_repair_disk(0).await?;
        assert!(group.running[0].is_none() && !group.disk_fault_file(0).exists());
        Ok(())
    }

    /// A follower that is receiving a large snapshot may write nothing for a long time.
    #[tokio::test]
    async fn a_server_that_never_uses_its_broken_disk_is_not_blamed() {
        stop_server_with_broken_disk("exec sleep 600").await.expect("the server is killed");
    }

    #[tokio::test]
    async fn a_server_that_gets_a_disk_error_must_exit_with_a_failure() {
        let exiting_with = |code| format!("echo ' injected' >>fault; exit {code}");
        stop_server_with_broken_disk(&exiting_with(1)).await.expect("the server is correct");
        let error = stop_server_with_broken_disk(&exiting_with(0)).await.expect_err("it is wrong");
        assert_eq!(error.to_string(), "kv-0 exited successfully although it cannot use its disk");
    }

    #[tokio::test]
    async fn an_unexpected_exit_is_reported_with_the_end_of_the_log() -> anyhow::Result<()> {
        let folder = tempfile::tempdir()?;
        let mut group = ServerGroup::new("kv", Path::new("false"), folder.path(), 1, None).await?;
        fs::write(group.log_path(0), "started\n".repeat(100) + "error: the cause\n")?;
        group.start(0, &[])?;
        group.running[0].as_mut().expect("the server was started").wait()?;
        let error = group.ensure_running(0).expect_err("the server has exited").to_string();
        assert!(error.ends_with("\n    started\n    error: the cause"), "{error}");
        assert_eq!(error.lines().count(), 1 + QUOTED_LOG_LINES, "{error}");
        Ok(())
    }
}
