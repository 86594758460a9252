//! Tells whether a run has to wait for its parent process to read its output.

use std::{
    io,
    os::fd::{AsFd, AsRawFd, OwnedFd},
};

/// Copies of the standard output and standard error that the parent process gave to this run. The
/// code under test cannot replace them with pipes of its own.
pub(crate) struct OutputPipes([OwnedFd; 2]);

impl OutputPipes {
    /// Copies the descriptors. Call this before the code under test starts.
    pub(crate) fn new() -> io::Result<Self> {
        let (stdout, stderr) = (io::stdout(), io::stderr());
        Ok(Self([stdout.as_fd().try_clone_to_owned()?, stderr.as_fd().try_clone_to_owned()?]))
    }

    /// Returns whether a write to one of the pipes would block.
    #[allow(unsafe_code, reason = "the standard library has no wrapper for poll")]
    pub(crate) fn is_any_full(&self) -> bool {
        self.0.iter().any(|pipe| {
            let mut query =
                libc::pollfd { fd: pipe.as_raw_fd(), events: libc::POLLOUT, revents: 0 };
            // SAFETY: the call writes only to `query`, which is a local variable.
            unsafe { libc::poll(&raw mut query, 1, 0) == 0 }
        })
    }
}

#[cfg(test)]
mod tests {
    use std::{io::Write, thread};

    use super::*;

    #[test]
    fn a_pipe_is_full_until_its_reader_catches_up() {
        let (mut reader, mut writer) = io::pipe().expect("a pipe can be made");
        let (_other_reader, other) = io::pipe().expect("a pipe can be made");
        let pipes = OutputPipes([other.into(), writer.try_clone().expect("it is open").into()]);
        assert!(!pipes.is_any_full());
        const BYTES: usize = 4 << 20;
        let printer = thread::spawn(move || writer.write_all(&vec![b'x'; BYTES]));
        while !pipes.is_any_full() {
            thread::yield_now();
        }
        io::Read::read_exact(&mut reader, &mut vec![0; BYTES]).expect("all of it arrives");
        printer.join().expect("it ends").expect("the pipe is open");
        assert!(!pipes.is_any_full());
    }
}
