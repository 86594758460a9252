//! `kvctl cluster`, which `make cluster` runs. It starts all servers on this machine, in the
//! foreground.

use std::{
    collections::BTreeMap,
    env, fs,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use anyhow::Context;
use clap::Args;
use console::Style;
use labrpc_tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, Party};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use raft_disk::Storage;
use server_process::{CLUSTER, founding::found_group};
use shardctrler::{Clerk, Gid};
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::Command,
    signal::unix::{SignalKind, signal},
    task::JoinSet,
};
use tokio_util::sync::CancellationToken;

use crate::{ConnectionArgs, restore};

const SERVERS_PER_GROUP: u16 = 3;
/// The default folder for the data. It is outside `target`, which `cargo clean` deletes.
const DEFAULT_FOLDER: &str = "cluster-data";
/// The default folder of earlier releases.
const FORMER_DEFAULT_FOLDER: &str = "target/cluster";
/// The file that marks a lab's folder as new, until its cluster has been founded.
const NEW_FOLDER_MARKER: &str = "not-founded";
/// How long a new cluster may wait for a server that has to be restarted by hand.
const FOUNDING_TIME_LIMIT: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Args)]
pub(crate) struct Arguments {
    /// The lab to run: 3 for a group of kvserver, 4 for a controller and two groups of shardserver
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(3..=4), default_value = "3")]
    lab: u8,
    /// The folder for the servers' data; a later run continues with the same data
    #[arg(long, value_name = "FOLDER", default_value = DEFAULT_FOLDER, value_parser = server_process::paths())]
    data: PathBuf,
    /// The local address on which the servers listen
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    host: String,
}

/// A group of servers that replicate the same state.
struct Group {
    program: &'static str,
    name: &'static str,
    /// The group's ID at the controller, if the group stores shards.
    gid: Option<Gid>,
    first_port: u16,
    first_redis_port: Option<u16>,
    /// The colour of the group's output, as an index into the terminal's palette of 256 colours.
    colour: u8,
}

const LAB_3_GROUPS: [Group; 1] = [Group {
    program: "kvserver",
    name: "kv",
    gid: None,
    first_port: 7100,
    first_redis_port: Some(6380),
    colour: 39,
}];
const LAB_4_GROUPS: [Group; 3] = [
    Group {
        program: "ctrlerd",
        name: "controller",
        gid: None,
        first_port: 7200,
        first_redis_port: None,
        colour: 245,
    },
    Group {
        program: "shardserver",
        name: "group-1",
        gid: Some(1),
        first_port: 7210,
        first_redis_port: Some(6390),
        colour: 39,
    },
    Group {
        program: "shardserver",
        name: "group-2",
        gid: Some(2),
        first_port: 7220,
        first_redis_port: Some(6393),
        colour: 208,
    },
];

impl Group {
    fn addresses(&self, host: &str) -> Vec<String> {
        (0..SERVERS_PER_GROUP).map(|id| format!("{host}:{}", self.first_port + id)).collect()
    }

    /// Returns the command that starts one of the group's servers.
    fn server_command(
        &self,
        id: u16,
        Arguments { lab, data, host }: &Arguments,
        connection: &ConnectionArgs,
    ) -> anyhow::Result<Command> {
        let folder = data.join(format!("lab-{lab}")).join(format!("{}-{id}", self.name));
        let mut command = Command::new(env::current_exe()?.with_file_name(self.program));
        command
            .args(["--id", &id.to_string(), "--peers", &self.addresses(host).join(",")])
            .arg("--data")
            .arg(folder)
            .args(["--cluster", &connection.cluster]);
        if let Some(certificates) = &connection.tls {
            command.arg("--tls").arg(certificates);
        }
        if let Some(port) = self.first_redis_port {
            command.args(["--redis", &format!("{host}:{}", port + id)]);
        }
        if let Some(gid) = self.gid {
            command.args([
                "--gid",
                &gid.to_string(),
                "--controller",
                &LAB_4_GROUPS[0].addresses(host).join(","),
            ]);
        }
        Ok(command)
    }
}

/// Runs the cluster until Ctrl-C. `connection` supplies the cluster's name and certificates.
pub(crate) async fn run(arguments: Arguments, connection: ConnectionArgs) -> anyhow::Result<()> {
    let party = connection.client_identity()?;
    if arguments.data == Path::new(DEFAULT_FOLDER) {
        move_data_out_of_target()?;
    }
    let groups: &[Group] = if arguments.lab == 3 { &LAB_3_GROUPS } else { &LAB_4_GROUPS };
    let folder = arguments.data.join(format!("lab-{}", arguments.lab));
    let marker = mark_if_new(&folder)?;
    for group in groups {
        restore::restore_in_place(&folder, group.name, SERVERS_PER_GROUP)?;
    }
    let mut terminate = signal(SignalKind::terminate())?;
    let shutdown = CancellationToken::new();
    let mut tasks = JoinSet::new();
    for group in groups {
        for id in 0..SERVERS_PER_GROUP {
            let name = Style::new()
                .color256(group.colour)
                .apply_to(format!("{}-{id}", group.name))
                .to_string();
            tasks.spawn(run_server(
                name,
                group.server_command(id, &arguments, &connection)?,
                shutdown.clone(),
            ));
        }
    }
    println!("{}", usage_instructions(&arguments, &connection, groups));
    let ended = async {
        let mut any_succeeded = false;
        while let Some(ended) = tasks.join_next().await {
            any_succeeded |= ended??;
        }
        anyhow::ensure!(any_succeeded, "all servers have failed; see their last messages above");
        anyhow::Ok(())
    };
    let joined = async {
        if marker.exists() {
            let addresses = groups[0].addresses(&arguments.host);
            let servers: Vec<_> = addresses.iter().map(|address| party.end(address)).collect();
            found_group(&servers, FOUNDING_TIME_LIMIT).await?;
            fs::remove_file(&marker)?;
        }
        if arguments.lab == 4 {
            join_groups_on_first_run(&party, &arguments.host).await?;
        }
        std::future::pending::<anyhow::Result<()>>().await
    };
    tokio::pin!(ended);
    tokio::select! {
        all = &mut ended => return all,
        failed = joined => return failed,
        _ = terminate.recv() => {}
        interrupted = tokio::signal::ctrl_c() => interrupted?,
    }
    shutdown.cancel();
    ended.await
}

/// Marks a lab's folder as new if it is missing or empty, and returns the path of the marker. The
/// marker lets the next run found the cluster if this one is interrupted.
fn mark_if_new(folder: &Path) -> anyhow::Result<PathBuf> {
    let marker = folder.join(NEW_FOLDER_MARKER);
    let mark = || {
        fs::create_dir_all(folder)?;
        if fs::read_dir(folder)?.next().is_none() { fs::write(&marker, "") } else { Ok(()) }
    };
    mark().with_context(|| format!("cannot use {}", folder.display()))?;
    Ok(marker)
}

/// Moves the data of each lab from the former default folder to the present one, unless that has
/// data of the same lab.
fn move_data_out_of_target() -> anyhow::Result<()> {
    for lab in ["lab-3", "lab-4"] {
        let [from, to] =
            [FORMER_DEFAULT_FOLDER, DEFAULT_FOLDER].map(|data| Path::new(data).join(lab));
        if !from.is_dir() || to.exists() {
            continue;
        }
        let (old, new) = (from.display(), to.display());
        let is_in_use =
            fs::read_dir(&from)?.flatten().any(|server| Storage::is_in_use(&server.path()));
        anyhow::ensure!(
            !is_in_use,
            "stop the servers that use {old}, so that it can move to {new}"
        );
        fs::create_dir_all(DEFAULT_FOLDER)
            .and_then(|()| fs::rename(&from, &to))
            .with_context(|| format!("cannot move {old} to {new}; move it with `mv`"))?;
        println!("Moved {old} to {new}, where `cargo clean` does not delete it.");
    }
    Ok(())
}

/// Runs a server and prints its log. Returns whether it exited successfully.
async fn run_server(
    name: String,
    mut command: Command,
    shutdown: CancellationToken,
) -> anyhow::Result<bool> {
    let server = command.stdin(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true).spawn();
    let mut server =
        server.with_context(|| format!("cannot start {:?}", command.as_std().get_program()))?;
    let pid = Pid::from_raw(server.id().context("the server has no process ID")?.cast_signed());
    let mut lines =
        BufReader::new(server.stderr.take().context("the server's standard error is not piped")?)
            .lines();
    let mut is_signalled = false;
    loop {
        tokio::select! {
            line = lines.next_line() => match line? {
                Some(line) => println!("{name:12} {line}"),
                None => break,
            },
            () = shutdown.cancelled(), if !is_signalled => {
                is_signalled = true;
                // The server may already have exited.
                kill(pid, Signal::SIGTERM).ok();
            }
        }
    }
    let status = server.wait().await?;
    // Ctrl-C reaches the servers too, and makes them exit successfully.
    if !status.success() {
        let command = command.as_std();
        let args = [command.get_program()].into_iter().chain(command.get_args());
        let args: Vec<_> = args.map(|arg| arg.to_string_lossy()).collect();
        println!(
            "{name:12} exited ({status}). To restart it, run this in another terminal:\n  {}",
            args.join(" ")
        );
    }
    Ok(status.success())
}

/// Adds the groups of Lab 4 to the controller, unless an earlier run has already configured it.
async fn join_groups_on_first_run(party: &Party, host: &str) -> anyhow::Result<()> {
    let ends: Vec<_> =
        LAB_4_GROUPS[0].addresses(host).iter().map(|address| party.end(address)).collect();
    let mut clerk = Clerk::new(&ends);
    if clerk.newest().await.num == 0 {
        let groups =
            LAB_4_GROUPS.iter().filter_map(|group| Some((group.gid?, group.addresses(host))));
        clerk.join(groups.collect::<BTreeMap<_, _>>()).await?;
    }
    Ok(())
}

/// Returns the text that shows the user how to try out the running cluster.
fn usage_instructions(
    arguments: &Arguments,
    connection: &ConnectionArgs,
    groups: &[Group],
) -> String {
    let host = &arguments.host;
    let kvctl = env::current_exe().unwrap_or_else(|_| "kvctl".into());
    let port = groups.iter().find_map(|group| group.first_redis_port).unwrap_or_default();
    let flag = if arguments.lab == 3 { "--servers" } else { "--controller" };
    let mut kvctl = format!("{} {flag} {}", kvctl.display(), groups[0].addresses(host).join(","));
    if connection.cluster != CLUSTER {
        kvctl += &format!(" --cluster {}", connection.cluster);
    }
    let mut redis = format!("redis-cli -h {host} -p {port}");
    if let Some(folder) = &connection.tls {
        kvctl += &format!(" --tls {}", folder.display());
        let file = |name| folder.join(name).display().to_string();
        let (authority, certificate, key) =
            (file(AUTHORITY_FILE), file(CERTIFICATE_FILE), file(KEY_FILE));
        redis += &format!(" --tls --cacert {authority} --cert {certificate} --key {key}");
    }
    format!(
        "Lab {} is running on this machine. Try these commands in another terminal:\n\n  \
         {redis} SET greeting hello\n  {kvctl} get greeting\n  {kvctl} status\n\n\
         To see a failover, kill a leader (`status` shows its pid). Ctrl-C stops the cluster, \
         and the next run continues with the data in {}.\n",
        arguments.lab,
        arguments.data.display()
    )
}
