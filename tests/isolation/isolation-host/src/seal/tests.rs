//! Checks that a sealed (sandboxed) thread cannot reach a file, another process, or a covert
//! channel between two servers.

#![allow(unsafe_code, reason = "raw system calls have no safe interface")]

use super::*;

/// The things that a server might attempt, each with the system calls that it would need.
const FORBIDDEN_SYSCALLS_BY_PURPOSE: [(&str, &[libc::c_long]); 12] = [
    (
        "start a process or a thread",
        &[libc::SYS_clone, libc::SYS_clone3, libc::SYS_execve, libc::SYS_execveat],
    ),
    (
        "inspect another process, or take its file descriptors",
        &[
            libc::SYS_ptrace,
            libc::SYS_process_vm_readv,
            libc::SYS_process_vm_writev,
            libc::SYS_pidfd_open,
            libc::SYS_pidfd_getfd,
            libc::SYS_kcmp,
            libc::SYS_perf_event_open,
        ],
    ),
    (
        "end or stop another process",
        &[
            libc::SYS_kill,
            libc::SYS_tkill,
            libc::SYS_tgkill,
            libc::SYS_rt_sigqueueinfo,
            libc::SYS_pidfd_send_signal,
            libc::SYS_setpriority,
        ],
    ),
    (
        "read files",
        &[
            libc::SYS_openat,
            libc::SYS_openat2,
            libc::SYS_open_by_handle_at,
            libc::SYS_readlinkat,
            libc::SYS_getdents64,
        ],
    ),
    (
        "leave files behind",
        &[
            libc::SYS_mkdirat,
            libc::SYS_mknodat,
            libc::SYS_unlinkat,
            libc::SYS_linkat,
            libc::SYS_symlinkat,
            libc::SYS_renameat2,
            libc::SYS_fchmodat,
            libc::SYS_ftruncate,
        ],
    ),
    (
        "reach the network",
        &[
            libc::SYS_socket,
            libc::SYS_socketpair,
            libc::SYS_connect,
            libc::SYS_bind,
            libc::SYS_sendmsg,
            libc::SYS_recvmsg,
        ],
    ),
    (
        "share memory with another server",
        &[
            libc::SYS_memfd_create,
            libc::SYS_shmget,
            libc::SYS_shmat,
            libc::SYS_semget,
            libc::SYS_msgget,
            libc::SYS_mq_open,
        ],
    ),
    (
        "signal through the flags, locks, sizes or offsets of shared files",
        &[
            libc::SYS_fcntl,
            libc::SYS_ioctl,
            libc::SYS_flock,
            libc::SYS_lseek,
            libc::SYS_dup,
            libc::SYS_dup3,
        ],
    ),
    (
        "measure how busy another server is",
        &[
            libc::SYS_clock_gettime,
            libc::SYS_gettimeofday,
            libc::SYS_times,
            libc::SYS_getrusage,
            libc::SYS_sched_getaffinity,
            libc::SYS_sched_setaffinity,
            libc::SYS_timerfd_create,
        ],
    ),
    (
        "bypass the system call filter",
        &[
            libc::SYS_io_uring_setup,
            libc::SYS_bpf,
            libc::SYS_userfaultfd,
            libc::SYS_seccomp,
            libc::SYS_prctl,
            libc::SYS_personality,
        ],
    ),
    (
        "raise its limits or privileges",
        &[
            libc::SYS_setrlimit,
            libc::SYS_prlimit64,
            libc::SYS_setuid,
            libc::SYS_setgroups,
            libc::SYS_capset,
        ],
    ),
    (
        "enter another namespace",
        &[
            libc::SYS_unshare,
            libc::SYS_setns,
            libc::SYS_mount,
            libc::SYS_chroot,
            libc::SYS_keyctl,
            libc::SYS_add_key,
        ],
    ),
];

/// Puts one thread into the sandbox, and checks that each forbidden system call is refused.
#[test]
fn a_sandboxed_thread_cannot_make_forbidden_system_calls() {
    let refused = |call: libc::c_long| {
        // SAFETY: the filter refuses the call before its arguments are read. If the first, harmless
        // call is not refused, no other call is made.
        let answer = unsafe { libc::syscall(call, 0, 0, 0, 0, 0, 0) };
        answer == -1 && io::Error::last_os_error().raw_os_error() == Some(libc::EPERM)
    };
    let sealed = std::thread::spawn(move || {
        enter_sandbox()?;
        if !refused(libc::SYS_getppid) {
            return Ok(vec!["the system call filter is not active".to_owned()]);
        }
        let all = FORBIDDEN_SYSCALLS_BY_PURPOSE
            .iter()
            .flat_map(|(attempt, calls)| calls.iter().map(move |call| (attempt, *call)));
        let open = all.filter(|(_, call)| !refused(*call));
        io::Result::Ok(
            open.map(|(attempt, call)| format!("can {attempt}: system call {call}")).collect(),
        )
    });
    let open = sealed.join().expect("the thread does not panic").expect("it can be sealed");
    assert_eq!(open, [""; 0]);
}

/// A thread in the sandbox must still be able to allocate memory, print, and exit.
#[test]
fn a_sandboxed_thread_can_compute_and_print() {
    let sealed = std::thread::spawn(|| {
        enter_sandbox()?;
        let numbers: Vec<u64> = (0..1_000_000).collect();
        eprintln!("{} numbers", numbers.len());
        io::Result::Ok(numbers.iter().sum::<u64>())
    });
    assert_eq!(
        sealed.join().expect("the thread does not panic").expect("it can be sealed"),
        499_999_500_000
    );
}
