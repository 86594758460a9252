//! The called side: connections, and what becomes of their requests.

use std::{
    collections::VecDeque,
    io::{self, ErrorKind},
    mem,
    net::SocketAddr,
    sync::Arc,
};

use bytes::Bytes;
use futures::StreamExt;
use tarpc::{
    ServerError,
    context::Context,
    server::{BaseChannel, Channel, serve},
};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::{
    Party,
    connection::{MESSAGE, Packet},
    greeting,
};
use crate::{
    Server,
    frames::{Moved, Wire, accepted, transport},
};

/// A connection without a greeting is dropped when so many others have come: strangers would take the files that a
/// server needs.
const STRANGERS_MAX: usize = 128;

/// The next one to connect, and from where. What the system cannot take now it can take later.
pub async fn next_visitor(socket: &TcpListener) -> (TcpStream, SocketAddr) {
    accepted(|| socket.accept(), |error| tracing::warn!("cannot take a connection: {error}")).await
}

/// Where other processes come in, made by [`Party::listen`].
#[derive(Debug)]
pub struct Listener {
    us: Party,
    socket: TcpListener,
    address: SocketAddr,
}

impl Listener {
    pub(super) async fn bind(us: Party, address: &str) -> io::Result<Listener> {
        let socket = TcpListener::bind(address).await?;
        let address = socket.local_addr()?;
        Ok(Listener { us, socket, address })
    }

    /// Where it listens: the port is known here if any was wanted.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Serves requests for ever. Each connection, and each request, has a task of its own.
    pub async fn serve(self, server: impl Into<Arc<Server>>) {
        let server = server.into();
        let mut newest = Newest::default();
        loop {
            let (stream, from) = next_visitor(&self.socket).await;
            let (us, server, is_old) = (self.us.clone(), server.clone(), newest.add());
            tokio::spawn(async move {
                if let Err(error) = converse(stream, &us, server, is_old).await {
                    tracing::warn!("{from} dropped: {error}");
                }
            });
        }
    }
}

/// The newest connections, [`STRANGERS_MAX`] at most.
#[derive(Default)]
struct Newest(VecDeque<DropGuard>);

impl Newest {
    /// One more has come. Its token is cancelled when so many others have come after it.
    fn add(&mut self) -> CancellationToken {
        if self.0.len() == STRANGERS_MAX {
            self.0.pop_front();
        }
        let is_old = CancellationToken::new();
        self.0.push_back(is_old.clone().drop_guard());
        is_old
    }
}

/// One connection, from its greeting to its end.
async fn converse(
    stream: TcpStream,
    us: &Party,
    server: Arc<Server>,
    is_old: CancellationToken,
) -> io::Result<()> {
    let greeted = is_old.run_until_cancelled(async {
        let mut wire = us.welcome(stream).await?;
        let name = greeting::exchange(&mut wire, us).await?;
        io::Result::Ok((wire, name))
    });
    let (wire, name) = greeted
        .await
        .unwrap_or_else(|| Err(io::Error::other("it is silent, and many others came")))?;
    tracing::debug!("{name} has come");
    attend(wire, &name, &server).await
}

/// Has the requests that come on a connection carried out.
pub(super) async fn attend(
    wire: Box<dyn Wire>,
    name: &str,
    server: &Arc<Server>,
) -> io::Result<()> {
    let mut requests = BaseChannel::with_defaults(transport(
        wire,
        MESSAGE,
        MESSAGE,
        labgob::ENCODED_BYTES_MAX,
        Moved::default(),
    ))
    .requests();
    let mut pieces = Pieces::default();
    while let Some(request) = requests.next().await {
        let request = match request {
            // Most clients hang up without a word, which TLS takes for an error.
            Err(error) if hung_up(&error) => return Ok(()),
            request => {
                request.map_err(|error| io::Error::other(format!("{name}: {}", cause(&error))))?
            }
        };
        let (server, before) = (server.clone(), pieces.take(&request.get().message));
        tokio::spawn(
            request.execute(serve(move |context, packet| answer(server, context, packet, before))),
        );
    }
    Ok(())
}

/// What has come of a long request.
#[derive(Default)]
struct Pieces(Vec<u8>);

impl Pieces {
    /// Takes a packet, and returns what stands before the last piece of its request. `None` if something is missing.
    fn take(&mut self, packet: &Packet) -> Option<Vec<u8>> {
        if packet.offset == 0 {
            self.0.clear();
        }
        let has_room = self.0.len() + packet.bytes.len() <= labgob::ENCODED_BYTES_MAX;
        if packet.offset != self.0.len() as u64 || !has_room {
            return None;
        }
        if packet.is_last {
            return Some(mem::take(&mut self.0));
        }
        self.0.extend_from_slice(&packet.bytes);
        Some(Vec::new())
    }
}

/// Has a request carried out when its last piece has come. As on the simulated network, a handler that has begun runs
/// to its end, whether somebody waits for it or not.
async fn answer(
    server: Arc<Server>,
    context: Context,
    Packet { service, is_last, bytes, .. }: Packet,
    before: Option<Vec<u8>>,
) -> Result<Bytes, ServerError> {
    let refused = |problem: String| ServerError::new(ErrorKind::InvalidData, problem);
    let mut request = before.ok_or_else(|| refused("a piece of the request is missing".into()))?;
    if !is_last {
        return Ok(Bytes::new());
    }
    if request.is_empty() {
        request = bytes.into();
    } else {
        request.extend_from_slice(&bytes);
    }
    let handler = server.try_dispatch(&service, context, request).map_err(refused)?;
    let reply = tokio::spawn(handler).await.map_err(|error| refused(error.to_string()))?;
    Ok(reply.into())
}

fn hung_up(error: &(dyn std::error::Error + 'static)) -> bool {
    let shared = error.downcast_ref::<Arc<io::Error>>().map(|error| &**error);
    let problem = error.downcast_ref::<io::Error>().or(shared);
    problem.is_some_and(|error| error.kind() == ErrorKind::UnexpectedEof)
        || error.source().is_some_and(hung_up)
}

/// The last word of an error says what happened; those before, where it passed.
fn cause(error: &(dyn std::error::Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: many who come and say nothing keep no server out. Method: another one that comes then takes the place of
    /// the one that is silent for longest.
    #[test]
    fn the_oldest_stranger_makes_room() {
        let mut newest = Newest::default();
        let all: Vec<_> = (0..STRANGERS_MAX + 2).map(|_| newest.add()).collect();
        let dropped: Vec<bool> = all.iter().map(CancellationToken::is_cancelled).collect();
        assert_eq!(dropped[..3], [true, true, false]);
        assert!(!dropped[2..].contains(&true), "the newest have just come");
    }
}
