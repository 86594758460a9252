//! Lets the simulator see `std::thread::sleep`, by defining the C functions that it calls on Linux.
//! A sleep goes to the kernel unless `blocking` decides to skip it.

#![allow(unsafe_code, reason = "defining a C symbol and making a system call require unsafe code")]

/// Blocks this thread until the process ends, without a call that a report could name.
pub(crate) fn forever() -> ! {
    loop {
        // SAFETY: the call has no preconditions.
        unsafe { libc::pause() };
        // The sandbox of an isolated server refuses that call.
        super::clock::with_real_time(|| std::thread::sleep(std::time::Duration::from_secs(3600)));
    }
}

/// Compiled on the same platforms as the replacement of `syscall`.
#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
mod glibc {
    use std::{ffi::c_int, io};

    use libc::timespec;

    use crate::{blocking, system::clock};

    /// Replaces the C library's `nanosleep(2)`.
    ///
    /// # Safety
    /// `time` and `left` must each be null or point to a `timespec`.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn nanosleep(time: *const timespec, left: *mut timespec) -> c_int {
        // SAFETY: the arguments are passed on unchanged.
        unsafe { sleep(libc::CLOCK_REALTIME, 0, time, left) }
    }

    /// Replaces the C library's `clock_nanosleep(2)`, which returns the error number instead of
    /// setting `errno`.
    ///
    /// # Safety
    /// `time` and `left` must each be null or point to a `timespec`.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn clock_nanosleep(
        clock: libc::clockid_t,
        flags: c_int,
        time: *const timespec,
        left: *mut timespec,
    ) -> c_int {
        // SAFETY: the arguments are passed on unchanged.
        match unsafe { sleep(clock, flags, time, left) } {
            0 => 0,
            _ => io::Error::last_os_error().raw_os_error().unwrap_or(libc::EINVAL),
        }
    }

    /// Skips a sleep, or makes the system call. If that fails, returns -1 and sets `errno`.
    ///
    /// # Safety
    /// `time` and `left` must each be null or point to a `timespec`.
    unsafe fn sleep(
        clock: libc::clockid_t,
        flags: c_int,
        time: *const timespec,
        left: *mut timespec,
    ) -> c_int {
        // SAFETY: the caller guarantees that the pointer is null or valid.
        let duration = unsafe { time.as_ref() }.and_then(|time| clock::to_duration(*time));
        if flags == 0 && duration.is_some() && blocking::skips_wait(duration, || false) {
            return 0;
        }
        // SAFETY: the arguments are passed on unchanged.
        unsafe { libc::syscall(libc::SYS_clock_nanosleep, clock, flags, time, left) as c_int }
    }
}
