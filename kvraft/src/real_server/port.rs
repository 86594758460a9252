//! Ports for people's tools; servers and clerks have another one.

use std::{
    future::Future,
    io::{self, ErrorKind},
    net::SocketAddr,
    sync::Arc,
};

use anyhow::Context;
use labrpc::tcp::{GREETING_MAX, Party, Wire, next_visitor};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tokio::{
    net::{TcpListener, TcpStream, lookup_host},
    sync::Semaphore,
};

use super::Usage;

/// So many clients at a time, if the system has so many files. More get an error.
const CLIENTS_MAX: usize = 10_000;

/// How many clients may talk at a time. Each takes a file; half of all that this process may have are for others, for
/// the storage above all: without one, it would have to give up.
fn clients_max() -> usize {
    let own = getrlimit(Resource::RLIMIT_NOFILE).and_then(|(_, most)| {
        setrlimit(Resource::RLIMIT_NOFILE, most, most)?;
        Ok(most)
    });
    own.map_or(CLIENTS_MAX, |most| CLIENTS_MAX.min(most as usize / 2))
}

/// Whether a client begins with a TLS handshake.
async fn speaks_tls(stream: &TcpStream) -> io::Result<bool> {
    let mut first = [0];
    tokio::time::timeout(GREETING_MAX, stream.peek(&mut first)).await??;
    Ok(first == [0x16])
}

/// A port that is this server's, and not yet served.
pub(super) struct Port {
    socket: TcpListener,
    party: Party,
    /// Whether it also talks to those without a certificate.
    is_plain: bool,
    /// So many clients talk at a time.
    clients_max: usize,
}

/// Whether only this machine can reach any of these addresses.
fn stay_here(addresses: &[SocketAddr]) -> bool {
    addresses.iter().all(|address| address.ip().is_loopback())
}

/// Refuses to talk to strangers. What only this machine can reach needs no certificates.
pub(super) async fn check(address: &str, party: &Party, insecure: bool) -> anyhow::Result<()> {
    let found: Vec<SocketAddr> =
        lookup_host(address).await.map_err(|error| Usage(format!("{address}: {error}")))?.collect();
    if party.is_secure() || insecure || stay_here(&found) {
        return Ok(());
    }
    Err(Usage(format!(
        "others can reach {address}: give it certificates by --tls FOLDER (`kvctl certs` makes them), or say --insecure"
    ))
    .into())
}

impl Port {
    pub(super) async fn open(address: &str, party: &Party, insecure: bool) -> anyhow::Result<Port> {
        check(address, party, insecure).await?;
        let socket = TcpListener::bind(address)
            .await
            .with_context(|| format!("cannot listen at {address}"))?;
        Ok(Port { socket, party: party.clone(), is_plain: false, clients_max: clients_max() })
    }

    /// The same, but clients on this machine need no certificate: for what is no secret here.
    ///
    /// # Errors
    /// If the system does not know its own port.
    pub(super) fn plain_here(self) -> io::Result<Port> {
        let is_plain = self.address()?.ip().is_loopback();
        Ok(Port { is_plain, ..self })
    }

    /// Where it listens: the number is known here if any was wanted.
    pub(super) fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Serves all clients, for ever. One too many gets `full` as its answer.
    pub(super) async fn serve<C, F>(self, what: &'static str, full: &'static str, converse: C)
    where
        C: Fn(Box<dyn Wire>) -> F + Clone + Send + Sync + 'static,
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        let (most, is_plain) = (self.clients_max, self.is_plain);
        let places = Arc::new(Semaphore::new(most));
        loop {
            let (stream, from) = next_visitor(&self.socket).await;
            let Ok(place) = places.clone().try_acquire_owned() else {
                tracing::warn!("{what}: {from} dropped: {most} others are there");
                // With certificates there would have to be a handshake first. If it does not fit into an empty
                // buffer, the client is gone.
                if !self.party.is_secure() {
                    stream.try_write(full.as_bytes()).ok();
                }
                continue;
            };
            let (party, converse) = (self.party.clone(), converse.clone());
            tokio::spawn(async move {
                let conversation = async {
                    let wire = if is_plain && !speaks_tls(&stream).await? {
                        Box::new(stream)
                    } else {
                        party.welcome(stream).await?
                    };
                    converse(wire).await
                };
                // Most clients hang up without a word.
                let is_end = |error: &io::Error| {
                    let ends = [
                        ErrorKind::BrokenPipe,
                        ErrorKind::ConnectionReset,
                        ErrorKind::UnexpectedEof,
                    ];
                    ends.contains(&error.kind())
                };
                if let Err(error) = conversation.await
                    && !is_end(&error)
                {
                    tracing::warn!("{what}: {from} dropped: {error}");
                }
                drop(place);
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;

    async fn port(address: &str) -> Port {
        let party = Party::new("lab", "me").expect("names");
        Port::open(address, &party, true).await.expect("any port")
    }

    /// Goal: nothing leaves this machine that anybody on the way could read.
    #[tokio::test]
    async fn only_this_machine_gets_figures_without_certificates() {
        assert!(port("127.0.0.1:0").await.plain_here().expect("it is bound").is_plain);
        assert!(!port("0.0.0.0:0").await.plain_here().expect("it is bound").is_plain);
        let [here, elsewhere] =
            ["127.0.0.1:1", "192.0.2.1:1"].map(|address| address.parse().expect("an address"));
        assert!(
            stay_here(&[here]) && !stay_here(&[here, elsewhere]),
            "a name may have several addresses"
        );
    }

    /// Goal: clients leave files for the storage. Method: room for one; it is free again when that one has gone.
    #[tokio::test]
    async fn one_client_too_many_gets_an_error() {
        let port = Port { clients_max: 1, ..port("127.0.0.1:0").await };
        let address = port.address().expect("it is bound");
        tokio::spawn(port.serve("test", "full", |mut wire| async move {
            wire.write_all(b"here").await?;
            wire.read_u8().await.map(drop)
        }));
        let come = async || {
            let (mut client, mut word) =
                (TcpStream::connect(address).await.expect("it listens"), [0; 4]);
            client.read_exact(&mut word).await.expect("it talks");
            (client, word)
        };
        let (first, word) = come().await;
        assert_eq!(&word, b"here");
        assert_eq!(&come().await.1, b"full");
        drop(first);
        while &come().await.1 != b"here" {}
    }

    /// Goal: a connection that is silent does not take the place of a client for ever.
    #[tokio::test(start_paused = true)]
    async fn the_first_word_is_not_waited_for_without_end() {
        let port = port("127.0.0.1:0").await;
        let _silent =
            TcpStream::connect(port.address().expect("it is bound")).await.expect("it listens");
        let (stream, _) = port.socket.accept().await.expect("it has come");
        let heard = tokio::time::timeout(2 * GREETING_MAX, speaks_tls(&stream)).await;
        let silence = heard.expect("there is a limit").expect_err("it says nothing");
        assert_eq!(silence.kind(), ErrorKind::TimedOut);
    }
}
