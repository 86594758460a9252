//! Injects the faults of the schedule, and repairs each one afterwards.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use linearizability::{Annotation, AnnotationKind};
use nix::sys::signal::Signal;
use server_process::CONTROLLER;

use torture::{
    folder::copy,
    proxies::{LinkState, Proxies},
    servers::ServerGroup,
};

use crate::{
    clients::HistoryRecorder,
    clock,
    schedule::{self, Fault, Step, Victim},
};

/// The longest delay of a slow network.
const SLOW_NETWORK_DELAY_MAX: Duration = Duration::from_millis(100);
/// How long a follower is cut off before the leader is killed, in [`Fault::Usurp`].
const FOLLOWER_LAG: Duration = Duration::from_millis(100);
/// The time after which a follower that hears nothing from its leader is certain to have started an
/// election.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(1500);
/// If the pause before a fault is at least this long, the fault is also delayed until the clients
/// have made progress. After a shorter pause, the fault is meant to hit servers that are still
/// recovering.
const LONG_QUIET_PERIOD: Duration = Duration::from_millis(500);

/// If a server has not used its broken disk after this time, the test tries to make it write.
const DELAY_BEFORE_FORCED_WRITE: Duration = Duration::from_secs(1);
/// How long the test then waits for that write. A correct server may take longer, for example while
/// it receives a large snapshot.
const FORCED_WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// A fault injector, which Jepsen calls a nemesis. It holds one group of servers, and the means to
/// inject faults into that group.
pub(crate) struct Nemesis {
    /// The servers.
    pub(crate) servers: ServerGroup,
    /// The proxies for the network links between the servers.
    pub(crate) proxies: Arc<Proxies>,
    /// The shared history. Its logical clock provides the timestamps of the faults.
    pub(crate) recorder: Arc<HistoryRecorder>,
    /// When the run started.
    pub(crate) since: Instant,
    /// The faults that have been injected so far.
    pub(crate) done: Vec<Annotation>,
    /// The path of libfaketime, if it is installed.
    pub(crate) faketime: Option<PathBuf>,
    /// The IDs of all processes that have been started.
    pub(crate) pids: Vec<u32>,
    /// The seed that determines the faults. Together with the number of server starts, it also
    /// determines which unsynced writes survive a kill.
    pub(crate) seed: u64,
}

impl Drop for Nemesis {
    fn drop(&mut self) {
        self.pids.iter().copied().for_each(clock::remove_libfaketime_files);
    }
}

impl Nemesis {
    /// Injects one fault after the other until `time` has passed.
    pub(crate) async fn run(mut self, time: Duration) -> anyhow::Result<Nemesis> {
        for step in schedule::random_steps(self.seed, self.servers.count()) {
            tokio::time::sleep(step.quiet).await;
            if step.quiet >= LONG_QUIET_PERIOD {
                self.recorder.wait_for_progress().await;
            }
            if self.since.elapsed() >= time {
                break;
            }
            self.recorder.print_event(self.since, &format!("{}: {step}", self.servers.name));
            self.run_step(step).await?;
        }
        self.servers.wait_until_recovered().await?;
        Ok(self)
    }

    /// Starts a server with a disk that loses unsynced writes, and a clock that can be changed.
    pub(crate) fn start(&mut self, server: usize) -> anyhow::Result<()> {
        self.start_with(server, &[])
    }

    /// Like `start`, with additional command-line flags for the server.
    fn start_with(&mut self, server: usize, flags: &[&str]) -> anyhow::Result<()> {
        // The next fault may use the directory before the server could have created it.
        fs::create_dir_all(self.servers.data_directory(server))?;
        let chance = self.seed.wrapping_add(self.servers.starts as u64);
        let mut variables = vec![("FORGETFUL_DISK", chance.to_string())];
        if let Some(library) = &self.faketime {
            self.set_clock(server, "+0")?;
            variables.extend(clock::libfaketime_environment(library, &self.clock_file(server)));
        }
        self.servers.start_with(server, flags, &variables)?;
        self.pids.extend(self.servers.pid(server));
        Ok(())
    }

    /// Starts all servers.
    pub(crate) fn start_all(&mut self) -> anyhow::Result<()> {
        (0..self.servers.count()).try_for_each(|server| self.start(server))
    }

    /// Returns the path of the file from which libfaketime reads the server's clock offset.
    fn clock_file(&self, server: usize) -> PathBuf {
        self.servers.data_directory(server).with_extension("clock")
    }

    /// Sets the offset of a server's wall clock, such as `+5h`.
    fn set_clock(&self, server: usize, ahead: &str) -> io::Result<()> {
        fs::write(self.clock_file(server), ahead)
    }

    /// Injects one fault, waits until it is over, and records it.
    pub(crate) async fn run_step(&mut self, step: Step) -> anyhow::Result<()> {
        let server = match step.victim {
            Victim::Server(server) => server,
            // If there is no leader, use server 0.
            Victim::Leader => self.servers.leader().await.unwrap_or(0),
        };
        let at = self.recorder.next_timestamp(self.since);
        self.inject_fault(step, server).await?;
        let until = Some(self.recorder.next_timestamp(self.since));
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
        self.ensure_running()
    }

    /// Fails if any server has exited unexpectedly.
    pub(crate) fn ensure_running(&mut self) -> anyhow::Result<()> {
        (0..self.servers.count()).try_for_each(|server| self.servers.ensure_running(server))
    }

    /// Injects the fault of `step`, with `server` as its target.
    async fn inject_fault(&mut self, step: Step, server: usize) -> anyhow::Result<()> {
        match step.fault {
            Fault::Kill => {
                self.servers.kill(server)?;
                tokio::time::sleep(step.lasts).await;
                self.start(server)?;
            }
            Fault::Restored if self.servers.name != CONTROLLER => {
                self.restore_group(server, step.lasts).await?;
            }
            Fault::KillAll | Fault::Restored => {
                (0..self.servers.count()).try_for_each(|server| self.servers.kill(server))?;
                tokio::time::sleep(step.lasts).await;
                self.start_all()?;
            }
            Fault::Pause => {
                self.servers.signal(server, Signal::SIGSTOP)?;
                tokio::time::sleep(step.lasts).await;
                self.servers.signal(server, Signal::SIGCONT)?;
            }
            Fault::Isolate => self.proxies.set_links_of_server(server, LinkState::Cut),
            Fault::Deafen => self.proxies.set_incoming_links(server, LinkState::Cut),
            Fault::Slow => self.proxies.set_all_links(LinkState::Slow(SLOW_NETWORK_DELAY_MAX)),
            Fault::ClockJumps => {
                self.set_clock(server, "+5h")?;
                tokio::time::sleep(step.lasts).await;
                self.set_clock(server, "+0")?;
            }
            Fault::DiskFull => self.fail_disk(server, "full").await?,
            Fault::SyncFails => self.fail_disk(server, "sync").await?,
            Fault::Usurp => {
                let leader = self.servers.leader().await.unwrap_or(server);
                let followers = self.kill_with_lagging_follower(leader).await?;
                self.start_beside_lagging_follower(leader, followers, step.lasts).await?;
            }
            Fault::CopiedBack | Fault::CopiedOver => self.copy_old_files_back(server, step).await?,
            Fault::Unmounted => self.boot_without_volume(server, step.lasts).await?,
            Fault::NewDisk => {
                self.servers.wait_until_recovered().await?;
                self.servers.kill(server)?;
                fs::remove_dir_all(self.servers.data_directory(server))?;
                tokio::time::sleep(step.lasts).await;
                self.start(server)?;
            }
            Fault::OldCopy => self.restore_old_copy(server, step.lasts).await?,
        }
        if matches!(step.fault, Fault::Isolate | Fault::Deafen | Fault::Slow) {
            tokio::time::sleep(step.lasts).await;
            self.proxies.set_all_links(LinkState::Open);
        }
        Ok(())
    }

    /// Makes a server's disk fail and waits for the server to exit. Then repairs the disk and
    /// restarts the server.
    async fn fail_disk(&mut self, server: usize, fault: &str) -> anyhow::Result<()> {
        self.servers.break_disk(server, fault)?;
        if !self.servers.wait_for_disk_error(server, DELAY_BEFORE_FORCED_WRITE).await {
            // An idle server writes nothing. Cutting it off usually leads to a new term, which it
            // must save.
            self.proxies.set_links_of_server(server, LinkState::Cut);
            tokio::time::sleep(ELECTION_TIMEOUT_MAX).await;
            self.proxies.set_all_links(LinkState::Open);
            if !self.servers.wait_for_disk_error(server, FORCED_WRITE_TIMEOUT).await {
                let name = &self.servers.name;
                let event = format!("{name}-{server} has not used its disk, and is killed instead");
                self.recorder.print_event(self.since, &event);
            }
        }
        self.servers.stop_and_repair_disk(server).await?;
        self.start(server)
    }

    /// Injects [`Fault::OldCopy`] by swapping the server's data directory with an older copy. The
    /// next such fault restores the directory that this one has swapped out.
    async fn restore_old_copy(&mut self, server: usize, lasts: Duration) -> anyhow::Result<()> {
        let data = self.servers.data_directory(server);
        let (old, new) = (data.with_extension("old"), data.with_extension("new"));
        if !old.exists() {
            self.servers.kill(server)?;
            copy(&data, &old)?;
            self.start(server)?;
            tokio::time::sleep(lasts).await;
        }
        // Before this server loses its recent data, the other servers must be running and have all
        // of theirs.
        self.servers.wait_until_recovered().await?;
        self.servers.kill(server)?;
        fs::rename(&data, &new)?;
        fs::rename(&old, &data)?;
        fs::rename(&new, &old)?;
        self.start_with(server, &["--restored"])?;
        self.servers.wait_until_recovered().await
    }

    /// Injects [`Fault::Restored`]. The restore lacks one directory, and must still lose nothing.
    async fn restore_group(&mut self, server: usize, lasts: Duration) -> anyhow::Result<()> {
        let (count, data) = (self.servers.count(), self.servers.data_directory(server));
        let [out, abandoned, present] =
            ["restored", "abandoned", "present"].map(|name| data.with_extension(name));
        self.servers.wait_until_recovered().await?;
        (0..count).try_for_each(|server| self.servers.kill(server))?;
        self.servers.restore(&out, (0..count).filter(|other| *other != server)).await?;
        fs::rename(&data, &abandoned)?;
        for id in 0..count {
            let data = self.servers.data_directory(id);
            // The copy for `Fault::OldCopy` belongs to the old group too.
            for old in [&data, &data.with_extension("old")].into_iter().filter(|it| it.exists()) {
                fs::remove_dir_all(old)?;
            }
            fs::rename(out.join(id.to_string()), data)?;
        }
        self.start_all()?;
        self.servers.wait_until_recovered().await?;
        tokio::time::sleep(lasts).await;
        self.servers.kill(server)?;
        fs::rename(&data, &present)?;
        fs::rename(&abandoned, &data)?;
        self.start(server)?;
        self.servers.wait_for_exit(server).await?;
        fs::remove_dir_all(&data)?;
        fs::rename(&present, &data)?;
        self.start(server)
    }

    /// Injects [`Fault::CopiedBack`] or [`Fault::CopiedOver`]. A server that trusted the old files
    /// would form a majority with the lagging follower, and lose acknowledged writes.
    async fn copy_old_files_back(&mut self, server: usize, step: Step) -> anyhow::Result<()> {
        let data = self.servers.data_directory(server);
        let backup = data.with_extension("backup");
        self.servers.kill(server)?;
        copy(&data, &backup)?;
        self.start(server)?;
        self.servers.wait_until_recovered().await?;
        let followers = self.kill_with_lagging_follower(server).await?;
        // A kill while the log is replaced leaves none with its final name, and so nothing to mix.
        if step.fault == Fault::CopiedOver && has_log(&data)? && has_log(&backup)? {
            copy(&backup, &data)?;
            self.start(server)?;
            self.servers.wait_for_exit(server).await?;
        }
        fs::remove_dir_all(&data)?;
        copy(&backup, &data)?;
        fs::remove_dir_all(&backup)?;
        self.start_beside_lagging_follower(server, followers, step.lasts).await?;
        self.servers.wait_until_recovered().await
    }

    /// Injects [`Fault::Unmounted`]. Only the lagging follower's disk knows that the directory on
    /// the volume has been replaced.
    async fn boot_without_volume(&mut self, server: usize, lasts: Duration) -> anyhow::Result<()> {
        let data = self.servers.data_directory(server);
        let volume = data.with_extension("volume");
        self.servers.wait_until_recovered().await?;
        self.servers.kill(server)?;
        fs::rename(&data, &volume)?;
        self.start(server)?;
        self.servers.wait_until_recovered().await?;
        let followers = self.kill_with_lagging_follower(server).await?;
        fs::remove_dir_all(&data)?;
        fs::rename(&volume, &data)?;
        self.servers.kill(followers.behind)?;
        self.start(followers.behind)?;
        self.start_beside_lagging_follower(server, followers, lasts).await?;
        self.servers.wait_until_recovered().await
    }

    /// Cuts off one follower so that it falls behind, and then kills `server`.
    async fn kill_with_lagging_follower(&mut self, server: usize) -> anyhow::Result<Followers> {
        let count = self.servers.count();
        let (mut behind, mut ahead) = ((server + 1) % count, (server + 2) % count);
        if self.servers.leader().await == Some(behind) {
            (behind, ahead) = (ahead, behind);
        }
        self.proxies.set_links_of_server(behind, LinkState::Cut);
        tokio::time::sleep(FOLLOWER_LAG).await;
        self.servers.kill(server)?;
        Ok(Followers { behind, ahead })
    }

    /// Starts `server`, which at first can reach only the follower that is behind.
    async fn start_beside_lagging_follower(
        &mut self,
        server: usize,
        followers: Followers,
        lasts: Duration,
    ) -> anyhow::Result<()> {
        self.proxies.set_all_links(LinkState::Open);
        self.proxies.set_links_of_server(followers.ahead, LinkState::Cut);
        self.start(server)?;
        tokio::time::sleep(lasts + Duration::from_secs(1)).await;
        self.proxies.set_all_links(LinkState::Open);
        Ok(())
    }
}

/// The two peers of a server that has been killed.
#[derive(Clone, Copy)]
struct Followers {
    /// The one that lacks the latest writes.
    behind: usize,
    ahead: usize,
}

/// Returns whether a data directory has a log under its final name.
fn has_log(directory: &Path) -> io::Result<bool> {
    let files = directory.read_dir()?.collect::<io::Result<Vec<_>>>()?;
    let mut names = files.iter().map(|file| file.file_name().to_string_lossy().into_owned());
    Ok(names.any(|name| name.starts_with("log-") && !name.ends_with(".new")))
}
