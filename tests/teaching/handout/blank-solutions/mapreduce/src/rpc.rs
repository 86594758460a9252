//! Calls between processes of one machine, by a socket: the course's `call`, and who answers it.

use std::{
    fs,
    io::{self, Read, Write},
    net::Shutdown,
    os::unix::net::{UnixListener, UnixStream},
    thread,
};

use serde::{Serialize, de::DeserializeOwned};

/// Answers calls, each on a thread of its own, until this process ends. Returns as soon as others can call.
///
/// # Errors
/// If there can be no socket of this name.
pub fn serve<Q, A>(socket: &str, answer: impl Fn(Q) -> A + Clone + Send + 'static) -> io::Result<()>
where
    Q: DeserializeOwned,
    A: Serialize,
{
    // One that was killed has left its own.
    if let Err(error) = fs::remove_file(socket)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }
    let listener = UnixListener::bind(socket)?;
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let answer = answer.clone();
            // A caller that has gone needs no answer.
            thread::spawn(move || {
                receive(&stream).and_then(|question| send(&stream, &answer(question))).ok()
            });
        }
    });
    Ok(())
}

/// Asks the program that serves this socket, and waits for the answer.
///
/// # Errors
/// If nobody is there, or goes away without an answer.
pub fn call<Q: Serialize, A: DeserializeOwned>(socket: &str, question: &Q) -> io::Result<A> {
    let stream = UnixStream::connect(socket)?;
    send(&stream, question)?;
    receive(&stream)
}

fn send(mut stream: &UnixStream, message: &impl Serialize) -> io::Result<()> {
    stream.write_all(&labgob::encode(message).map_err(io::Error::other)?)?;
    stream.shutdown(Shutdown::Write)
}

fn receive<T: DeserializeOwned>(mut stream: &UnixStream) -> io::Result<T> {
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes)?;
    labgob::decode(&bytes).map_err(io::Error::other)
}
