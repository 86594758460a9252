//! Checks that the test disks really lose unsynced writes. Otherwise the tests that use them would
//! prove nothing.

use std::collections::BTreeSet;

use super::{
    super::files::{File, Folder},
    *,
};

/// Returns every outcome of a power failure after `write`, over many seeds. The directory starts
/// with one durable, empty file named `file`.
fn power_failure_outcomes(write: impl Fn(&mut ForgetfulFolder, &mut dyn File)) -> BTreeSet<String> {
    let after = |seed| {
        let folder = temporary_folder();
        let open = || {
            ForgetfulFolder::open(
                folder.path(),
                seed,
                PowerFailureCountdown::after_operations(u64::MAX),
            )
            .expect("the directory can be read")
        };
        let mut before = open();
        let mut file = before.create("file").expect("the write succeeds");
        before.sync().expect("the power stays on");
        write(&mut before, &mut *file);
        drop((before, file));
        let after = open();
        let show = |name: String| {
            let bytes = after.read(&name).expect("the file exists");
            format!("{name}: {}", String::from_utf8(bytes).expect("text"))
        };
        after
            .file_names()
            .expect("the power stays on")
            .into_iter()
            .map(show)
            .collect::<Vec<_>>()
            .join(", ")
    };
    (0..40).map(after).collect()
}

#[test]
fn a_forgetful_disk_keeps_only_what_was_synced() {
    let synced = power_failure_outcomes(|_, file| {
        file.write(b"ab").and_then(|()| file.sync()).expect("the power stays on");
    });
    assert_eq!(synced, ["file: ab".to_owned()].into());
    let written = power_failure_outcomes(|_, file| file.write(b"ab").expect("the power stays on"));
    assert_eq!(written, ["file: ", "file: a", "file: ab"].map(str::to_owned).into());
    let renamed = power_failure_outcomes(|folder, _| {
        folder.rename("file", "name").expect("the power stays on");
    });
    assert_eq!(renamed, ["file: ", "name: "].map(str::to_owned).into());
    let removed =
        power_failure_outcomes(|folder, _| folder.remove("file").expect("the power stays on"));
    assert_eq!(removed, ["", "file: "].map(str::to_owned).into());
}

/// Also checks that the save count and the size limit survive the power failure.
#[cfg(feature = "faults")]
#[tokio::test(start_paused = true)]
async fn a_simulated_disk_keeps_only_what_was_synced() {
    let persister = Storage::simulated().limited(10);
    let outcomes = || (0..200).map(|_| persister.copy().raft_state().head).collect::<BTreeSet<_>>();
    persister.save_later(change("old", 0..0, &[]));
    persister.flushed().await;
    assert_eq!(outcomes(), ["old".into()].into());
    // Let the disk become idle.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    persister.save_later(change("new", 0..0, &[]));
    // Let the writer start the save.
    tokio::task::yield_now().await;
    assert_eq!(outcomes(), ["old", "new"].map(Bytes::from).into());
    let copy = persister.copy();
    assert_eq!((copy.saves(), copy.durable_saves(), copy.bytes_max()), (2, 2, Some(10)));
}
