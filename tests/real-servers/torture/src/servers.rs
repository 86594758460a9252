//! The servers as processes: started, stopped, killed, and watched.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr, TcpListener},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context, bail, ensure};
use kvraft::real_server::status::{ServerStatus, ask, leader};
use labrpc::{End, tcp::Party};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};

use crate::cables::Cables;

/// The name that servers and clients know their cluster by.
const CLUSTER: &str = "torture";
/// A disk that has failed must have ended its server by then, if anything was to be written.
const END_MAX: Duration = Duration::from_secs(10);
/// When nothing goes wrong any more, a server that has lost its data has it again within this time.
const WHOLE_MAX: Duration = Duration::from_secs(60);

/// A group of servers on this machine.
pub struct Servers {
    /// What they are called, with their number behind.
    pub name: String,
    program: PathBuf,
    folder: PathBuf,
    addresses: Vec<SocketAddr>,
    /// The peers' addresses as each server knows them.
    peers: Vec<String>,
    /// Their addresses for servers of other groups.
    pub doors: Vec<String>,
    /// Where they talk to Redis clients, if they are to.
    pub redis: Vec<SocketAddr>,
    running: Vec<Option<Child>>,
    ends: Vec<End>,
    /// Further arguments of each.
    pub arguments: Vec<String>,
    /// How often a server was started.
    pub starts: usize,
}

impl Servers {
    /// Places for `count` servers of `program`, which keep their data and what they say in `folder`. With `cables`, they reach each other
    /// through those, and so do servers of other groups.
    pub async fn new(
        name: &str,
        program: &Path,
        folder: &Path,
        count: usize,
        cables: Option<&Arc<Cables>>,
    ) -> anyhow::Result<Servers> {
        let addresses = (0..count).map(|_| free_address()).collect::<anyhow::Result<Vec<_>>>()?;
        let mut peers = Vec::new();
        for from in 0..=count {
            let mut seen = Vec::new();
            for (to, &address) in addresses.iter().enumerate() {
                seen.push(match cables {
                    Some(cables) if from != to => cables.lay(from, to, address).await?.to_string(),
                    _ => address.to_string(),
                });
            }
            peers.push(seen);
        }
        let doors = peers.pop().unwrap_or_default();
        let party = Party::new(CLUSTER, "client")?;
        let ends = addresses.iter().map(|address| party.end(&address.to_string())).collect();
        let running = addresses.iter().map(|_| None).collect();
        Ok(Servers {
            name: name.into(),
            program: program.into(),
            folder: folder.into(),
            addresses,
            peers: peers.into_iter().map(|seen| seen.join(",")).collect(),
            doors,
            redis: Vec::new(),
            running,
            ends,
            arguments: Vec::new(),
            starts: 0,
        })
    }

    /// How many places there are.
    pub fn count(&self) -> usize {
        self.addresses.len()
    }

    /// New connections to all servers, for one client.
    pub fn ends(&self) -> Vec<End> {
        let party = Party::new(CLUSTER, "client").expect("two names");
        self.addresses.iter().map(|address| party.end(&address.to_string())).collect()
    }

    /// The folder of a server's data.
    pub fn data(&self, server: usize) -> PathBuf {
        self.folder.join(format!("{}-{server}", self.name))
    }

    /// What a server says.
    pub fn log(&self, server: usize) -> PathBuf {
        self.folder.join(format!("{}-{server}.log", self.name))
    }

    /// The server's process.
    pub fn pid(&self, server: usize) -> Option<u32> {
        self.running[server].as_ref().map(Child::id)
    }

    /// Starts a server on the folder that it had before. `variables` are for its environment.
    pub fn start(&mut self, server: usize, variables: &[(&str, String)]) -> anyhow::Result<()> {
        self.start_with(server, &[], variables)
    }

    /// Like [`Servers::start`], with additional flags for this start only.
    pub fn start_with(
        &mut self,
        server: usize,
        flags: &[&str],
        variables: &[(&str, String)],
    ) -> anyhow::Result<()> {
        assert!(self.running[server].is_none(), "server {server} runs already");
        let log = fs::OpenOptions::new().append(true).create(true).open(self.log(server))?;
        let child = Command::new(&self.program)
            .args([
                "--cluster",
                CLUSTER,
                "--id",
                &server.to_string(),
                "--peers",
                &self.peers[server],
            ])
            .args(["--listen", &self.addresses[server].to_string(), "--data"])
            .arg(self.data(server))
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

    /// `kill -9`. Of one that has ended by itself, nobody knows why: that is an error.
    pub fn kill(&mut self, server: usize) -> anyhow::Result<()> {
        self.must_run(server)?;
        if let Some(mut child) = self.running[server].take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    /// Stops a server in the middle of whatever it does, or has it go on.
    pub fn signal(&self, server: usize, signal: Signal) -> anyhow::Result<()> {
        let pid = self.pid(server).context("it does not run")?;
        Ok(kill(Pid::from_raw(pid.cast_signed()), signal)?)
    }

    /// Waits until a server has ended by itself, as it must when its disk fails.
    pub async fn must_end(&mut self, server: usize) -> anyhow::Result<ExitStatus> {
        let since = Instant::now();
        let child = self.running[server].as_mut().context("it does not run")?;
        loop {
            if let Some(status) = child.try_wait()? {
                self.running[server] = None;
                ensure!(!status.success(), "{}-{server} calls a failed disk a success", self.name);
                return Ok(status);
            }
            ensure!(
                since.elapsed() < END_MAX,
                "{}-{server} goes on with a disk that has failed",
                self.name
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// A server that should be there is there.
    pub fn must_run(&mut self, server: usize) -> anyhow::Result<()> {
        if let Some(child) = &mut self.running[server]
            && let Some(status) = child.try_wait()?
        {
            bail!(
                "{}-{server} has ended by itself, with {status}: see {}",
                self.name,
                self.log(server).display()
            );
        }
        Ok(())
    }

    /// Waits until every server takes part, and has all that was committed before.
    pub async fn must_be_whole(&mut self) -> anyhow::Result<()> {
        let (since, mut committed) = (Instant::now(), None);
        loop {
            (0..self.count()).try_for_each(|server| self.must_run(server))?;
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
                since.elapsed() < WHOLE_MAX,
                "some of {} never take part again: {known:#?}",
                self.name
            );
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Who leads now, of those that answer.
    pub async fn leader(&self) -> Option<usize> {
        let known = ask(&self.ends).await;
        let leader = leader(known.iter().flatten())?.name.clone();
        known.iter().position(|server| server.as_ref().is_some_and(|server| server.name == leader))
    }
}

impl Drop for Servers {
    /// Nothing is left running, whatever happened. One that is dead already is no matter.
    fn drop(&mut self) {
        for child in self.running.iter_mut().flatten() {
            child.kill().and_then(|()| child.wait().map(drop)).ok();
        }
    }
}

/// A port that nobody has, below those which the system gives to callers: a server that is restarted must get it again.
pub fn free_address() -> anyhow::Result<SocketAddr> {
    let ports = std::iter::repeat_with(|| rand::random_range(10_000..32_000));
    let mut addresses = ports.take(1000).map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    addresses.find(|address| TcpListener::bind(address).is_ok()).context("no port is free")
}
