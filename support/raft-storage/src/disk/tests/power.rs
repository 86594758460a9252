//! Goal: the disks of other tests forget what they may, or those tests find nothing. Method: write without a sync,
//! and see all that can be left.

use std::collections::BTreeSet;

use super::{
    super::files::{File, Folder},
    *,
};

/// What is found after a power failure, for many seeds. `write` uses a folder in which `file` is there and durable.
fn left(write: impl Fn(&mut ForgetfulFolder, &mut dyn File)) -> BTreeSet<String> {
    let after = |seed| {
        let folder = folder();
        let open = || {
            ForgetfulFolder::open(folder.path(), seed, Power::lasting(u64::MAX)).expect("a folder")
        };
        let mut before = open();
        let mut file = before.create("file").expect("room");
        before.sync().expect("power");
        write(&mut before, &mut *file);
        drop((before, file));
        let after = open();
        let show = |name: String| {
            let bytes = after.read(&name).expect("it is there");
            format!("{name}: {}", String::from_utf8(bytes).expect("text"))
        };
        after.names().expect("power").into_iter().map(show).collect::<Vec<_>>().join(", ")
    };
    (0..40).map(after).collect()
}

#[test]
fn a_forgetful_disk_keeps_only_what_was_synced() {
    let synced = left(|_, file| file.write(b"ab").and_then(|()| file.sync()).expect("power"));
    assert_eq!(synced, ["file: ab".to_owned()].into());
    let written = left(|_, file| file.write(b"ab").expect("power"));
    assert_eq!(written, ["file: ", "file: a", "file: ab"].map(str::to_owned).into());
    let renamed = left(|folder, _| folder.rename("file", "name").expect("power"));
    assert_eq!(renamed, ["file: ", "name: "].map(str::to_owned).into());
    let removed = left(|folder, _| folder.remove("file").expect("power"));
    assert_eq!(removed, ["", "file: "].map(str::to_owned).into());
}

/// The same for a simulated one, and what does not lie on it stays.
#[cfg(feature = "faults")]
#[tokio::test(start_paused = true)]
async fn a_simulated_disk_keeps_only_what_was_synced() {
    let persister = Persister::simulated().limited(10);
    let left = || (0..200).map(|_| persister.copy().raft_state().head).collect::<BTreeSet<_>>();
    persister.save_later(change("old", 0..0, &[]));
    persister.flushed().await;
    assert_eq!(left(), ["old".into()].into());
    // Virtual time: the disk has nothing more to do.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    persister.save_later(change("new", 0..0, &[]));
    // Now it has begun.
    tokio::task::yield_now().await;
    assert_eq!(left(), ["old", "new"].map(Bytes::from).into());
    let copy = persister.copy();
    assert_eq!((copy.saves(), copy.durable_saves(), copy.bytes_max()), (2, 2, Some(10)));
}
