//! Where coordinator and workers meet: a Unix socket, or a port.

use std::{
    ffi::OsString,
    fmt, fs, io,
    os::unix::fs::FileTypeExt,
    path::{Path, PathBuf},
    str::FromStr,
};

use anyhow::{Context, Result, bail};
use labgob::Tag;
pub(crate) use labrpc::frames::Wire;
use labrpc::frames::{self, Transport};
use serde::{Serialize, de::DeserializeOwned};
use tokio::net::{TcpListener, TcpStream, UnixListener, UnixStream};

use crate::{greeting, workplace::Workplace};

/// The socket's name if none is given: in the working directory, so that each job has its own.
pub const SOCKET_DEFAULT: &str = "mr-socket";

/// Where the coordinator is to be found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// A Unix socket: on this machine only.
    Unix(PathBuf),
    /// Host and port. Every program that can connect can take tasks: for trusted networks.
    Tcp(String),
}

impl Address {
    /// Reads an address of the command line. Paths may have any bytes.
    ///
    /// # Errors
    /// What is wrong with it.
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
            Some(("tcp", place)) => Err(format!("`{place}` has no port; say tcp://127.0.0.1:7000")),
            Some(("unix", path)) => Ok(Self::Unix(path.into())),
            Some((scheme, _)) => Err(format!("`{scheme}` is unknown; say tcp://HOST:PORT or a path")),
            None if text.is_empty() => Err("an empty path".into()),
            None => match text.rsplit_once(':').filter(|(host, port)| is_host_and_port(host, port)) {
                None => Ok(Self::Unix(text.into())),
                Some(("", port)) => Err(format!("`{text}` has no host; use 127.0.0.1:{port}")),
                Some((_, port)) if port.parse::<u16>().is_err() => Err(format!("port {port} is above 65535")),
                Some(_) => Ok(Self::Tcp(text.into())),
            },
        }
    }
}

/// Returns whether `host:port` is a TCP address. A socket with such a name is written `./host:port`.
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

/// What messages to the coordinator begin with, and those to a worker. A change of one of them makes a new protocol:
/// see `greeting.rs`.
pub(crate) const REQUEST: Tag = Tag::new("tarpc::ClientMessage<mapreduce::rpc::CoordinatorRequest>");
pub(crate) const REPLY: Tag = Tag::new("tarpc::Response<mapreduce::rpc::CoordinatorResponse>");

/// More than any message has. Room for a message is reserved by the length that it announces.
const MESSAGE_BYTES_MAX: usize = 8 << 20;

/// Frames the messages on `wire`, which begin with these tags.
pub(crate) fn transport<In, Out>(wire: Box<dyn Wire>, tag_in: Tag, tag_out: Tag) -> Transport<In, Out>
where
    In: DeserializeOwned,
    Out: Serialize,
{
    frames::transport(wire, tag_in, tag_out, MESSAGE_BYTES_MAX, frames::Moved::default())
}

/// Connects to a coordinator, and makes sure that it is one.
///
/// # Errors
/// `InvalidData` if something else is there; any other error may pass, if somebody starts a coordinator.
pub(crate) async fn connect(address: &Address) -> io::Result<Box<dyn Wire>> {
    let mut wire: Box<dyn Wire> = match address {
        Address::Unix(path) => {
            if fs::metadata(path).is_ok_and(|found| !found.file_type().is_socket()) {
                return Err(io::Error::new(io::ErrorKind::InvalidData, "it exists and is not a socket"));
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

/// Where workers come in. A Unix socket's file is removed when this is dropped.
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
                check_free(path).await?;
                Socket::Unix(bind_over(path, place).with_context(|| format!("cannot listen on {address}"))?)
            }
            Address::Tcp(place) => Socket::Tcp(match TcpListener::bind(place).await {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                    bail!("{address} is in use: another coordinator, or another program, listens there")
                }
                listener => listener.with_context(|| format!("cannot listen on {address}"))?,
            }),
        };
        let address = match &socket {
            // Port 0 means any port, and somebody will want to know which.
            Socket::Tcp(listener) => Address::Tcp(listener.local_addr()?.to_string()),
            Socket::Unix(_) => address.clone(),
        };
        Ok(Self { socket, address })
    }

    pub(crate) fn address(&self) -> &Address {
        &self.address
    }

    /// The next one to connect. A system that has no more files now has some when somebody leaves.
    pub(crate) async fn next_worker(&self) -> Box<dyn Wire> {
        frames::accepted(|| self.accept(), |error| eprintln!("a worker could not connect: {error}")).await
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
            // If somebody was faster there is nothing left to do.
            fs::remove_file(path).ok();
        }
    }
}

/// Refuses a path that belongs to somebody; a socket that nobody answers is what a killed coordinator leaves.
async fn check_free(path: &Path) -> Result<()> {
    let Ok(metadata) = fs::symlink_metadata(path) else { return Ok(()) };
    if !metadata.file_type().is_socket() {
        bail!("{} exists and is not a socket", path.display());
    }
    if UnixStream::connect(path).await.is_ok() {
        bail!("{} is in use by another coordinator, or another program", path.display());
    }
    Ok(())
}

/// Listens on `path`, in place of what was there. By rename: workers who wait for us take a missing file for the end
/// of the job.
fn bind_over(path: &Path, place: &Workplace) -> io::Result<UnixListener> {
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

    /// Goal: workers and coordinators of releases with the same greeting work together. Method: what the first of
    /// them sent.
    #[test]
    fn messages_have_their_old_names() {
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

    /// Goal: a worker that waits for the next coordinator never finds the socket missing, which would mean the end of
    /// the job. Method: a socket that was left behind. The new one knows the name under which it was made: another
    /// one, so it got this one by rename.
    #[tokio::test]
    async fn a_socket_takes_the_place_of_a_dead_one_at_once() {
        let folder = tempfile::tempdir().unwrap();
        let place = Workplace::of(folder.path(), 1);
        fs::create_dir(place.own()).unwrap();
        let path = folder.path().join("socket");
        drop(UnixListener::bind(&path).unwrap());
        let listener = bind_over(&path, &place).unwrap();
        assert!(UnixStream::connect(&path).await.is_ok());
        let made = listener.local_addr().unwrap();
        assert_ne!(made.as_pathname(), Some(&*path), "the old one was removed first");
    }

    #[tokio::test]
    async fn a_link_to_nowhere_is_not_replaced_by_a_socket() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("socket");
        std::os::unix::fs::symlink("nowhere", &path).unwrap();
        let error = check_free(&path).await.unwrap_err().to_string();
        assert!(error.ends_with("exists and is not a socket"), "{error}");
    }
}
