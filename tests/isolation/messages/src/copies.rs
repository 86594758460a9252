//! Starting many processes of one program. What happens before the first line of its `main` takes longer than many turns, on a virtual machine above all. So a
//! run starts a program once, and this [`Original`] copies itself whenever a server or a clerk is to begin. It never runs any code under test, so
//! the copies have nothing in common; and all have their code and their memory at the same addresses, by which a processor remembers where they branch.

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

/// The run's line to a program that copies itself. The program ends when this is dropped.
#[derive(Debug)]
pub struct Original(UnixStream);

/// A process that has just begun, as the run sees it. It is a child of the run.
#[derive(Debug)]
pub struct Copy {
    /// Its number.
    pub process: u32,
    /// What it says.
    pub from: PipeReader,
    /// What is said to it.
    pub to: PipeWriter,
}

/// What such a process begins with.
#[derive(Debug)]
pub struct Beginning {
    /// All its randomness comes from there.
    pub seed: u64,
    /// What the run says.
    pub from: File,
    /// What is said to the run.
    pub to: File,
}

impl Original {
    /// With it comes what must be the program's standard input.
    ///
    /// # Errors
    /// If too many files are open.
    pub fn new() -> io::Result<(Original, OwnedFd)> {
        let (ours, its) = UnixStream::pair()?;
        Ok((Original(ours), its.into()))
    }

    /// Has the program copy itself.
    ///
    /// # Errors
    /// If it is gone, or there are too many files or processes.
    pub fn copy(&mut self, seed: u64) -> io::Result<Copy> {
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
            process => Ok(Copy { process: process.cast_unsigned(), from, to }),
        }
    }
}

/// Makes this process an original. Returns in each copy, and never in the original, which ends with its run.
///
/// # Errors
/// If standard input is no run's.
pub fn copied() -> io::Result<Beginning> {
    let orders = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    loop {
        let Some(beginning) = next_order(&orders)? else { std::process::exit(0) };
        match fork_for_parent() {
            0 => return Ok(beginning),
            // The run has the other ends, and the copy its own.
            process => (&orders).write_all(&process.to_le_bytes())?,
        }
    }
}

#[allow(unsafe_code, reason = "what comes by a socket is a number until somebody owns it")]
fn next_order(orders: &UnixStream) -> io::Result<Option<Beginning>> {
    let mut seed = [0; 8];
    let mut space = cmsg_space!([RawFd; 2]);
    let mut order = [IoSliceMut::new(&mut seed)];
    let order = recvmsg::<()>(orders.as_raw_fd(), &mut order, Some(&mut space), MsgFlags::MSG_CMSG_CLOEXEC)?;
    if order.bytes == 0 {
        return Ok(None);
    }
    let ends = order.cmsgs()?.find_map(|message| match message {
        ControlMessageOwned::ScmRights(ends) => <[RawFd; 2]>::try_from(ends).ok(),
        _ => None,
    });
    let [from, to] = ends.ok_or(ErrorKind::InvalidData)?;
    // SAFETY: they were opened for this process by the call above, and nobody else knows them.
    let (from, to) = unsafe { (File::from_raw_fd(from), File::from_raw_fd(to)) };
    Ok(Some(Beginning { seed: u64::from_le_bytes(seed), from, to }))
}

/// `fork`, but the new process is a child of our parent: it learns of its end, and nobody else can have its number until then. Returns 0 in the new process, and
/// otherwise its number, or an error's below 0.
#[allow(unsafe_code, reason = "the C library has no function for it")]
fn fork_for_parent() -> i32 {
    let flags = libc::c_long::from(libc::CLONE_PARENT | libc::SIGCHLD);
    // SAFETY: as with `fork`, the new process has a copy of all memory. It has one thread, as this process has.
    let process = unsafe { libc::syscall(libc::SYS_clone, flags, 0_usize, 0_usize, 0_usize, 0_usize) };
    match i32::try_from(process) {
        Ok(process @ 0..) => process,
        _ => -io::Error::last_os_error().raw_os_error().unwrap_or(libc::EAGAIN),
    }
}
