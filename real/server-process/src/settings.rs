//! The settings of a server.

use std::{env, path::PathBuf};

use clap::{
    ArgGroup, Args, ValueEnum,
    builder::{PathBufValueParser, TypedValueParser},
};

/// The default name of a cluster.
pub const CLUSTER: &str = "lab";

/// The size of the largest store whose snapshot fits into one message, with a margin for writes in
/// flight. This limit exists because a follower may have to be sent the whole snapshot.
const STORE_BYTES_MAX: usize = labgob::ENCODED_BYTES_MAX - (64 << 20);

/// The default time limit for a write. It is below one second, because redis-rb retries after one
/// second, sooner than the other common clients, and the reply needs some time to arrive.
pub const DEFAULT_WRITE_TIMEOUT_MS: u64 = 800;

/// The settings that all server programs share.
#[derive(Args, Clone, Debug)]
#[command(group = ArgGroup::new("storage").required(true))]
pub struct Settings {
    /// A TOML file whose keys are the names of these flags; a flag overrides the file
    #[arg(long, value_name = "FILE", value_parser = paths())]
    config: Option<PathBuf>,
    /// This server's position in --peers, starting at 0
    #[arg(long, value_name = "N")]
    pub(crate) id: usize,
    /// The addresses of all servers of the group, including this one, in the same order on every
    /// server: HOST:PORT,HOST:PORT,…
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', required = true, value_parser = address)]
    pub(crate) peers: Vec<String>,
    /// The data directory, which is created if necessary
    #[arg(long, value_name = "FOLDER", value_parser = paths(), group = "storage")]
    pub(crate) data: Option<PathBuf>,
    /// Use no data directory, so that the server loses its state when it exits
    #[arg(long, group = "storage")]
    in_memory: bool,
    /// This server alone was rolled back other than by copying files, as by a snapshot of its
    /// volume: wait for all other servers before voting. Leave it out once the server has caught up
    #[arg(long)]
    pub(crate) restored: bool,
    /// The size limit for all keys and values, in bytes; writes beyond it are refused
    #[arg(long, value_name = "BYTES", default_value_t = STORE_BYTES_MAX, value_parser = parse_store_bytes_max)]
    pub(crate) store_bytes_max: usize,
    /// The address to listen on, if it differs from this server's address in --peers
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) listen: Option<String>,
    /// The name of the cluster; servers and clients of different clusters reject each other
    #[arg(long, value_name = "NAME", default_value = CLUSTER)]
    pub(crate) cluster: String,
    /// The address to listen on for Redis clients
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) redis: Option<String>,
    /// The address at which Redis clients reach this server. The default is --redis; if that
    /// listens on all interfaces, its host is taken from --peers
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) advertise: Option<String>,
    /// How a server that is not the leader handles Redis commands
    #[arg(long, value_name = "HOW", default_value = "forward")]
    pub(crate) elsewhere: FollowerMode,
    /// The time limit for a Redis write, in milliseconds; keep it below the timeout after which
    /// your clients retry
    #[arg(long, value_name = "MILLISECONDS", default_value_t = DEFAULT_WRITE_TIMEOUT_MS)]
    pub(crate) answer_ms_max: u64,
    /// The address at which to serve /metrics for Prometheus
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(crate) metrics: Option<String>,
    /// A folder with ca.pem, cert.pem and key.pem; all connections then need a certificate from
    /// that authority
    #[arg(long, value_name = "FOLDER", value_parser = paths())]
    pub(crate) tls: Option<PathBuf>,
    /// Accept connections from other machines without TLS
    #[arg(long)]
    pub(crate) insecure: bool,
}

/// How a server that is not the leader handles a Redis command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum FollowerMode {
    /// Forward the command to the leader; this works with every client
    Forward,
    /// Redirect the client with -MOVED; this saves a hop for cluster-aware clients
    Moved,
}

/// Parses the value of `--store-bytes-max`, and rejects a value above the maximum.
fn parse_store_bytes_max(text: &str) -> anyhow::Result<usize> {
    let bytes: usize = text.parse()?;
    anyhow::ensure!(bytes <= STORE_BYTES_MAX, "the maximum is {STORE_BYTES_MAX}");
    Ok(bytes)
}

/// Parses an address, ignoring the white space around it.
///
/// # Errors
/// Returns an error if the address does not have the form `HOST:PORT`.
pub fn address(text: &str) -> Result<String, String> {
    let text = text.trim();
    let (host, port) = text.rsplit_once(':').ok_or("the port is missing; expected HOST:PORT")?;
    port.parse::<u16>().map_err(|_| format!("{port:?} is not a port; expected HOST:PORT"))?;
    if host.is_empty() || host.contains(char::is_whitespace) {
        return Err(format!("{host:?} is not a host; expected HOST:PORT"));
    }
    Ok(text.into())
}

/// Returns a parser for paths that expands `~`. The shell does not expand it after `=`, or in a
/// configuration file.
pub fn paths() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(expand_tilde)
}

pub(crate) fn expand_tilde(path: PathBuf) -> Result<PathBuf, &'static str> {
    match path.strip_prefix("~") {
        Ok(rest) => {
            Ok(env::home_dir().ok_or("the home folder is unknown; write the full path")?.join(rest))
        }
        Err(_) => Ok(path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_a_host_and_a_port() {
        for text in ["a:1", " b:2 ", "[::1]:7000", "kv-0.example:7100"] {
            assert_eq!(address(text), Ok(text.trim().to_owned()));
        }
        for text in ["", "nonsense", "a:", "a:b", ":1", "a:70000", "a b:1"] {
            assert!(address(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_tilde_is_expanded_only_if_it_is_the_whole_first_component() {
        let home = env::home_dir().expect("the user has a home folder");
        let expand = |path: &str| expand_tilde(path.into()).expect("the user has a home folder");
        assert_eq!((expand("~/x"), expand("~")), (home.join("x"), home.join("")));
        assert_eq!((expand("~x"), expand("a/~")), ("~x".into(), "a/~".into()));
    }

    /// It must always be possible to send the whole store to a follower that has fallen behind.
    #[test]
    fn a_store_fits_into_one_message() {
        assert_eq!(parse_store_bytes_max(&STORE_BYTES_MAX.to_string()).ok(), Some(STORE_BYTES_MAX));
        assert!(parse_store_bytes_max(&(STORE_BYTES_MAX + 1).to_string()).is_err());
    }
}
