//! Clients that come as programs do: by the protocol of Redis, to one server until that fails.

use std::{
    collections::BTreeSet,
    io,
    net::SocketAddr,
    sync::{Arc, atomic::Ordering},
    time::Instant,
};

use bytes::BytesMut;
use linearizability::Operation;
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use redis_protocol::resp2::{decode::decode_bytes_mut, types::BytesFrame};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    time::{sleep, timeout},
};
use torture::commands::{Request, is_refused};

use crate::clients::{KEY_LIFETIME, KEYS, PATIENCE, REST_MAX, Seen};

/// So many numbers are for each client's values.
const NUMBERS: u64 = 1_000_000;
/// After so many writes of which nobody knows what has become, other places are used: each may have happened at any time since, or not at all.
const UNKNOWN_MAX: usize = 4;

/// A client.
pub(crate) struct Program {
    /// Its number.
    pub(crate) number: usize,
    /// Where all servers talk to Redis clients; the first one is asked until it fails.
    pub(crate) servers: Vec<SocketAddr>,
    /// What all have seen.
    pub(crate) seen: Arc<Seen>,
    /// When the run began.
    pub(crate) since: Instant,
    /// What is left of the last call, if that was answered.
    pub(crate) wire: Option<TcpStream>,
}

impl Program {
    /// Asks for anything until all is over. Then looks at what is there: each of `programs` at its part.
    pub(crate) async fn run(mut self, seed: u64, programs: usize) {
        let mut rng = SmallRng::seed_from_u64(!seed ^ (self.number as u64) << 32);
        let mut number = self.number as u64 * NUMBERS;
        let first = self.number % self.servers.len();
        self.servers.rotate_left(first);
        while !self.seen.is_over.load(Ordering::Relaxed) {
            number += 1;
            let generation = self.since.elapsed().as_secs() / KEY_LIFETIME.as_secs();
            let unknown = self.seen.unknown.load(Ordering::Relaxed) / UNKNOWN_MAX;
            let place = format!("{}-{generation}-{unknown}", rng.random_range(0..KEYS));
            let is_patient = !rng.random_ratio(1, 8);
            self.call(Request::random(&mut rng, place, number), is_patient).await;
            sleep(REST_MAX.mul_f64(rng.random())).await;
        }
        let places: BTreeSet<String> =
            self.seen.requests().iter().map(|request| request.input.place.clone()).collect();
        // Others may add to them while they end: whose a place is must not depend on how many there are.
        let is_ours = |place: &String| {
            place.bytes().map(usize::from).sum::<usize>() % programs == self.number
        };
        for place in places.into_iter().filter(is_ours).collect::<Vec<_>>() {
            while !self.call(Request::look(place.clone()), true).await {}
        }
    }

    /// One call, noted whatever becomes of it. `false`: nobody knows what, or nothing was done.
    async fn call(&mut self, input: Request, is_patient: bool) -> bool {
        let mut wire = match self.wire.take() {
            Some(wire) => wire,
            None => self.connect().await,
        };
        let (client, call) = (self.number, self.seen.stamp(self.since));
        let answer = ask(&mut wire, &input);
        let answer = if is_patient { Ok(answer.await) } else { timeout(PATIENCE, answer).await };
        // An answer that comes too late must not be taken for the next one.
        if let Ok(Ok(answer)) = answer {
            self.wire = Some(wire);
            if !matches!(&answer, BytesFrame::Error(text) if text.starts_with("UNCERTAIN ")) {
                let ret = self.seen.stamp(self.since);
                let is_done = !is_refused(&answer);
                if is_done {
                    self.seen.is_answered();
                }
                self.seen.requests().push(Operation {
                    client,
                    input,
                    output: Some(answer),
                    call,
                    ret,
                });
                return is_done;
            }
        }
        // A read without an answer says nothing.
        if !input.is_read() {
            self.seen.unknown.fetch_add(1, Ordering::Relaxed);
            self.seen.requests().push(Operation::pending(client, input, None, call));
        }
        false
    }

    /// With the next server that is there.
    async fn connect(&mut self) -> TcpStream {
        loop {
            self.servers.rotate_left(1);
            match TcpStream::connect(self.servers[0]).await {
                Ok(wire) => return wire,
                Err(_) => sleep(REST_MAX).await,
            }
        }
    }
}

/// The answer to a request: of a transaction, that to its end.
async fn ask(wire: &mut TcpStream, request: &Request) -> io::Result<BytesFrame> {
    let (commands, count) = match &request.lines[..] {
        [line] => (format!("{line}\r\n"), 1),
        lines => (format!("MULTI\r\n{}\r\nEXEC\r\n", lines.join("\r\n")), lines.len() + 2),
    };
    wire.write_all(commands.as_bytes()).await?;
    let (mut input, mut answers) = (BytesMut::new(), Vec::new());
    loop {
        while let Some((answer, ..)) = decode_bytes_mut(&mut input).map_err(io::Error::other)? {
            answers.push(answer);
        }
        match answers.pop() {
            Some(last) if answers.len() + 1 == count => return Ok(last),
            last => answers.extend(last),
        }
        if wire.read_buf(&mut input).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}
