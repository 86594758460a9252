//! RPCs between processes on one machine, over a Unix socket. `call` corresponds to the course's
//! function of that name, and `serve` is the server side. The timeline of a test shows every call.

use std::{
    fs,
    io::{self, Read, Write},
    net::Shutdown,
    os::unix::net::{UnixListener, UnixStream},
    thread,
};

use serde::{Serialize, de::DeserializeOwned};

use crate::apps::timeline::Call;

/// Starts serving calls in the background, each on its own thread, until this process exits.
/// Returns as soon as the socket accepts calls.
///
/// # Errors
/// Returns an error if the socket cannot be created.
pub fn serve<Q, A>(socket: &str, answer: impl Fn(Q) -> A + Clone + Send + 'static) -> io::Result<()>
where
    Q: DeserializeOwned,
    A: Serialize,
{
    // A process that was killed may have left its socket behind.
    if let Err(error) = fs::remove_file(socket)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }
    let listener = UnixListener::bind(socket)?;
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let answer = answer.clone();
            // Ignore errors, because a caller that has disconnected needs no reply.
            thread::spawn(move || handle(&stream, answer).ok());
        }
    });
    Ok(())
}

/// Answers one call, which begins with its number in the timeline.
fn handle<Q, A>(mut stream: &UnixStream, answer: impl Fn(Q) -> A) -> io::Result<()>
where
    Q: DeserializeOwned,
    A: Serialize,
{
    let mut number = [0; 8];
    stream.read_exact(&mut number)?;
    let (call, question) = (Call(u64::from_le_bytes(number)), receive(stream)?);
    call.report_delivery();
    let reply = answer(question);
    call.report_reply(&reply);
    send(stream, &reply)
}

/// Sends a request to the process that serves this socket, and waits for the reply.
///
/// # Errors
/// Returns an error if no process is listening, or if it exits without replying.
pub fn call<Q: Serialize, A: DeserializeOwned>(socket: &str, question: &Q) -> io::Result<A> {
    let call = Call::next();
    call.report_request(question);
    let reply = UnixStream::connect(socket).and_then(|mut stream| {
        stream.write_all(&call.0.to_le_bytes())?;
        send(&stream, question)?;
        receive(&stream)
    });
    call.report_end(reply.as_ref().err());
    reply
}

/// Writes one message, and then closes the writing side of the stream to mark the message's end.
fn send(mut stream: &UnixStream, message: &impl Serialize) -> io::Result<()> {
    stream.write_all(&labgob::encode(message).map_err(io::Error::other)?)?;
    stream.shutdown(Shutdown::Write)
}

/// Reads the stream to its end, and decodes the bytes as one message.
fn receive<T: DeserializeOwned>(mut stream: &UnixStream) -> io::Result<T> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes)?;
    labgob::decode(&bytes).map_err(io::Error::other)
}
