//! The client of the labs' real servers: asks them, changes what they have, and starts some on this machine.

mod candidates;
mod certs;
mod cluster;
mod data;
mod groups;
mod history;
mod reach;
mod recover;
mod status;
mod waiting;

use std::{path::PathBuf, process::ExitCode, time::Duration};

use clap::{ArgMatches, Args, FromArgMatches, Parser, Subcommand, parser::ValueSource};
use kvraft::real_server::{self, CLUSTER, Usage};
use labrpc::{
    End,
    tcp::{Party, Tls},
    while_heard,
};
use serde::Serialize;

/// Asks a cluster of Lab 3 (--servers) or Lab 4 (--controller), and changes what it has.
#[derive(Parser)]
#[command(version)]
struct Arguments {
    #[command(flatten)]
    whom: Whom,
    #[command(subcommand)]
    command: Command,
}

/// Whom to ask, and how to answer. All of it may stand before the command or after it.
#[derive(Args)]
struct Whom {
    #[command(flatten)]
    typed: Typed,
    /// A TOML file with the names of these flags as keys; a flag counts more
    #[arg(long, global = true, value_name = "FILE", value_parser = real_server::paths())]
    config: Option<PathBuf>,
    /// Addresses of the servers of Lab 3: HOST:PORT,HOST:PORT,…
    #[arg(long, global = true, value_name = "ADDRESSES", value_delimiter = ',', value_parser = real_server::address, env = "KV_SERVERS")]
    servers: Vec<String>,
    /// Addresses of the servers of Lab 4's controller: HOST:PORT,HOST:PORT,…
    #[arg(long, global = true, value_name = "ADDRESSES", value_delimiter = ',', value_parser = real_server::address, env = "KV_CONTROLLER")]
    controller: Vec<String>,
    /// The name of the cluster
    #[arg(long, global = true, value_name = "NAME", default_value = CLUSTER, env = "KV_CLUSTER")]
    cluster: String,
    /// A folder with ca.pem, cert.pem and key.pem, as the servers have one
    #[arg(long, global = true, value_name = "FOLDER", value_parser = real_server::paths(), env = "KV_TLS")]
    tls: Option<PathBuf>,
    /// How long to wait for an answer, in seconds
    #[arg(long, global = true, value_name = "SECS", default_value = "10")]
    timeout: u64,
    /// Answer by one JSON object per line
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Subcommand)]
enum Command {
    #[command(flatten)]
    Data(data::Command),
    #[command(flatten)]
    Groups(groups::Command),
    /// Who leads, and how far the others are behind
    Status {
        /// Ask again every second, and say what has changed
        #[arg(long)]
        watch: bool,
    },
    /// Make an authority, and a certificate of it for each host, in folders for --tls
    Certs(certs::Arguments),
    /// Start a whole cluster on this machine, in the foreground
    Cluster(cluster::Arguments),
}

fn main() -> ExitCode {
    real_server::main(run)
}

async fn run(Arguments { whom, command }: Arguments) -> anyhow::Result<()> {
    match command {
        Command::Data(command) => whom.in_time(data::run(&whom, command)).await,
        Command::Groups(command) => groups::run(&whom, command).await,
        Command::Status { watch } => status::run(&whom, watch).await,
        Command::Certs(arguments) => certs::run(&arguments),
        Command::Cluster(arguments) => cluster::run(arguments, whom.with_typed()).await,
    }
}

/// Which flags were typed, or are in the configuration file.
#[derive(Clone, Copy)]
struct Typed {
    cluster: bool,
    tls: bool,
}

impl FromArgMatches for Typed {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_typed = |flag| matches.value_source(flag) == Some(ValueSource::CommandLine);
        Ok(Typed { cluster: is_typed("cluster"), tls: is_typed("tls") })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for Typed {
    fn augment_args(command: clap::Command) -> clap::Command {
        command
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        command
    }
}

impl Whom {
    /// The same without what variables say: they tell whom to ask, and not what to start.
    fn with_typed(mut self) -> Whom {
        if !self.typed.cluster {
            self.cluster = CLUSTER.into();
        }
        self.tls = self.tls.filter(|_| self.typed.tls);
        self
    }

    fn party(&self) -> anyhow::Result<Party> {
        let party = Party::new(&self.cluster, "kvctl").map_err(|error| Usage(error.to_string()))?;
        Ok(match &self.tls {
            Some(folder) => {
                party.with_tls(Tls::load(folder).map_err(|error| Usage(error.to_string()))?)
            }
            None => party,
        })
    }

    /// Ends to the servers of Lab 4's controller.
    fn controller(&self) -> anyhow::Result<Vec<End>> {
        let party = self.party()?;
        anyhow::ensure!(
            !self.controller.is_empty(),
            Usage("whom to ask? say --controller HOST:PORT,…".into())
        );
        Ok(self.controller.iter().map(|address| party.end(address)).collect())
    }

    /// The servers that are asked first.
    fn asked(&self) -> &[String] {
        if self.controller.is_empty() { &self.servers } else { &self.controller }
    }

    /// How long to wait.
    fn patience(&self) -> Duration {
        Duration::from_secs(self.timeout)
    }

    /// Says why if the work does not come to an end: at once, if nobody who is asked will ever answer.
    async fn in_time<T>(&self, work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
        let party = self.party()?;
        let asked = self.asked();
        let done = tokio::select! {
            done = while_heard(self.patience(), work) => done,
            problem = reach::hopeless(&party, asked) => anyhow::bail!("nobody answers who could:{problem}"),
        };
        if let Some(done) = done {
            return done;
        }
        let causes = reach::worded(asked, &reach::visit(&party, asked).await);
        anyhow::bail!(
            "no answer within {} s: has anybody a majority, and room (kvctl status)? Is the leader among those who were asked? A change that was \
             asked for may still be made, or not{causes}",
            self.timeout
        )
    }

    /// Prints an answer: for people, or as JSON.
    fn print(&self, answer: &impl Serialize, words: impl FnOnce() -> String) -> anyhow::Result<()> {
        if self.json {
            println!("{}", serde_json::to_string(answer)?);
        } else {
            println!("{}", words());
        }
        Ok(())
    }
}
