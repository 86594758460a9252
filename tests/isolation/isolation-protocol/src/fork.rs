//! Starts many processes of one program cheaply.
//!
//! A program's startup before `main` takes longer than handling many messages, especially on a
//! virtual machine. A run therefore starts the program once, as a [`ForkServer`] that forks
//! whenever a server or a clerk starts. The fork server never runs code under test, so the forked
//! processes share no state. They also have their code and memory at the same addresses, which
//! helps the CPU's branch prediction.

use std::{
    fs::File,
    io::{self, ErrorKind, IoSlice, IoSliceMut, PipeReader, PipeWriter, Read, Write},
    os::{
        fd::{AsFd, AsRawFd, FromRawFd, OwnedFd, RawFd},
        unix::net::UnixStream,
    },
};

use nix::{
    cmsg_space,
    sys::socket::{ControlMessage, ControlMessageOwned, MsgFlags, recvmsg, sendmsg},
};

/// The test process's connection to a program that forks itself on request. The program exits when
/// this connection is dropped.
#[derive(Debug)]
pub struct ForkServer(UnixStream);

/// The test process's handle to a newly forked process, which is a child of the test process.
#[derive(Debug)]
pub struct ForkedProcess {
    /// Its process ID.
    pub process: u32,
    /// The pipe from the process.
    pub from: PipeReader,
    /// The pipe to the process.
    pub to: PipeWriter,
}

/// The initial resources of a forked process.
#[derive(Debug)]
pub struct ForkedProcessResources {
    /// The seed of all random numbers in the process.
    pub seed: u64,
    /// The pipe from the test process.
    pub from: File,
    /// The pipe to the test process.
    pub to: File,
}

impl ForkServer {
    /// Creates the connection. The returned descriptor must become the program's standard input.
    ///
    /// # Errors
    /// If too many files are open.
    pub fn new() -> io::Result<(ForkServer, OwnedFd)> {
        let (ours, its) = UnixStream::pair()?;
        Ok((ForkServer(ours), its.into()))
    }

    /// Asks the program to fork.
    ///
    /// # Errors
    /// If the program has exited, or there are too many open files or processes.
    pub fn fork(&mut self, seed: u64) -> io::Result<ForkedProcess> {
        let ((from, its_out), (its_in, to)) = (io::pipe()?, io::pipe()?);
        let ends = [its_in.as_raw_fd(), its_out.as_raw_fd()];
        let seed = seed.to_le_bytes();
        let order = [IoSlice::new(&seed)];
        let ends = [ControlMessage::ScmRights(&ends)];
        sendmsg::<()>(self.0.as_raw_fd(), &order, &ends, MsgFlags::MSG_NOSIGNAL, None)?;
        let mut process = [0; 4];
        self.0.read_exact(&mut process)?;
        match i32::from_le_bytes(process) {
            error @ ..0 => Err(io::Error::from_raw_os_error(-error)),
            process => Ok(ForkedProcess { process: process.cast_unsigned(), from, to }),
        }
    }
}

/// Makes this process a fork server. The call returns in each forked process, but never in the fork
/// server, which exits when the test process closes the connection.
///
/// # Errors
/// If standard input is not a connection to a test process.
pub fn serve_forks() -> io::Result<ForkedProcessResources> {
    let orders = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    loop {
        let Some(setup) = receive_fork_request(&orders)? else { std::process::exit(0) };
        match fork_as_sibling() {
            0 => return Ok(setup),
            // `setup` is dropped here, which closes the fork server's copies of the pipes. The test
            // process and the new process have their own copies.
            process => (&orders).write_all(&process.to_le_bytes())?,
        }
    }
}

#[allow(
    unsafe_code,
    reason = "taking ownership of a raw descriptor received over a socket is unsafe"
)]
fn receive_fork_request(orders: &UnixStream) -> io::Result<Option<ForkedProcessResources>> {
    let mut seed = [0; 8];
    let mut space = cmsg_space!([RawFd; 2]);
    let mut order = [IoSliceMut::new(&mut seed)];
    let order = recvmsg::<()>(
        orders.as_raw_fd(),
        &mut order,
        Some(&mut space),
        MsgFlags::MSG_CMSG_CLOEXEC,
    )?;
    if order.bytes == 0 {
        return Ok(None);
    }
    let ends = order.cmsgs()?.find_map(|message| match message {
        ControlMessageOwned::ScmRights(ends) => <[RawFd; 2]>::try_from(ends).ok(),
        _ => None,
    });
    let [from, to] = ends.ok_or(ErrorKind::InvalidData)?;
    // SAFETY: `recvmsg` has just opened these descriptors, and nothing else owns them.
    let (from, to) = unsafe { (File::from_raw_fd(from), File::from_raw_fd(to)) };
    Ok(Some(ForkedProcessResources { seed: u64::from_le_bytes(seed), from, to }))
}

/// Like `fork`, but the new process becomes a child of this process's parent. The parent is
/// therefore notified when the new process exits, and the process ID cannot be reused before that.
/// Returns 0 in the new process. In the caller it returns the new process ID, or a negated error
/// code.
#[allow(unsafe_code, reason = "the C library has no safe function for this kind of fork")]
fn fork_as_sibling() -> i32 {
    let flags = libc::c_long::from(libc::CLONE_PARENT | libc::SIGCHLD);
    // SAFETY: as with `fork`, the new process has a copy of all memory. It has one thread, as this
    // process has.
    let process =
        unsafe { libc::syscall(libc::SYS_clone, flags, 0_usize, 0_usize, 0_usize, 0_usize) };
    match i32::try_from(process) {
        Ok(process @ 0..) => process,
        _ => -io::Error::last_os_error().raw_os_error().unwrap_or(libc::EAGAIN),
    }
}
