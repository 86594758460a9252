//! `make cluster`: all servers on this machine, in the foreground, started as one would by hand.

use std::{collections::BTreeMap, env, path::PathBuf, process::Stdio};

use anyhow::Context;
use clap::Args;
use console::Style;
use kvraft::real_server::{self, CLUSTER};
use labrpc::tcp::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, Party};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use shardctrler::{Clerk, Gid};
use tokio::{
    io::{AsyncBufReadExt, BufReader},
    process::Command,
    signal::unix::{SignalKind, signal},
    task::JoinSet,
};
use tokio_util::sync::CancellationToken;

use crate::Whom;

const SERVERS: u16 = 3;

#[derive(Args)]
pub(crate) struct Arguments {
    /// 3: a group of kvserver; 4: a controller, and two groups of shardserver
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(3..=4), default_value = "3")]
    lab: u8,
    /// Where the servers keep their state. Started again, they go on with it
    #[arg(long, value_name = "FOLDER", default_value = "target/cluster", value_parser = real_server::paths())]
    data: PathBuf,
    /// The address of this machine that they use
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1")]
    host: String,
}

/// Servers that agree with each other.
struct Group {
    program: &'static str,
    name: &'static str,
    /// The number by which the controller knows it, if it keeps shards.
    gid: Option<Gid>,
    first_port: u16,
    first_redis_port: Option<u16>,
    /// One of the 256 that terminals have.
    colour: u8,
}

const LAB_3: [Group; 1] = [Group {
    program: "kvserver",
    name: "kv",
    gid: None,
    first_port: 7100,
    first_redis_port: Some(6380),
    colour: 39,
}];
const LAB_4: [Group; 3] = [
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
        (0..SERVERS).map(|id| format!("{host}:{}", self.first_port + id)).collect()
    }

    /// How to start one of its servers.
    fn command(
        &self,
        id: u16,
        Arguments { lab, data, host }: &Arguments,
        whom: &Whom,
    ) -> anyhow::Result<Command> {
        let folder = data.join(format!("lab-{lab}")).join(format!("{}-{id}", self.name));
        let mut command = Command::new(env::current_exe()?.with_file_name(self.program));
        command
            .args(["--id", &id.to_string(), "--peers", &self.addresses(host).join(",")])
            .arg("--data")
            .arg(folder)
            .args(["--cluster", &whom.cluster]);
        if let Some(certificates) = &whom.tls {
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
                &LAB_4[0].addresses(host).join(","),
            ]);
        }
        Ok(command)
    }
}

/// `whom` has the name of the cluster, and its certificates.
pub(crate) async fn run(arguments: Arguments, whom: Whom) -> anyhow::Result<()> {
    let party = whom.party()?;
    let groups: &[Group] = if arguments.lab == 3 { &LAB_3 } else { &LAB_4 };
    let mut terminate = signal(SignalKind::terminate())?;
    let end = CancellationToken::new();
    let mut tasks = JoinSet::new();
    for group in groups {
        for id in 0..SERVERS {
            let name = Style::new()
                .color256(group.colour)
                .apply_to(format!("{}-{id}", group.name))
                .to_string();
            tasks.spawn(follow(name, group.command(id, &arguments, &whom)?, end.clone()));
        }
    }
    println!("{}", what_next(&arguments, &whom, groups));
    let ended = async {
        let mut well = false;
        while let Some(ended) = tasks.join_next().await {
            well |= ended??;
        }
        anyhow::ensure!(well, "all servers have failed: their last lines say why");
        anyhow::Ok(())
    };
    let joined = async {
        if arguments.lab == 4 {
            join(&party, &arguments.host).await?;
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
    end.cancel();
    ended.await
}

/// Starts a server, and passes on what it says, until it ends. Returns whether it ended well.
async fn follow(
    name: String,
    mut command: Command,
    end: CancellationToken,
) -> anyhow::Result<bool> {
    let server = command.stdin(Stdio::null()).stderr(Stdio::piped()).kill_on_drop(true).spawn();
    let mut server = server
        .with_context(|| format!("{:?} cannot be started", command.as_std().get_program()))?;
    let pid = Pid::from_raw(server.id().context("it has just been started")?.cast_signed());
    let mut lines = BufReader::new(server.stderr.take().context("it is piped")?).lines();
    let mut is_signalled = false;
    loop {
        tokio::select! {
            line = lines.next_line() => match line? {
                Some(line) => println!("{name:12} {line}"),
                None => break,
            },
            () = end.cancelled(), if !is_signalled => {
                is_signalled = true;
                // It may have ended already.
                kill(pid, Signal::SIGTERM).ok();
            }
        }
    }
    let status = server.wait().await?;
    // One that was asked to end, by a Ctrl-C that all have heard, ends well.
    if !status.success() {
        let command = command.as_std();
        let words = [command.get_program()].into_iter().chain(command.get_args());
        let words: Vec<_> = words.map(|word| word.to_string_lossy()).collect();
        println!(
            "{name:12} has ended: {status}. To have it back, in another terminal:\n  {}",
            words.join(" ")
        );
    }
    Ok(status.success())
}

/// Gives the shards to the groups, if nobody has them yet.
async fn join(party: &Party, host: &str) -> anyhow::Result<()> {
    let ends: Vec<_> = LAB_4[0].addresses(host).iter().map(|address| party.end(address)).collect();
    let mut clerk = Clerk::new(&ends);
    if clerk.newest().await.num == 0 {
        let groups = LAB_4.iter().filter_map(|group| Some((group.gid?, group.addresses(host))));
        clerk.join(groups.collect::<BTreeMap<_, _>>()).await?;
    }
    Ok(())
}

fn what_next(arguments: &Arguments, whom: &Whom, groups: &[Group]) -> String {
    let host = &arguments.host;
    let kvctl = env::current_exe().unwrap_or_else(|_| "kvctl".into());
    let port = groups.iter().find_map(|group| group.first_redis_port).unwrap_or_default();
    let asked = if arguments.lab == 3 { "--servers" } else { "--controller" };
    let mut kvctl = format!("{} {asked} {}", kvctl.display(), groups[0].addresses(host).join(","));
    if whom.cluster != CLUSTER {
        kvctl += &format!(" --cluster {}", whom.cluster);
    }
    let mut redis = format!("redis-cli -h {host} -p {port}");
    if let Some(folder) = &whom.tls {
        kvctl += &format!(" --tls {}", folder.display());
        let file = |name| folder.join(name).display().to_string();
        let (authority, certificate, key) =
            (file(AUTHORITY_FILE), file(CERTIFICATE_FILE), file(KEY_FILE));
        redis += &format!(" --tls --cacert {authority} --cert {certificate} --key {key}");
    }
    format!(
        "Lab {}, on this machine. In another terminal:\n\n  {redis} SET greeting hello\n  {kvctl} get greeting\n  {kvctl} status\n\n\
         Kill a leader (status tells its pid), and go on. Ctrl-C ends the cluster; the next one goes on with its data in {}.\n",
        arguments.lab,
        arguments.data.display()
    )
}
