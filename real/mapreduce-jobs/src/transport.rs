//! Connections between the coordinator and its workers, over a Unix socket or TCP.

use std::{
    ffi::OsString,
    fmt, fs, io,
    os::unix::fs::FileTypeExt,
    path::{Path, PathBuf},
    str::FromStr,
};

use anyhow::{Context, Result, bail};
use labgob::Tag;
pub(crate) use labrpc_tcp::frames::Wire;
use labrpc_tcp::frames::{self, Transport};
use serde::{Serialize, de::DeserializeOwned};
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};

use crate::{greeting, workplace::Workplace};

/// The default socket path. It is relative to the working directory, so that each job has its own
/// socket.
pub const SOCKET_DEFAULT: &str = "mr-socket";

/// The address of a coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// A Unix socket, which is reachable only from the same machine.
    Unix(PathBuf),
    /// A host and port. Any program that can connect can take tasks, so use this only on trusted
    /// networks.
    Tcp(String),
}

impl Address {
    /// Parses an address from the command line. Paths may contain any bytes.
    ///
    /// # Errors
    /// Returns an explanation if the address is invalid.
    pub fn parse(text: OsString) -> Result<Self, String> {
        match text.to_str() {
            Some(text) => text.parse(),
            None => Ok(Self::Unix(text.into())),
        }
    }
}

impl FromStr for Address {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once("://") {
            Some(("tcp", place)) if place.contains(':') => Ok(Self::Tcp(place.into())),
            Some(("tcp", place)) => {
                Err(format!("`{place}` has no port; use, for example, tcp://127.0.0.1:7000"))
            }
            Some(("unix", path)) => Ok(Self::Unix(path.into())),
            Some((scheme, _)) => {
                Err(format!("`{scheme}` is unknown; use tcp://HOST:PORT or a path"))
            }
            None if text.is_empty() => Err("the path is empty".into()),
            None => match text.rsplit_once(':').filter(|(host, port)| is_host_and_port(host, port))
            {
                None => Ok(Self::Unix(text.into())),
                Some(("", port)) => Err(format!("`{text}` has no host; use 127.0.0.1:{port}")),
                Some((_, port)) if port.parse::<u16>().is_err() => {
                    Err(format!("port {port} is above 65535"))
                }
                Some(_) => Ok(Self::Tcp(text.into())),
            },
        }
    }
}

/// Returns whether `host:port` is a TCP address. A socket with such a name is written
/// `./host:port`.
fn is_host_and_port(host: &str, port: &str) -> bool {
    !host.contains('/') && !port.is_empty() && port.bytes().all(|byte| byte.is_ascii_digit())
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unix(path) => path.display().fmt(f),
            Self::Tcp(place) => write!(f, "tcp://{place}"),
        }
    }
}

/// The tags of messages to the coordinator and to a worker. Changing either makes a new protocol
/// version; see `greeting.rs`.
pub(crate) const REQUEST: Tag =
    Tag::new("tarpc::ClientMessage<mapreduce::rpc::CoordinatorRequest>");
pub(crate) const REPLY: Tag = Tag::new("tarpc::Response<mapreduce::rpc::CoordinatorResponse>");

/// The maximum size of a message, far above that of any real message. A limit is needed because
/// memory is reserved according to the length that a message announces.
const MESSAGE_BYTES_MAX: usize = 8 << 20;

/// Frames the messages on `wire`, using these tags for incoming and outgoing messages.
pub(crate) fn transport<In, Out>(
    wire: Box<dyn Wire>,
    tag_in: Tag,
    tag_out: Tag,
) -> Transport<In, Out>
where
    In: DeserializeOwned,
    Out: Serialize,
{
    frames::transport(wire, tag_in, tag_out, MESSAGE_BYTES_MAX, frames::LastProgress::default())
}

/// Connects to `address` and checks that the peer is a coordinator.
///
/// # Errors
/// Fails with `InvalidData` if something else is at that address. Any other error may go away when
/// a coordinator starts.
pub(crate) async fn connect(address: &Address) -> io::Result<Box<dyn Wire>> {
    let mut wire: Box<dyn Wire> = match address {
        Address::Unix(path) => {
            if fs::metadata(path).is_ok_and(|found| !found.file_type().is_socket()) {
                return Err(io::Error::new(
                    io::ErrorKind::InvalidData,
                    "the path cannot be used, because it exists and is not a socket",
                ));
            }
            Box::new(UnixStream::connect(path).await?)
        }
        Address::Tcp(place) => {
            let stream = TcpStream::connect(place).await?;
            stream.set_nodelay(true)?;
            Box::new(stream)
        }
    };
    greeting::exchange(&mut wire).await?;
    Ok(wire)
}

/// Accepts connections from workers. Dropping it removes a Unix socket's file.
pub(crate) struct Listener {
    socket: Socket,
    address: Address,
}

enum Socket {
    Unix(UnixListener),
    Tcp(TcpListener),
}

impl Listener {
    pub(crate) async fn bind(address: &Address, place: &Workplace) -> Result<Self> {
        let socket = match address {
            Address::Unix(path) => {
                check_socket_path_is_free(path).await?;
                Socket::Unix(
                    bind_replacing_socket(path, place)
                        .with_context(|| format!("cannot listen on {address}"))?,
                )
            }
            Address::Tcp(place) => Socket::Tcp(match TcpListener::bind(place).await {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                    bail!(
                        "{address} is in use: another coordinator, or another program, listens there"
                    )
                }
                listener => listener.with_context(|| format!("cannot listen on {address}"))?,
            }),
        };
        let address = match &socket {
            // Port 0 means any free port, so look up which port was chosen.
            Socket::Tcp(listener) => Address::Tcp(listener.local_addr()?.to_string()),
            Socket::Unix(_) => address.clone(),
        };
        Ok(Self { socket, address })
    }

    pub(crate) fn address(&self) -> &Address {
        &self.address
    }

    /// Waits for the next connection. Errors are retried, because a shortage of file descriptors
    /// ends when a worker disconnects.
    pub(crate) async fn next_worker(&self) -> Box<dyn Wire> {
        frames::accept_with_retry(
            || self.accept(),
            |error| eprintln!("a worker could not connect: {error}"),
        )
        .await
    }

    async fn accept(&self) -> io::Result<Box<dyn Wire>> {
        Ok(match &self.socket {
            Socket::Unix(listener) => Box::new(listener.accept().await?.0),
            Socket::Tcp(listener) => {
                let stream = listener.accept().await?.0;
                stream.set_nodelay(true)?;
                Box::new(stream)
            }
        })
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        if let Address::Unix(path) = &self.address {
            // If the file has already been removed, there is nothing to do.
            fs::remove_file(path).ok();
        }
    }
}

/// Rejects a path that is in use. A socket without a listener is accepted, because a killed
/// coordinator leaves one behind.
async fn check_socket_path_is_free(path: &Path) -> Result<()> {
    let Ok(metadata) = fs::symlink_metadata(path) else { return Ok(()) };
    if !metadata.file_type().is_socket() {
        bail!("{} exists and is not a socket", path.display());
    }
    if UnixStream::connect(path).await.is_ok() {
        bail!("{} is in use by another coordinator, or another program", path.display());
    }
    Ok(())
}

/// Listens on `path`, replacing any existing socket. This uses a rename because waiting workers
/// take a missing socket to mean that the job has ended.
fn bind_replacing_socket(path: &Path, place: &Workplace) -> io::Result<UnixListener> {
    let temporary = place.on_the_way_to(path).join(format!("mr-socket-{}", std::process::id()));
    let listener = UnixListener::bind(&temporary)?;
    if let Err(error) = fs::rename(&temporary, path) {
        fs::remove_file(&temporary).ok();
        return Err(error);
    }
    Ok(listener)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Workers and coordinators from releases with the same greeting work together. The test
    /// compares the tags with those that the first such release sent.
    #[test]
    fn message_tags_are_unchanged() {
        let tags = [REQUEST, REPLY].map(|tag| u32::from_le_bytes(tag.bytes()));
        assert_eq!(tags, [0x3793_deba, 0x72ed_0fa6]);
    }

    #[test]
    fn addresses_are_read_and_written() {
        for text in ["tcp://127.0.0.1:7000", "mr-socket", "/var/tmp/x"] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), text);
        }
        assert_eq!("unix://a/b".parse(), Ok(Address::Unix("a/b".into())));
        assert!("tcp://localhost".parse::<Address>().unwrap_err().contains("no port"));
        assert!("http://x:1".parse::<Address>().unwrap_err().contains("unknown"));
        assert!("".parse::<Address>().is_err());
        for text in ["127.0.0.1:7000", "localhost:0", "[::1]:7000"] {
            assert_eq!(text.parse(), Ok(Address::Tcp(text.into())));
        }
        for text in ["./job:1", "job:one", "job:", "7000"] {
            assert_eq!(text.parse(), Ok(Address::Unix(text.into())));
        }
        assert!(":7000".parse::<Address>().unwrap_err().contains("no host"));
        assert!("localhost:70000".parse::<Address>().unwrap_err().contains("above 65535"));
    }

    /// A worker that waits for a restarted coordinator never finds the socket missing, which would
    /// mean that the job has ended. The test replaces a stale socket. The new socket remembers the
    /// path to which it was bound; if that path differs, the socket was renamed into place.
    #[tokio::test]
    async fn a_stale_socket_is_replaced_atomically() {
        let folder = tempfile::tempdir().unwrap();
        let place = Workplace::of(folder.path(), 1);
        fs::create_dir(place.own()).unwrap();
        let path = folder.path().join("socket");
        drop(UnixListener::bind(&path).unwrap());
        let listener = bind_replacing_socket(&path, &place).unwrap();
        assert!(UnixStream::connect(&path).await.is_ok());
        let made = listener.local_addr().unwrap();
        assert_ne!(
            made.as_pathname(),
            Some(&*path),
            "the new socket was bound in place instead of being renamed over the old socket"
        );
    }

    #[tokio::test]
    async fn a_link_to_nowhere_is_not_replaced_by_a_socket() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("socket");
        std::os::unix::fs::symlink("nowhere", &path).unwrap();
        let error = check_socket_path_is_free(&path).await.unwrap_err().to_string();
        assert!(error.ends_with("exists and is not a socket"), "{error}");
    }
}
