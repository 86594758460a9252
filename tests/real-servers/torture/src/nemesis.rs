//! Injects the faults, and ends them again.

use std::{
    fs,
    path::PathBuf,
    sync::Arc,
    time::{Duration, Instant},
};

use linearizability::{Annotation, AnnotationKind};
use nix::sys::signal::Signal;

use torture::{
    cables::{Cables, Way},
    folder::copy,
    servers::Servers,
};

use crate::{
    clients::Seen,
    clock,
    schedule::{self, Fault, Step, Who},
};

/// The longest delay of a slow network.
const SLOW_MAX: Duration = Duration::from_millis(100);
/// How far a follower falls behind before the leader is usurped.
const BEHIND: Duration = Duration::from_millis(100);
/// Those who hear nothing of a leader for so long have another one, or have tried.
const ELECTION_MAX: Duration = Duration::from_millis(1500);
/// After a quiet time of this length clients are to have gone on. A shorter one is meant to hit servers that have not recovered.
const SETTLED: Duration = Duration::from_millis(500);

/// Who has a disk that fails, and nothing to save, is given something to save after this.
const IDLE_MAX: Duration = Duration::from_secs(1);

/// One group of servers, and the means to hurt them.
pub(crate) struct Nemesis {
    /// The servers.
    pub(crate) servers: Servers,
    /// The ways between them.
    pub(crate) cables: Arc<Cables>,
    /// Where its clock is set.
    pub(crate) seen: Arc<Seen>,
    /// When the run began.
    pub(crate) since: Instant,
    /// What was done.
    pub(crate) done: Vec<Annotation>,
    /// What sets the servers' clocks, if this machine has it.
    pub(crate) clocks: Option<PathBuf>,
    /// Every process there was.
    pub(crate) pids: Vec<u32>,
    /// What forgetful disks have become durable by chance is decided by this, and by how often a server was started.
    pub(crate) seed: u64,
}

impl Drop for Nemesis {
    fn drop(&mut self) {
        self.pids.iter().copied().for_each(clock::clean_up);
    }
}

impl Nemesis {
    /// One step after the other, until the time is over.
    pub(crate) async fn torment(mut self, time: Duration) -> anyhow::Result<Nemesis> {
        for step in schedule::steps(self.seed, self.servers.count()) {
            tokio::time::sleep(step.quiet).await;
            if step.quiet >= SETTLED {
                self.seen.more_answers().await;
            }
            if self.since.elapsed() >= time {
                break;
            }
            self.seen.tell(self.since, &format!("{}: {step}", self.servers.name));
            self.play(step).await?;
        }
        self.servers.must_be_whole().await?;
        Ok(self)
    }

    /// Starts a server on a disk that forgets what was not synced, and with a clock that can be set.
    pub(crate) fn start(&mut self, server: usize) -> anyhow::Result<()> {
        self.start_with(server, &[])
    }

    fn start_with(&mut self, server: usize, flags: &[&str]) -> anyhow::Result<()> {
        let chance = self.seed.wrapping_add(self.servers.starts as u64);
        let mut variables = vec![("FORGETFUL_DISK", chance.to_string())];
        if let Some(library) = &self.clocks {
            self.set_clock(server, "+0")?;
            variables.extend(clock::variables(library, &self.clock_file(server)));
        }
        self.servers.start_with(server, flags, &variables)?;
        self.pids.extend(self.servers.pid(server));
        Ok(())
    }

    /// All of them.
    pub(crate) fn start_all(&mut self) -> anyhow::Result<()> {
        (0..self.servers.count()).try_for_each(|server| self.start(server))
    }

    fn clock_file(&self, server: usize) -> PathBuf {
        self.servers.data(server).with_extension("clock")
    }

    fn set_clock(&self, server: usize, ahead: &str) -> std::io::Result<()> {
        fs::write(self.clock_file(server), ahead)
    }

    /// One step of the schedule, from the harm to the end of it.
    pub(crate) async fn play(&mut self, step: Step) -> anyhow::Result<()> {
        let server = match step.who {
            Who::Server(server) => server,
            // While there is none, the first one will do.
            Who::Leader => self.servers.leader().await.unwrap_or(0),
        };
        let at = self.seen.stamp(self.since);
        self.hurt(step, server).await?;
        let until = Some(self.seen.stamp(self.since));
        let kind = match step.fault {
            Fault::Isolate | Fault::Deafen => AnnotationKind::Partition,
            Fault::Pause | Fault::Slow | Fault::ClockJumps => AnnotationKind::Note,
            _ => AnnotationKind::Crash,
        };
        self.done.push(Annotation {
            at,
            until,
            text: format!("{step} ({}-{server})", self.servers.name),
            kind,
        });
        self.must_run()
    }

    /// None has ended by itself.
    pub(crate) fn must_run(&mut self) -> anyhow::Result<()> {
        (0..self.servers.count()).try_for_each(|server| self.servers.must_run(server))
    }

    async fn hurt(&mut self, step: Step, server: usize) -> anyhow::Result<()> {
        match step.fault {
            Fault::Kill => {
                self.servers.kill(server)?;
                tokio::time::sleep(step.lasts).await;
                self.start(server)?;
            }
            Fault::KillAll => {
                (0..self.servers.count()).try_for_each(|server| self.servers.kill(server))?;
                tokio::time::sleep(step.lasts).await;
                self.start_all()?;
            }
            Fault::Pause => {
                self.servers.signal(server, Signal::SIGSTOP)?;
                tokio::time::sleep(step.lasts).await;
                self.servers.signal(server, Signal::SIGCONT)?;
            }
            Fault::Isolate => self.cables.set_around(server, Way::Cut),
            Fault::Deafen => self.cables.set_to(server, Way::Cut),
            Fault::Slow => self.cables.set_all(Way::Slow(SLOW_MAX)),
            Fault::ClockJumps => {
                self.set_clock(server, "+5h")?;
                tokio::time::sleep(step.lasts).await;
                self.set_clock(server, "+0")?;
            }
            Fault::DiskFull => self.fail_disk(server, "full").await?,
            Fault::SyncFails => self.fail_disk(server, "sync").await?,
            Fault::Usurp => self.usurp(server, step.lasts).await?,
            Fault::NewDisk => {
                self.servers.must_be_whole().await?;
                self.servers.kill(server)?;
                fs::remove_dir_all(self.servers.data(server))?;
                tokio::time::sleep(step.lasts).await;
                self.start(server)?;
            }
            Fault::OldCopy => self.put_back(server, step.lasts).await?,
        }
        if matches!(step.fault, Fault::Isolate | Fault::Deafen | Fault::Slow) {
            tokio::time::sleep(step.lasts).await;
            self.cables.set_all(Way::Open);
        }
        Ok(())
    }

    /// The server must end by itself. Then the disk works again, and it goes on.
    async fn fail_disk(&mut self, server: usize, fault: &str) -> anyhow::Result<()> {
        let file = self.servers.data(server).join("fault");
        fs::write(&file, fault)?;
        match tokio::time::timeout(IDLE_MAX, self.servers.must_end(server)).await {
            Ok(ended) => drop(ended?),
            Err(_) => {
                // A group without clients saves nothing. But one who was cut off has a new term to save, or hears of one from the others.
                self.cables.set_around(server, Way::Cut);
                tokio::time::sleep(ELECTION_MAX).await;
                self.cables.set_all(Way::Open);
                self.servers.must_end(server).await?;
            }
        }
        fs::remove_file(&file)?;
        self.start(server)
    }

    /// See [`Fault::OldCopy`]. What the server has now is the copy for the next time.
    async fn put_back(&mut self, server: usize, lasts: Duration) -> anyhow::Result<()> {
        let data = self.servers.data(server);
        let (old, new) = (data.with_extension("old"), data.with_extension("new"));
        if !old.exists() {
            self.servers.kill(server)?;
            copy(&data, &old)?;
            self.start(server)?;
            tokio::time::sleep(lasts).await;
        }
        // The others have to run, and to have all that they ever had.
        self.servers.must_be_whole().await?;
        self.servers.kill(server)?;
        fs::rename(&data, &new)?;
        fs::rename(&old, &data)?;
        fs::rename(&new, &old)?;
        self.start_with(server, &["--restored"])?;
        self.servers.must_be_whole().await
    }

    /// See [`Fault::Usurp`].
    async fn usurp(&mut self, mut leader: usize, lasts: Duration) -> anyhow::Result<()> {
        leader = self.servers.leader().await.unwrap_or(leader);
        let count = self.servers.count();
        let (behind, ahead) = ((leader + 1) % count, (leader + 2) % count);
        self.cables.set_around(behind, Way::Cut);
        tokio::time::sleep(BEHIND).await;
        self.servers.kill(leader)?;
        self.cables.set_all(Way::Open);
        self.cables.set_around(ahead, Way::Cut);
        self.start(leader)?;
        tokio::time::sleep(lasts + Duration::from_secs(1)).await;
        self.cables.set_all(Way::Open);
        Ok(())
    }
}
