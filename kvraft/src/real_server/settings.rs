//! The settings of a server.

use std::{env, path::PathBuf};

use clap::{
    Args, ValueEnum,
    builder::{PathBufValueParser, TypedValueParser},
};

/// The name of a cluster that was given none.
pub const CLUSTER: &str = "lab";

/// The largest state that fits into one message, with some room for what is under way: a follower may need all of it.
const STORE_BYTES_MAX: usize = labgob::ENCODED_BYTES_MAX - (64 << 20);

/// The shortest time-out after which a usual client repeats a command is the second of redis-rb. The answer has to
/// travel, too.
pub(super) const ANSWER_MS_MAX: u64 = 800;

/// The settings of the servers of all labs.
#[derive(Args, Clone, Debug)]
pub struct Settings {
    /// A TOML file with the names of these flags as keys; a flag counts more
    #[arg(long, value_name = "FILE", value_parser = paths())]
    config: Option<PathBuf>,
    /// Which of the peers this server is, from 0
    #[arg(long, value_name = "N")]
    pub(super) id: usize,
    /// Addresses of all servers of the group, itself among them, in the same order for all of them:
    /// HOST:PORT,HOST:PORT,…
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', required = true, value_parser = address)]
    pub(super) peers: Vec<String>,
    /// Where to keep its state; without it, the server remembers nothing when it ends
    #[arg(long, value_name = "FOLDER", value_parser = paths())]
    pub(super) data: Option<PathBuf>,
    /// The data directory was restored from a copy: wait for all other servers before voting. Pass
    /// this until the server has caught up, and leave it out at later starts
    #[arg(long)]
    pub(super) restored: bool,
    /// If most servers of the group have lost data, continue from the most complete surviving log.
    /// Acknowledged writes may be gone
    #[arg(long)]
    pub(super) accept_loss: bool,
    /// How much keys and values may have together, in bytes: then only what needs no room is done
    #[arg(long, value_name = "BYTES", default_value_t = STORE_BYTES_MAX, value_parser = store_bytes_max)]
    pub(super) store_bytes_max: usize,
    /// Where to listen, if that is not its address among the peers
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(super) listen: Option<String>,
    /// The name of the cluster: servers and clients of different clusters do not talk to each other
    #[arg(long, value_name = "NAME", default_value = CLUSTER)]
    pub(super) cluster: String,
    /// Where to listen for Redis clients
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(super) redis: Option<String>,
    /// Where Redis clients reach this server, if that is neither where it listens nor, for a server that listens
    /// everywhere, its host among the peers
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(super) advertise: Option<String>,
    /// What a server that does not lead does with Redis clients
    #[arg(long, value_name = "HOW", default_value = "forward")]
    pub(super) elsewhere: Elsewhere,
    /// How long a Redis client waits for its answer at most, in milliseconds, if its command changes something: less
    /// than the time-out after which it repeats a command
    #[arg(long, value_name = "MILLISECONDS", default_value_t = ANSWER_MS_MAX)]
    pub(super) answer_ms_max: u64,
    /// Where to answer Prometheus, at /metrics
    #[arg(long, value_name = "ADDRESS", value_parser = address)]
    pub(super) metrics: Option<String>,
    /// A folder with ca.pem, cert.pem and key.pem: from then on, nobody is talked to who has no certificate of that
    /// authority
    #[arg(long, value_name = "FOLDER", value_parser = paths())]
    pub(super) tls: Option<PathBuf>,
    /// Let everybody in who can reach this server from other machines
    #[arg(long)]
    pub(super) insecure: bool,
}

/// What becomes of a Redis client's command at a server that cannot carry it out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Elsewhere {
    /// It is passed on, and the answer brought back: any tool works with any server
    Forward,
    /// The client is redirected by -MOVED: saves a hop for clients that understand it
    Moved,
}

fn store_bytes_max(word: &str) -> Result<usize, String> {
    let bytes: usize = word.parse().map_err(|error| format!("{error}"))?;
    if bytes > STORE_BYTES_MAX { Err(format!("at most {STORE_BYTES_MAX}")) } else { Ok(bytes) }
}

/// An address as people write it in a list: blanks around it do not count.
///
/// # Errors
/// If it is not `HOST:PORT`.
pub fn address(word: &str) -> Result<String, String> {
    let word = word.trim();
    let (host, port) = word.rsplit_once(':').ok_or("it has no port: HOST:PORT")?;
    port.parse::<u16>().map_err(|_| format!("{port:?} is no port: HOST:PORT"))?;
    if host.is_empty() || host.contains(char::is_whitespace) {
        return Err(format!("{host:?} is no host: HOST:PORT"));
    }
    Ok(word.into())
}

/// Reads paths with `~` for the home folder: in files and after a `=`, no shell replaces it.
pub fn paths() -> impl TypedValueParser<Value = PathBuf> {
    PathBufValueParser::new().try_map(at_home)
}

pub(super) fn at_home(path: PathBuf) -> Result<PathBuf, &'static str> {
    match path.strip_prefix("~") {
        Ok(rest) => {
            Ok(env::home_dir().ok_or("there is no home folder: write the path in full")?.join(rest))
        }
        Err(_) => Ok(path),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_a_host_and_a_port() {
        for word in ["a:1", " b:2 ", "[::1]:7000", "kv-0.example:7100"] {
            assert_eq!(address(word), Ok(word.trim().to_owned()));
        }
        for word in ["", "nonsense", "a:", "a:b", ":1", "a:70000", "a b:1"] {
            assert!(address(word).is_err(), "{word:?}");
        }
    }

    #[test]
    fn only_a_tilde_alone_is_the_home_folder() {
        let home = env::home_dir().expect("tests have one");
        let said = |path: &str| at_home(path.into()).expect("there is one");
        assert_eq!((said("~/x"), said("~")), (home.join("x"), home.join("")));
        assert_eq!((said("~x"), said("a/~")), ("~x".into(), "a/~".into()));
    }

    /// Goal: a follower that has fallen behind can always be sent the whole store.
    #[test]
    fn a_store_fits_into_one_message() {
        assert_eq!(store_bytes_max(&STORE_BYTES_MAX.to_string()), Ok(STORE_BYTES_MAX));
        assert!(store_bytes_max(&(STORE_BYTES_MAX + 1).to_string()).is_err());
    }
}
