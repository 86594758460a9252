//! Clients that use the Redis protocol. Each stays with one server until its connection fails.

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
use torture::commands::{Request, is_refusal};

use crate::clients::{
    ACTIVE_KEY_COUNT, CALL_TIMEOUT, HistoryRecorder, KEY_LIFETIME, THINK_TIME_MAX,
};

/// How many numbers are reserved for each client to write as values. The clients' ranges do not
/// overlap, so all values are unique.
const VALUES_PER_CLIENT: u64 = 1_000_000;
/// After this many writes with an unknown outcome, switch to new keys. Each such write may take
/// effect at any later time or never, which makes the history expensive to check.
const UNCERTAIN_WRITES_MAX: usize = 4;

/// A Redis client.
pub(crate) struct RedisClient {
    /// The client's number.
    pub(crate) number: usize,
    /// The Redis addresses of all servers. The first is the one in use.
    pub(crate) servers: Vec<SocketAddr>,
    /// The shared history.
    pub(crate) recorder: Arc<HistoryRecorder>,
    /// When the run started.
    pub(crate) since: Instant,
    /// The current connection, if the last call was answered.
    pub(crate) stream: Option<TcpStream>,
}

impl RedisClient {
    /// Sends random requests until the run is over, and then reads this client's share of all keys.
    pub(crate) async fn run(mut self, seed: u64, programs: usize) {
        let mut rng = SmallRng::seed_from_u64(!seed ^ (self.number as u64) << 32);
        let mut number = self.number as u64 * VALUES_PER_CLIENT;
        let first = self.number % self.servers.len();
        self.servers.rotate_left(first);
        while !self.recorder.is_over.load(Ordering::Relaxed) {
            number += 1;
            let generation = self.since.elapsed().as_secs() / KEY_LIFETIME.as_secs();
            let unknown = self.recorder.unknown.load(Ordering::Relaxed) / UNCERTAIN_WRITES_MAX;
            let hash_tag =
                format!("{}-{generation}-{unknown}", rng.random_range(0..ACTIVE_KEY_COUNT));
            let is_patient = !rng.random_ratio(1, 8);
            self.call(Request::random(&mut rng, hash_tag, number), is_patient).await;
            sleep(THINK_TIME_MAX.mul_f64(rng.random())).await;
        }
        let hash_tags: BTreeSet<String> = self
            .recorder
            .lock_redis_operations()
            .iter()
            .map(|request| request.input.hash_tag.clone())
            .collect();
        // Each key must be read by one client. Other clients may still be adding keys, which shifts
        // the positions in the set, so assign keys to clients by their names.
        let is_ours = |hash_tag: &String| {
            hash_tag.bytes().map(usize::from).sum::<usize>() % programs == self.number
        };
        for hash_tag in hash_tags.into_iter().filter(is_ours).collect::<Vec<_>>() {
            while !self.call(Request::read_both_keys(hash_tag.clone()), true).await {}
        }
    }

    /// Makes one call and records it. Returns `false` if it was refused or its outcome is unknown.
    async fn call(&mut self, input: Request, is_patient: bool) -> bool {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => self.connect().await,
        };
        let (client, call) = (self.number, self.recorder.next_timestamp(self.since));
        let answer = send_request(&mut stream, &input);
        let answer =
            if is_patient { Ok(answer.await) } else { timeout(CALL_TIMEOUT, answer).await };
        // The connection is kept only if a reply has arrived. After a timeout it is dropped, so
        // that a late reply is not mistaken for the reply to the next request.
        if let Ok(Ok(answer)) = answer {
            self.stream = Some(stream);
            if !matches!(&answer, BytesFrame::Error(text) if text.starts_with("UNCERTAIN ")) {
                let ret = self.recorder.next_timestamp(self.since);
                let is_done = !is_refusal(&answer);
                if is_done {
                    self.recorder.increment_answer_count();
                }
                self.recorder.lock_redis_operations().push(Operation {
                    client,
                    input,
                    output: Some(answer),
                    call,
                    ret,
                });
                return is_done;
            }
        }
        // A read without a reply has no effect on the history.
        if !input.is_read() {
            self.recorder.unknown.fetch_add(1, Ordering::Relaxed);
            self.recorder
                .lock_redis_operations()
                .push(Operation::pending(client, input, None, call));
        }
        false
    }

    /// Connects to the next server that is up.
    async fn connect(&mut self) -> TcpStream {
        loop {
            self.servers.rotate_left(1);
            match TcpStream::connect(self.servers[0]).await {
                Ok(stream) => return stream,
                Err(_) => sleep(THINK_TIME_MAX).await,
            }
        }
    }
}

/// Sends a request and returns its reply. For a transaction, this is the reply to `EXEC`.
async fn send_request(stream: &mut TcpStream, request: &Request) -> io::Result<BytesFrame> {
    let (commands, count) = match &request.lines[..] {
        [line] => (format!("{line}\r\n"), 1),
        lines => (format!("MULTI\r\n{}\r\nEXEC\r\n", lines.join("\r\n")), lines.len() + 2),
    };
    stream.write_all(commands.as_bytes()).await?;
    let (mut input, mut answers) = (BytesMut::new(), Vec::new());
    loop {
        while let Some((answer, ..)) = decode_bytes_mut(&mut input).map_err(io::Error::other)? {
            answers.push(answer);
        }
        match answers.pop() {
            Some(last) if answers.len() + 1 == count => return Ok(last),
            last => answers.extend(last),
        }
        if stream.read_buf(&mut input).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
}
