//! `kvctl`, the command-line client of the real servers. It can also start a local cluster.

mod addresses;
mod certs;
mod cluster;
mod data;
mod groups;
mod history;
mod init;
mod preflight;
mod probe;
mod recover;
mod restore;
mod rollback;
mod status;
mod waiting;

use std::{io::ErrorKind, path::PathBuf, process::ExitCode, time::Duration};

use clap::{ArgMatches, Args, FromArgMatches, Parser, Subcommand, parser::ValueSource};
use kv_cluster::group::Router;
use labrpc::End;
use labrpc_tcp::{Party, Tls, idle_timeout};
use serde::Serialize;
use server_process::{CLUSTER, Usage, one_group::OneGroup};

/// Queries and manages a cluster of Lab 3 (--servers) or Lab 4 (--controller).
#[derive(Parser)]
#[command(version)]
struct Arguments {
    #[command(flatten)]
    connection: ConnectionArgs,
    #[command(subcommand)]
    command: Command,
}

/// The options for reaching the cluster and printing results. They may precede or follow the
/// command.
#[derive(Args)]
struct ConnectionArgs {
    #[command(flatten)]
    explicit: ExplicitOptions,
    /// A TOML file whose keys are the names of these flags; a flag overrides the file
    #[arg(long, global = true, value_name = "FILE", value_parser = server_process::paths())]
    config: Option<PathBuf>,
    /// The addresses of the servers of Lab 3: HOST:PORT,HOST:PORT,…
    #[arg(long, global = true, value_name = "ADDRESSES", value_delimiter = ',', value_parser = server_process::address, env = "KV_SERVERS")]
    servers: Vec<String>,
    /// The addresses of the controller's servers in Lab 4: HOST:PORT,HOST:PORT,…
    #[arg(long, global = true, value_name = "ADDRESSES", value_delimiter = ',', value_parser = server_process::address, env = "KV_CONTROLLER")]
    controller: Vec<String>,
    /// The name of the cluster
    #[arg(long, global = true, value_name = "NAME", default_value = CLUSTER, env = "KV_CLUSTER")]
    cluster: String,
    /// A folder with ca.pem, cert.pem and key.pem, like the one that the servers use
    #[arg(long, global = true, value_name = "FOLDER", value_parser = server_process::paths(), env = "KV_TLS")]
    tls: Option<PathBuf>,
    /// How long to wait for an answer, in seconds
    #[arg(long, global = true, value_name = "SECS", default_value = "10")]
    timeout: u64,
    /// Print the result as one line of JSON
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Subcommand)]
enum Command {
    /// Found a new group (--servers) or controller (--controller), which serves nothing until then;
    /// waits up to --timeout for all its servers, and changes nothing if one of them has data
    Init,
    #[command(flatten)]
    Data(data::Command),
    #[command(flatten)]
    Groups(groups::Command),
    /// Show each server's role, and how far it lags behind the leader
    Status {
        /// Check every second, and print the status when it changes
        #[arg(long)]
        watch: bool,
    },
    /// Write the directories of a new group from those of a stopped one, or from a backup; the
    /// inputs are not changed
    Restore(restore::Arguments),
    /// Create a certificate authority, and for each host a folder of certificates to pass to --tls
    Certs(certs::Arguments),
    /// Start a whole cluster on this machine, in the foreground
    Cluster(cluster::Arguments),
}

fn main() -> ExitCode {
    server_process::main(run)
}

async fn run(Arguments { connection, command }: Arguments) -> anyhow::Result<()> {
    match command {
        Command::Init => init::run(&connection).await,
        Command::Data(command) => connection.with_timeout(data::run(&connection, command)).await,
        Command::Groups(command) => groups::run(&connection, command).await,
        Command::Status { watch } => status::run(&connection, watch).await,
        Command::Restore(arguments) => restore::run(&connection, &arguments),
        Command::Certs(arguments) => certs::run(&arguments),
        Command::Cluster(arguments) => {
            cluster::run(arguments, connection.without_environment()).await
        }
    }
}

/// Which options were given on the command line or in the configuration file, and not by an
/// environment variable.
#[derive(Clone, Copy)]
struct ExplicitOptions {
    cluster: bool,
    tls: bool,
}

impl FromArgMatches for ExplicitOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let is_explicit = |flag| matches.value_source(flag) == Some(ValueSource::CommandLine);
        Ok(ExplicitOptions { cluster: is_explicit("cluster"), tls: is_explicit("tls") })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for ExplicitOptions {
    fn augment_args(command: clap::Command) -> clap::Command {
        command
    }

    fn augment_args_for_update(command: clap::Command) -> clap::Command {
        command
    }
}

impl ConnectionArgs {
    /// Discards the values from environment variables. Those variables select an existing cluster,
    /// and must not affect a cluster that `kvctl cluster` starts.
    fn without_environment(mut self) -> ConnectionArgs {
        if !self.explicit.cluster {
            self.cluster = CLUSTER.into();
        }
        self.tls = self.tls.filter(|_| self.explicit.tls);
        self
    }

    /// Returns the identity with which `kvctl` connects: the cluster's name, and any certificates.
    fn client_identity(&self) -> anyhow::Result<Party> {
        let party = Party::new(&self.cluster, "kvctl").map_err(|error| Usage(error.to_string()))?;
        Ok(match self.certificates()? {
            Some(tls) => party.with_tls(tls),
            None => party,
        })
    }

    /// Loads the certificates, if any. Refuses a certificate that no server can accept.
    fn certificates(&self) -> Result<Option<Tls>, Usage> {
        let Some(folder) = &self.tls else { return Ok(None) };
        let tls = Tls::load(folder).map_err(|error| Usage(error.to_string()))?;
        match tls.check_as_client() {
            Err(error) if error.kind() == ErrorKind::InvalidData => Err(Usage(error.to_string())),
            _ => Ok(Some(tls)),
        }
    }

    /// Returns the endpoints of the controller's servers.
    fn controller_endpoints(&self) -> anyhow::Result<Vec<End>> {
        let party = self.client_identity()?;
        anyhow::ensure!(
            !self.controller.is_empty(),
            Usage("no controller given; pass --controller HOST:PORT,…".into())
        );
        Ok(OneGroup::new(&party, &self.controller).ends())
    }

    /// Returns a router that reaches only the groups of the given controller.
    fn router(&self) -> anyhow::Result<Router> {
        Ok(Router::new(self.client_identity()?, &self.controller_endpoints()?))
    }

    /// Returns the addresses that `kvctl` contacts first.
    fn first_contact_addresses(&self) -> &[String] {
        if self.controller.is_empty() { &self.servers } else { &self.controller }
    }

    /// Like `first_contact_addresses`, but fails if there are none.
    fn required_addresses(&self) -> Result<&[String], Usage> {
        Some(self.first_contact_addresses()).filter(|addresses| !addresses.is_empty()).ok_or_else(
            || Usage("no servers given; pass --servers or --controller HOST:PORT,…".into()),
        )
    }

    /// Returns how long to wait for an answer.
    fn time_limit(&self) -> Duration {
        Duration::from_secs(self.timeout)
    }

    /// Runs `work`, and explains the failure if it times out. Fails immediately if no address
    /// belongs to a server of this cluster.
    async fn with_timeout<T>(
        &self,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        let party = self.client_identity()?;
        let addresses = self.first_contact_addresses();
        let done = tokio::select! {
            done = idle_timeout(self.time_limit(), work) => done,
            problem = probe::wait_for_permanent_failure(&party, addresses) => anyhow::bail!("none of the addresses can be used:{problem}"),
        };
        if let Some(done) = done {
            return done;
        }
        let (problem, found) =
            tokio::join!(init::describe_group_problem(self), probe::probe_all(&party, addresses));
        let causes = probe::describe(addresses, &found);
        if let Some(problem) = problem? {
            anyhow::bail!("no answer within {} s, and {problem}{causes}", self.timeout);
        }
        anyhow::bail!(
            "no answer within {} s. Run `kvctl status` to check that a majority is up and \
                 the store is not full, and make sure that the leader's address is in the \
                 list. A requested change may or may not still take effect{causes}",
            self.timeout
        )
    }

    /// Prints a result as JSON, or as the text that `describe` returns.
    fn print_result(
        &self,
        answer: &impl Serialize,
        describe: impl FnOnce() -> String,
    ) -> anyhow::Result<()> {
        if self.json {
            println!("{}", serde_json::to_string(answer)?);
        } else {
            println!("{}", describe());
        }
        Ok(())
    }
}
