//! Runs labrpc's [`End`]s and [`Server`](labrpc::Server)s over TCP. Code that uses them works
//! unchanged.
//!
//! A [`Party`] is a named process in a cluster. It creates ends that call other processes, and
//! listens for their calls:
//!
//! ```
//! use labrpc::{Server, Service};
//! use labrpc_tcp::Party;
//! use tarpc::{context, server::Serve};
//!
//! #[tarpc::service]
//! trait Hello { async fn hello(name: String) -> String; }
//!
//! #[derive(Clone)]
//! struct Polite;
//! impl Hello for Polite {
//!     async fn hello(self, _: context::Context, name: String) -> String { format!("hello {name}") }
//! }
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let service = Service::new("Hello", |ctx, request| Polite.serve().serve(ctx, request));
//! let listener = Party::new("greeters", "server-1")?.listen("127.0.0.1:0").await?;
//! let address = listener.address().to_string();
//! tokio::spawn(listener.serve_until_dropped(Server::new().with(service)));
//!
//! let client = HelloClient::from(Party::new("greeters", "client")?.end(&address).client());
//! assert_eq!(client.hello(context::current(), "Leslie".into()).await?, "hello Leslie");
//! # Ok(())
//! # }
//! ```
//!
//! # What a caller can rely on
//!
//! The guarantees are those of the [simulated network](labrpc#what-a-caller-can-rely-on). A request
//! is delivered at most once, because it is never resent. A call fails after [`CALL_MAX`] without a
//! reply, unless a large message is still being transferred. The next call replaces a broken
//! connection, with exponential backoff up to [`BACK_OFF_MAX`].
//!
//! A reply that cannot be encoded or decoded counts as lost, so that a faulty peer cannot stop a
//! server. Only a [`strict`](labrpc::ClientEnd::strict) client panics.
//!
//! # Wire format
//!
//! Each side first sends a line that identifies it (`greeting.rs`). tarpc's messages follow, each
//! encoded with [`labgob`] and prefixed with its length ([`frames`]). A peer that
//! sends anything else is disconnected, and the reason is logged.

#![warn(clippy::disallowed_methods)]

mod batching;
mod connection;
mod ends;
pub mod frames;
mod greeting;
mod link;
mod listener;
mod timeout;
mod tls;

use std::{
    io::{self, ErrorKind},
    sync::Arc,
    time::Duration,
};

pub use ends::{end_with_own_connections, guarded_end, local_end, routed_end};
pub use frames::Wire;
pub use greeting::{BadName, PROTOCOL};
pub use listener::{Listener, next_connection, peek_first_byte};
pub use timeout::idle_timeout;
pub use tls::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, Tls};

use labrpc::End;
use socket2::{SockRef, TcpKeepalive};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::rustls;

use crate::{ends::Destination, link::ServerConnections};

/// A call fails after this long without a reply or any progress.
pub const CALL_MAX: Duration = Duration::from_secs(10);

/// The longest pause between two attempts to connect to an unreachable server.
pub const BACK_OFF_MAX: Duration = Duration::from_millis(500);

/// The timeout for each step of opening a connection: connecting, TLS, and the greeting. It
/// equals the longest time that the labs' clerks wait for a reply.
pub const GREETING_MAX: Duration = Duration::from_secs(4);

/// How long a connection may be idle before TCP sends a keepalive probe. Firewalls silently drop
/// connections that are idle for a few minutes, and the next call would wait for [`CALL_MAX`].
const KEEPALIVE_TIME: Duration = Duration::from_secs(30);

/// The identity of a process: its name, its cluster, and optionally its TLS certificate.
#[derive(Clone, Debug)]
pub struct Party {
    cluster: Arc<str>,
    name: Arc<str>,
    tls: Option<Tls>,
}

impl Party {
    /// Creates the identity of a process. Only processes with the same `cluster` talk to each
    /// other.
    ///
    /// # Errors
    /// Returns [`BadName`] if either name is empty, too long, or not printable ASCII without
    /// spaces.
    pub fn new(cluster: &str, name: &str) -> Result<Party, BadName> {
        Ok(Party {
            cluster: greeting::validate_name(cluster)?.into(),
            name: greeting::validate_name(name)?.into(),
            tls: None,
        })
    }

    /// Enables mutual TLS. Peers then need a certificate from the same certificate authority.
    #[must_use]
    pub fn with_tls(self, tls: Tls) -> Party {
        Party { tls: Some(tls), ..self }
    }

    /// Returns whether TLS is enabled.
    pub fn is_secure(&self) -> bool {
        self.tls.is_some()
    }

    /// Creates an end that calls the process at `address` (`host:port`). It connects on first use.
    pub fn end(&self, address: &str) -> End {
        Destination::Tcp(ServerConnections::new(self.clone(), address, None)).into_end()
    }

    /// Like [`Party::end`], but also checks that the process is called `name`. This keeps a mistake
    /// in a list of addresses from sending votes to the wrong server.
    pub fn end_to(&self, name: &str, address: &str) -> End {
        Destination::Tcp(ServerConnections::new(self.clone(), address, Some(name))).into_end()
    }

    /// Listens at `address` (`host:port`). Port 0 selects any free port.
    ///
    /// # Errors
    /// Fails if the port is in use, or the address is not local or cannot be resolved.
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn listen(&self, address: &str) -> io::Result<Listener> {
        Listener::bind(self.clone(), address).await
    }

    /// Prepares an incoming connection for any protocol, including the TLS handshake if TLS is
    /// enabled.
    ///
    /// # Errors
    /// Fails if the client's certificate is not trusted, or the handshake times out.
    ///
    /// # Cancel safety
    /// Dropping the future closes the connection.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<Box<dyn Wire>> {
        stream.set_nodelay(true)?;
        match &self.tls {
            Some(tls) => tls.accept(stream).await,
            None => Ok(Box::new(stream)),
        }
    }

    /// Connects to `address`, exchanges greetings, and returns the name of the process there. Use
    /// this to find out why calls get no reply.
    ///
    /// # Errors
    /// Returns the reason why the two processes cannot talk. Retrying does not help with
    /// `InvalidInput` (a malformed address) or `InvalidData` (a different protocol, version or
    /// cluster, or a problem with certificates).
    ///
    /// # Cancel safety
    /// The future changes nothing, so it can be dropped at any time.
    pub async fn greet(&self, address: &str) -> io::Result<String> {
        let greeted = async {
            let mut wire = self.open_connection(address).await?;
            greeting::exchange_greetings(&mut wire, self).await
        };
        greeted.await.map_err(|error| match error.get_ref() {
            Some(cause) if cause.is::<rustls::Error>() => {
                let message =
                    format!("the peer has no certificate, or one side does not trust the other's certificate: {error}");
                io::Error::new(ErrorKind::InvalidData, message)
            }
            _ => error,
        })
    }

    async fn open_connection(&self, address: &str) -> io::Result<Box<dyn Wire>> {
        let stream = connect_tcp(address).await?;
        match &self.tls {
            Some(tls) => tls.connect(address, stream).await,
            None => Ok(Box::new(stream)),
        }
    }
}

/// Connects with `TCP_NODELAY`, so that short messages are sent immediately, and with keepalive.
async fn connect_tcp(address: &str) -> io::Result<TcpStream> {
    let stream = timeout(GREETING_MAX, TcpStream::connect(address)).await??;
    stream.set_nodelay(true)?;
    SockRef::from(&stream).set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE_TIME))?;
    Ok(stream)
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use super::*;

    #[tokio::test]
    async fn idle_connections_are_kept_alive() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("any port");
        let address = listener.local_addr().expect("the socket is bound").to_string();
        let stream = connect_tcp(&address).await.expect("the server is listening");
        assert!(SockRef::from(&stream).keepalive().expect("the socket option can be read"));
    }

    /// Without `TCP_NODELAY`, a heartbeat can be delayed by 40 ms.
    #[tokio::test]
    async fn connections_disable_nagles_algorithm() {
        let party = Party::new("test", "us").expect("the names are valid");
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("any port");
        let address = listener.local_addr().expect("the socket is bound").to_string();
        assert!(
            connect_tcp(&address)
                .await
                .expect("the server is listening")
                .nodelay()
                .expect("the socket option can be read")
        );
        let (stream, _) = listener.accept().await.expect("the client has connected");
        let same = std::net::TcpStream::from(
            stream.as_fd().try_clone_to_owned().expect("a free file descriptor"),
        );
        let _wire = party.accept(stream).await.expect("no certificate is needed without TLS");
        assert!(same.nodelay().expect("the socket option can be read"));
    }
}
