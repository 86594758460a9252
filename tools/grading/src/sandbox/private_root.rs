//! Replaces the root file system with one that contains only the paths that a sandbox allows.
//!
//! Landlock decides which files can be opened, but not whose permissions, owner, times or extended
//! attributes can be changed. Before Linux 7.1, it also lets a process connect to any Unix socket
//! that has a path. None of that is possible for a path that does not exist, and a read-only mount
//! protects the metadata of the files that do.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::unix::fs::symlink,
    path::{Component, Path, PathBuf},
};

use nix::{
    NixPath,
    errno::Errno,
    libc,
    mount::{MntFlags, MsFlags, mount, umount2},
    sys::stat::{Mode, umask},
    unistd::{chdir, pivot_root},
};

/// The folder in which the new root is assembled. It always exists, and covering it hides no path
/// that a sandbox allows.
const STAGING_FOLDER: &str = "/proc";
/// The usual links to a process's own descriptors, with their targets.
const DESCRIPTOR_LINKS: [(&str, &str); 4] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "fd/0"),
    ("/dev/stdout", "fd/1"),
    ("/dev/stderr", "fd/2"),
];
/// An argument of `mount` that the operation does not use.
const UNUSED: Option<&str> = None;

/// Switches to a root with only these paths, `/dev/null`, and a `/proc` of the sandbox's own
/// processes. Only the paths in `write` can be changed. Missing and inaccessible paths are left out.
///
/// The caller must be in new mount and PID namespaces.
pub(super) fn enter(read: &[PathBuf], write: &[PathBuf]) -> io::Result<()> {
    // Our mounts must not propagate to the machine, but its automounted folders must still appear.
    mount(UNUSED, "/", UNUSED, MsFlags::MS_REC | MsFlags::MS_SLAVE, UNUSED)?;
    let inert = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("tmpfs"), STAGING_FOLDER, Some("tmpfs"), inert, Some("mode=755"))?;
    // A run with its own UID must be able to traverse the new folders.
    let inherited_mask = umask(Mode::S_IWGRP | Mode::S_IWOTH);
    // Create everything before the first bind mount, so that nothing is written through one.
    let mounts = create_mount_points(read, write)?;
    umask(inherited_mask);
    make_read_only(STAGING_FOLDER.as_ref())?;
    for (path, &is_writable) in &mounts {
        let enclosing = path.ancestors().skip(1).find_map(|folder| mounts.get(folder));
        if enclosing != Some(&is_writable) {
            bind(path, is_writable).map_err(|error| {
                io::Error::other(format!("{} cannot be mounted: {error}", path.display()))
            })?;
        }
    }
    // The loader and Lab 1 need `/proc/self/exe`.
    mount(Some("proc"), &staged("/proc"), Some("proc"), inert | MsFlags::MS_RDONLY, UNUSED)?;
    chdir(STAGING_FOLDER)?;
    // This stacks the old root on top of the new one, from where it is then detached.
    pivot_root(".", ".")?;
    umount2(".", MntFlags::MNT_DETACH)?;
    Ok(chdir("/")?)
}

/// Fills the new root with empty files and folders. Returns the resolved paths to mount on them,
/// each with whether it is writable. A folder sorts before its contents.
fn create_mount_points(read: &[PathBuf], write: &[PathBuf]) -> io::Result<BTreeMap<PathBuf, bool>> {
    let mut mounts = BTreeMap::new();
    // A device accepts writes even on a read-only mount.
    for (paths, is_writable) in [(&["/dev/null".into()][..], false), (read, false), (write, true)] {
        // `exists` also rules out a cycle of links.
        for path in paths.iter().filter(|path| path.exists()) {
            mounts.insert(recreate_path(&std::path::absolute(path)?)?, is_writable);
        }
    }
    DESCRIPTOR_LINKS.into_iter().try_for_each(|(link, target)| symlink(target, staged(link)))?;
    fs::create_dir(staged("/proc"))?;
    Ok(mounts)
}

/// Creates the folders and symbolic links that an absolute path passes through, so that it resolves
/// in the new root as it does in the old one. Returns the resolved path.
fn recreate_path(path: &Path) -> io::Result<PathBuf> {
    let mut resolved = PathBuf::from("/");
    for component in path.components().skip(1) {
        if component == Component::ParentDir {
            resolved.pop();
            continue;
        }
        resolved.push(component);
        let (kind, copy) = (resolved.symlink_metadata()?.file_type(), staged(&resolved));
        let created = if kind.is_symlink() {
            let target = resolved.read_link()?;
            resolved.pop();
            resolved = recreate_path(&resolved.join(&target))?;
            symlink(target, copy)
        } else if kind.is_dir() {
            fs::create_dir(copy)
        } else {
            File::create_new(copy).map(drop)
        };
        match created {
            Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
            _ => {}
        }
    }
    Ok(resolved)
}

/// Returns where an absolute path of the new root is while that root is being assembled.
fn staged(path: impl AsRef<Path>) -> PathBuf {
    let mut staged = PathBuf::from(STAGING_FOLDER);
    staged.as_mut_os_string().push(path.as_ref());
    staged
}

/// Mounts a resolved path at the same place in the new root.
fn bind(path: &Path, is_writable: bool) -> io::Result<()> {
    let target = staged(path);
    mount(Some(path), &target, UNUSED, MsFlags::MS_BIND | MsFlags::MS_REC, UNUSED)?;
    if is_writable { Ok(()) } else { make_read_only(&target) }
}

/// Makes a mount and all mounts below it read-only, which requires Linux 5.12. A remount would
/// leave those below it writable.
#[allow(unsafe_code, reason = "nix has no wrapper for mount_setattr")]
fn make_read_only(mount_point: &Path) -> io::Result<()> {
    let attributes = libc::mount_attr {
        attr_set: libc::MOUNT_ATTR_RDONLY,
        attr_clr: 0,
        // A file system that the machine mounts later would otherwise appear here, writable.
        propagation: libc::MS_PRIVATE as _,
        userns_fd: 0,
    };
    // SAFETY: the kernel only reads the path and the attributes, which both outlive the call.
    let result = mount_point.with_nix_path(|path| unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            path.as_ptr(),
            libc::AT_RECURSIVE,
            &raw const attributes,
            size_of_val(&attributes),
        )
    })?;
    Ok(Errno::result(result).map(drop)?)
}
