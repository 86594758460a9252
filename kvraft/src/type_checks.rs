//! Turns a value that [`labgob`] cannot read back into a panic that names the cause. The lab
//! provides this file, and its own types pass every check.

use labgob::Decoder;

use crate::machine::StateMachine;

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

/// Restores `machine` from a snapshot, of which no byte may be left over.
///
/// # Panics
/// Panics if the snapshot cannot be read, because a server that has lost its state must not take
/// part.
pub fn restore_or_panic(machine: &mut impl StateMachine, snapshot: &[u8]) {
    const UNREADABLE: &str = "this service cannot read its snapshot, perhaps because `restore` \
        does not match `snapshot`, or a stored type has changed";
    let mut decoder = Decoder::new(snapshot);
    let restored = machine.restore(&mut decoder).and_then(|()| decoder.finish());
    restored.unwrap_or_else(|error| panic!("{UNREADABLE}: {error}"));
}
