//! The same ends and servers over TCP: code that uses [`End`] and [`Server`] cannot tell the difference.
//!
//! A [`Party`] is a process with a name in a cluster. It makes ends that reach other processes, and listens for them
//! itself:
//!
//! ```
//! use labrpc::{Server, Service, tcp::Party};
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
//! tokio::spawn(listener.serve(Server::new().with(service)));
//!
//! let client = HelloClient::from(Party::new("greeters", "client")?.end(&address).client());
//! assert_eq!(client.hello(context::current(), "Leslie".into()).await?, "hello Leslie");
//! # Ok(())
//! # }
//! ```
//!
//! # What a caller may rely on
//!
//! The network's promises, see the [crate](crate#what-a-caller-may-rely-on): each request is delivered at most once,
//! because it is written to one connection and never again; and a call ends, here after [`CALL_MAX`] at the latest, a
//! large one a little later. The next call replaces a connection that has broken, with pauses that grow to
//! [`BACK_OFF_MAX`].
//!
//! # What is on the wire
//!
//! Both sides begin with a line that says who they are (`greeting.rs`). Then come tarpc's messages, each encoded by
//! [`labgob`], behind its length
//! (`frames.rs`). A program that sends anything else is dropped, with a line in the log.

mod connection;
mod greeting;
mod link;
mod listener;
mod tls;

use std::{
    io::{self, ErrorKind},
    sync::Arc,
    time::Duration,
};

pub use crate::frames::Wire;
pub use greeting::{BadName, PROTOCOL};
pub use listener::{Listener, next_visitor};
pub use tls::{AUTHORITY_FILE, CERTIFICATE_FILE, KEY_FILE, Tls};

use labgob::Tag;
use serde::de::DeserializeOwned;
use tarpc::{client::RpcError, context::Context};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::rustls;

use self::link::Link;
use crate::{End, Server, end, no_answer};

/// A call without an answer ends after this long.
pub const CALL_MAX: Duration = Duration::from_secs(10);

/// The longest pause between two attempts to reach a server that is not there.
pub const BACK_OFF_MAX: Duration = Duration::from_millis(500);

/// A process that has not connected, or not greeted, within this time never will.
pub const GREETING_MAX: Duration = Duration::from_secs(3);

/// What calls of real servers go through.
#[derive(Clone)]
pub(crate) enum Transport {
    Tcp(Arc<Link>),
    /// A server of this process.
    Local(Arc<Server>),
}

impl Transport {
    pub(crate) async fn call(
        &self,
        service: &str,
        context: Context,
        request: Vec<u8>,
    ) -> Option<Vec<u8>> {
        match self {
            Transport::Tcp(link) => link.call(service, request).await,
            Transport::Local(server) => {
                let handler = server.dispatch(service, context, request, None);
                Some(handler.unwrap_or_else(|problem| panic!("labrpc: {problem}")).await)
            }
        }
    }

    pub(crate) fn server_name(&self) -> Option<String> {
        match self {
            Transport::Tcp(link) => Some(link.server_name().to_string()),
            Transport::Local(_) => None,
        }
    }
}

impl From<Transport> for End {
    fn from(transport: Transport) -> End {
        End(end::Transport::Real(transport))
    }
}

impl End {
    /// An end to a server of this process: its handler runs in the caller's task, and begins when the call is polled
    /// for the first time.
    pub fn local(server: Arc<Server>) -> End {
        Transport::Local(server).into()
    }
}

/// A process in a cluster: its name, and which cluster it belongs to. Clones are the same.
#[derive(Clone, Debug)]
pub struct Party {
    cluster: Arc<str>,
    name: Arc<str>,
    tls: Option<Tls>,
}

impl Party {
    /// A process called `name`. Only processes that name the same `cluster` talk to each other.
    ///
    /// # Errors
    /// [`BadName`] if one of the two cannot be part of a greeting.
    pub fn new(cluster: &str, name: &str) -> Result<Party, BadName> {
        Ok(Party {
            cluster: greeting::checked(cluster)?.into(),
            name: greeting::checked(name)?.into(),
            tls: None,
        })
    }

    /// The same, but it talks to those only who have a certificate of the same authority.
    #[must_use]
    pub fn with_tls(self, tls: Tls) -> Party {
        Party { tls: Some(tls), ..self }
    }

    /// Whether others need a certificate.
    pub fn is_secure(&self) -> bool {
        self.tls.is_some()
    }

    /// An end that reaches the process that listens at `address`, as `host:port`. Connects when it is first used.
    pub fn end(&self, address: &str) -> End {
        Transport::Tcp(Link::new(self.clone(), address, None)).into()
    }

    /// The same, but only if it is called `name`: two servers that were given each other's address must not vote for
    /// each other.
    pub fn end_to(&self, name: &str, address: &str) -> End {
        Transport::Tcp(Link::new(self.clone(), address, Some(name))).into()
    }

    /// Listens at `address`, as `host:port`; port 0 stands for any that is free.
    ///
    /// # Errors
    /// What the system says: the port is taken, the address is not this machine's, or does not resolve.
    pub async fn listen(&self, address: &str) -> io::Result<Listener> {
        Listener::bind(self.clone(), address).await
    }

    /// Lets somebody in who has connected and speaks a protocol of his own: the certificate is looked at, if there has
    /// to be one.
    ///
    /// # Errors
    /// If it is none of ours, or does not come.
    pub async fn welcome(&self, stream: TcpStream) -> io::Result<Box<dyn Wire>> {
        stream.set_nodelay(true)?;
        match &self.tls {
            Some(tls) => tls.accept(stream).await,
            None => Ok(Box::new(stream)),
        }
    }

    /// The name of the process that listens at `address`. It is greeted, and left alone: this is for finding out why a
    /// call has no answer.
    ///
    /// # Errors
    /// Why the two cannot talk. What is `InvalidInput` or `InvalidData` (no address; another protocol, version or
    /// cluster; certificates) stays so, however often one tries.
    pub async fn greet(&self, address: &str) -> io::Result<String> {
        let greeted = async {
            let mut wire = self.visit(address).await?;
            greeting::exchange(&mut wire, self).await
        };
        greeted.await.map_err(|error| match error.get_ref() {
            Some(cause) if cause.is::<rustls::Error>() => {
                let words =
                    format!("it has no certificate, or one of the two is not trusted: {error}");
                io::Error::new(ErrorKind::InvalidData, words)
            }
            _ => error,
        })
    }

    async fn visit(&self, address: &str) -> io::Result<Box<dyn Wire>> {
        let stream = reach(address).await?;
        match &self.tls {
            Some(tls) => tls.connect(address, stream).await,
            None => Ok(Box::new(stream)),
        }
    }
}

/// A connection on which short messages leave at once, and not with the next ones.
async fn reach(address: &str) -> io::Result<TcpStream> {
    let stream = timeout(GREETING_MAX, TcpStream::connect(address)).await??;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// A reply, if there was one that can be read. One that cannot comes from another program, and is no answer.
pub(crate) fn decoded<Resp: DeserializeOwned>(reply: Option<Vec<u8>>) -> Result<Resp, RpcError> {
    let mut reply = reply.ok_or_else(no_answer)?;
    Tag::of::<Resp>().replace(&mut reply);
    labgob::decode(&reply).map_err(|error| {
        tracing::warn!("a reply cannot be read: {error}");
        no_answer()
    })
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use super::*;

    /// Goal: no heartbeat waits 40 ms for company.
    #[tokio::test]
    async fn short_messages_leave_at_once() {
        let party = Party::new("test", "us").expect("names");
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("any port");
        let address = listener.local_addr().expect("it is bound").to_string();
        assert!(reach(&address).await.expect("it listens").nodelay().expect("an option"));
        let (stream, _) = listener.accept().await.expect("it has come");
        let same =
            std::net::TcpStream::from(stream.as_fd().try_clone_to_owned().expect("a file more"));
        let _wire = party.welcome(stream).await.expect("it needs no certificate");
        assert!(same.nodelay().expect("an option"));
    }
}
