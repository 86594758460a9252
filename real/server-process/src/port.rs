//! The ports for Redis clients and Prometheus. Servers and clerks use a separate port for RPCs.

use std::{
    future::Future,
    io::{self, ErrorKind},
    net::SocketAddr,
    sync::Arc,
};

use anyhow::Context;
use labrpc_tcp::{Party, Wire, next_connection, peek_first_byte};
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tokio::{
    net::{TcpListener, lookup_host},
    sync::Semaphore,
};

use crate::Usage;

/// The maximum number of concurrent clients, if the limit on open files allows that many.
const CLIENTS_MAX: usize = 10_000;
/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;

/// Raises the limit on open files, and returns how many clients may connect. Clients get at most
/// half of the file descriptors, because the server must exit if its storage cannot open a file.
fn clients_max() -> usize {
    let own = getrlimit(Resource::RLIMIT_NOFILE).and_then(|(_, limit)| {
        setrlimit(Resource::RLIMIT_NOFILE, limit, limit)?;
        Ok(limit)
    });
    own.map_or(CLIENTS_MAX, |limit| CLIENTS_MAX.min(limit as usize / 2))
}

/// A port that is bound but not served yet.
pub(crate) struct BoundPort {
    socket: TcpListener,
    party: Party,
    /// Whether clients may connect without TLS even if the server has certificates.
    allows_plaintext: bool,
    /// The maximum number of concurrent clients.
    clients_max: usize,
}

/// Returns whether all of the addresses are loopback addresses.
fn are_loopback(addresses: &[SocketAddr]) -> bool {
    addresses.iter().all(|address| address.ip().is_loopback())
}

/// Rejects an address that other machines can reach, unless TLS or `--insecure` is enabled.
pub(crate) async fn reject_unprotected_public_address(
    address: &str,
    party: &Party,
    insecure: bool,
) -> anyhow::Result<()> {
    let found: Vec<SocketAddr> =
        lookup_host(address).await.map_err(|error| Usage(format!("{address}: {error}")))?.collect();
    if party.is_secure() || insecure || are_loopback(&found) {
        return Ok(());
    }
    Err(Usage(format!(
        "other machines can reach {address}; enable TLS with --tls FOLDER (`kvctl certs` \
             creates the certificates), or pass --insecure"
    ))
    .into())
}

impl BoundPort {
    /// Binds a port at `address`. Fails if the address is public and not protected by TLS, unless
    /// `insecure` is set.
    pub(crate) async fn open(
        address: &str,
        party: &Party,
        insecure: bool,
    ) -> anyhow::Result<BoundPort> {
        reject_unprotected_public_address(address, party, insecure).await?;
        let socket = TcpListener::bind(address)
            .await
            .with_context(|| format!("cannot listen at {address}"))?;
        Ok(BoundPort {
            socket,
            party: party.clone(),
            allows_plaintext: false,
            clients_max: clients_max(),
        })
    }

    /// Allows clients without TLS if this is a loopback port. Use it only for data that is not
    /// secret.
    ///
    /// # Errors
    /// Returns an error if the socket's address cannot be read.
    pub(crate) fn allow_plaintext_on_loopback(self) -> io::Result<BoundPort> {
        let allows_plaintext = self.address()?.ip().is_loopback();
        Ok(BoundPort { allows_plaintext, ..self })
    }

    /// Returns the bound address, which has the actual port even if port 0 was requested.
    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Serves clients forever, with one call of `handle` each. Clients beyond the limit are sent
    /// `too_many_clients` and disconnected.
    pub(crate) async fn serve<C, F>(
        self,
        protocol: &'static str,
        too_many_clients: &'static str,
        handle: C,
    ) where
        C: Fn(Box<dyn Wire>) -> F + Clone + Send + Sync + 'static,
        F: Future<Output = io::Result<()>> + Send + 'static,
    {
        let (limit, allows_plaintext) = (self.clients_max, self.allows_plaintext);
        let permits = Arc::new(Semaphore::new(limit));
        loop {
            let (stream, from) = next_connection(&self.socket).await;
            let Ok(permit) = permits.clone().try_acquire_owned() else {
                tracing::warn!(
                    "{protocol}: closed the connection from {from}, because {limit} clients are \
                     already connected"
                );
                // A client that uses TLS gets no reply, because that would need a handshake first.
                // The write can fail only if the client has already disconnected.
                if !self.party.is_secure() {
                    stream.try_write(too_many_clients.as_bytes()).ok();
                }
                continue;
            };
            let (party, handle) = (self.party.clone(), handle.clone());
            tokio::spawn(async move {
                let connection = async {
                    // A Redis client without TLS may stay silent for any time.
                    if allows_plaintext || party.is_secure() {
                        let Some(first) = peek_first_byte(&stream).await else { return Ok(()) };
                        if allows_plaintext && first != TLS_HANDSHAKE {
                            return handle(Box::new(stream)).await;
                        }
                    }
                    handle(party.accept(stream).await?).await
                };
                // Most clients simply disconnect, which is not worth a warning.
                let is_disconnect = |error: &io::Error| {
                    let ends = [
                        ErrorKind::BrokenPipe,
                        ErrorKind::ConnectionReset,
                        ErrorKind::UnexpectedEof,
                    ];
                    ends.contains(&error.kind())
                };
                if let Err(error) = connection.await
                    && !is_disconnect(&error)
                {
                    tracing::warn!("{protocol}: dropped {from}: {error}");
                }
                drop(permit);
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpStream,
    };

    use super::*;

    async fn open_test_port(address: &str) -> BoundPort {
        let party = Party::new("lab", "me").expect("the names are valid");
        BoundPort::open(address, &party, true).await.expect("a free port")
    }

    /// Metrics must not leave this machine unencrypted.
    #[tokio::test]
    async fn only_a_loopback_port_allows_clients_without_tls() {
        assert!(
            open_test_port("127.0.0.1:0")
                .await
                .allow_plaintext_on_loopback()
                .expect("the socket is bound")
                .allows_plaintext
        );
        assert!(
            !open_test_port("0.0.0.0:0")
                .await
                .allow_plaintext_on_loopback()
                .expect("the socket is bound")
                .allows_plaintext
        );
        let [here, elsewhere] =
            ["127.0.0.1:1", "192.0.2.1:1"].map(|address| address.parse().expect("an address"));
        assert!(
            are_loopback(&[here]) && !are_loopback(&[here, elsewhere]),
            "if a host name resolves to several addresses, all must be loopback addresses"
        );
    }

    /// With a limit of one client, a second client is rejected until the first has disconnected.
    #[tokio::test]
    async fn a_client_beyond_the_connection_limit_is_rejected() {
        let port = BoundPort { clients_max: 1, ..open_test_port("127.0.0.1:0").await };
        let address = port.address().expect("the socket is bound");
        tokio::spawn(port.serve("test", "full", |mut wire| async move {
            wire.write_all(b"here").await?;
            wire.read_u8().await.map(drop)
        }));
        let connect = async || {
            let (mut client, mut greeting) =
                (TcpStream::connect(address).await.expect("the server is listening"), [0; 4]);
            client.read_exact(&mut greeting).await.expect("the server sends a greeting");
            (client, greeting)
        };
        let (first, greeting) = connect().await;
        assert_eq!(&greeting, b"here");
        assert_eq!(&connect().await.1, b"full");
        drop(first);
        while &connect().await.1 != b"here" {}
    }
}
