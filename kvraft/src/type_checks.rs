//! Keeps a service whose types [`labgob`] cannot read back from losing data or retrying forever.
//! The lab provides this file, and its own types pass every check.

use labgob::{DecodeError, Decoder, VariantDigest};

use crate::{machine::StateMachine, session::ExactlyOnce};

/// The largest snapshot that is restored on trial before it is saved. The trial needs a second
/// state machine, so it would double the memory that a large state needs.
const TRIAL_SNAPSHOT_BYTES_MAX: usize = 64 << 10;

/// A function that writes a snapshot of a state machine into an empty buffer.
pub type WriteSnapshot<S> = fn(&mut S, &mut Vec<u8>);

/// Checks a command before a clerk sends it. The servers would refuse it forever if it were
/// unreadable.
///
/// # Panics
/// Panics if labgob could not read the command back from the log.
pub fn assert_loggable<S: StateMachine>(command: &S::Command) {
    // A log entry holds the command in an `Option`, which adds one level of nesting.
    labgob::check_readable::<Option<S::Command>>(&Some(command))
        .unwrap_or_else(|error| panic!("this command cannot be logged: {error}"));
}

/// Checks an output that a clerk has received.
///
/// # Panics
/// Panics if labgob has decoded another enum variant than the server encoded.
pub fn assert_intact<S: StateMachine>(output: &S::Output) {
    labgob::check_received(output)
        .unwrap_or_else(|error| panic!("this output cannot be trusted: {error}"));
}

/// Removes the outputs that labgob could not read back from the session table. One of them would
/// make the whole snapshot unreadable. Their requests become outdated, so that no retry executes
/// them again, and the client's next request still counts as new. So the servers still agree on
/// which requests are duplicates.
fn drop_unreadable_outputs<S: StateMachine>(machine: &mut ExactlyOnce<S>) {
    for (serial, output) in machine.sessions.last.values_mut() {
        // The outer `Option` stands for the table's own level of nesting.
        if output.is_some()
            && labgob::check_readable::<Option<Option<S::Output>>>(&Some(&*output)).is_err()
        {
            (*serial, *output) = (serial.saturating_add(1), None);
        }
    }
}

/// Writes a snapshot into the empty buffer `out`, without the outputs that could not be read back.
pub(crate) fn write_snapshot<S: StateMachine>(machine: &mut ExactlyOnce<S>, out: &mut Vec<u8>) {
    drop_unreadable_outputs(machine);
    machine.snapshot(out);
}

/// Writes a snapshot into the empty buffer `out`, without the outputs that could not be read back,
/// and restores it on trial if it is small.
///
/// # Panics
/// Panics if the trial fails.
pub fn write_snapshot_with_trial<S: StateMachine + Default>(
    machine: &mut ExactlyOnce<S>,
    out: &mut Vec<u8>,
) {
    drop_unreadable_outputs(machine);
    let ((), written) = VariantDigest::of_values_encoded_by(|| machine.snapshot(out));
    if out.len() <= TRIAL_SNAPSHOT_BYTES_MAX {
        restore_on_trial(&mut ExactlyOnce::new(S::default()), out, written);
    }
}

/// Restores `machine` from a snapshot, of which no byte may be left over.
fn restore(machine: &mut impl StateMachine, snapshot: &[u8]) -> Result<(), DecodeError> {
    let mut decoder = Decoder::new(snapshot);
    machine.restore(&mut decoder).and_then(|()| decoder.finish())
}

/// Restores `machine` from a snapshot that it will continue from.
///
/// # Panics
/// Panics if the snapshot cannot be read, because a server that has lost its state must not take
/// part.
pub fn restore_or_panic(machine: &mut impl StateMachine, snapshot: &[u8]) {
    const UNREADABLE: &str =
        "this service cannot read its snapshot, perhaps because a stored type has changed";
    restore(machine, snapshot).unwrap_or_else(|error| panic!("{UNREADABLE}: {error}"));
}

/// Restores `machine` from a snapshot whose variants have the digest `written`.
///
/// # Panics
/// Panics if that fails or gives other variants.
pub fn restore_on_trial<S: StateMachine>(machine: &mut S, snapshot: &[u8], written: VariantDigest) {
    const UNREADABLE: &str = "this service has written a snapshot that it cannot read";
    restore(machine, snapshot).expect(UNREADABLE);
    let mut again = Vec::with_capacity(snapshot.len());
    let ((), restored) = VariantDigest::of_values_encoded_by(|| machine.snapshot(&mut again));
    written.check_decoded::<S>(restored).expect(UNREADABLE);
}
