//! Keeps a snapshot that [`labgob`] cannot read back from replacing the log on a disk.

use kvraft::{StateMachine, session::ExactlyOnce};
use labgob::{Decoder, VariantDigest};

/// The largest snapshot that is restored on trial before it is saved. The trial needs a second
/// state machine, so it would double the memory that a large state needs.
const TRIAL_SNAPSHOT_BYTES_MAX: usize = 64 << 10;

/// A function that writes a snapshot of a state machine into an empty buffer.
pub(crate) type WriteSnapshot<S> = fn(&mut S, &mut Vec<u8>);

/// Writes a snapshot into the empty buffer `out`, without the outputs that could not be read back,
/// and restores it on trial if it is small.
///
/// # Panics
/// Panics if the trial fails.
pub(crate) fn write_snapshot_with_trial<S: StateMachine + Default>(
    machine: &mut ExactlyOnce<S>,
    out: &mut Vec<u8>,
) {
    drop_unreadable_outputs(machine);
    let ((), written) = VariantDigest::of_values_encoded_by(|| machine.snapshot(out));
    if out.len() <= TRIAL_SNAPSHOT_BYTES_MAX {
        restore_on_trial(&mut ExactlyOnce::new(S::default()), out, written);
    }
}

/// Removes the outputs that labgob could not read back from the session table. One of them would
/// make the whole snapshot unreadable. Their requests become outdated, so that no retry executes
/// them again, and the client's next request still counts as new. So the servers still agree on
/// which requests are duplicates.
fn drop_unreadable_outputs<S: StateMachine>(machine: &mut ExactlyOnce<S>) {
    for (serial, output) in machine.parts_mut().1.last.values_mut() {
        // The outer `Option` stands for the table's own level of nesting.
        if output.is_some()
            && labgob::check_readable::<Option<Option<S::Output>>>(&Some(&*output)).is_err()
        {
            (*serial, *output) = (serial.saturating_add(1), None);
        }
    }
}

/// Restores `machine` from a snapshot whose variants have the digest `written`.
///
/// # Panics
/// Panics if that fails or gives other variants.
pub(crate) fn restore_on_trial<S: StateMachine>(
    machine: &mut S,
    snapshot: &[u8],
    written: VariantDigest,
) {
    const UNREADABLE: &str = "this service has written a snapshot that it cannot read";
    let mut decoder = Decoder::new(snapshot);
    machine.restore(&mut decoder).and_then(|()| decoder.finish()).expect(UNREADABLE);
    let mut again = Vec::with_capacity(snapshot.len());
    let ((), restored) = VariantDigest::of_values_encoded_by(|| machine.snapshot(&mut again));
    written.check_decoded::<S>(restored).expect(UNREADABLE);
}
