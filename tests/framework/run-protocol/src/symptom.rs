//! The kinds of misbehaviour that a test can observe in a service.

use crate::FailureKind;

macro_rules! symptoms {
    ($($(#[$doc:meta])* $symptom:ident = $name:literal,)*) => {
        /// What a failed test has observed. The diagnosis of a trace starts from the symptom, and
        /// never from the failure's message.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Symptom {
            $($(#[$doc])* $symptom,)*
        }

        impl Symptom {
            /// All symptoms.
            pub const ALL: &[Symptom] = &[$(Symptom::$symptom,)*];

            /// Returns the symptom's name in traces and in JSON output.
            pub fn name(self) -> &'static str {
                match self { $(Symptom::$symptom => $name,)* }
            }
        }
    };
}

symptoms! {
    /// A call has not returned in time.
    Waiting = "waiting",
    /// The call that has just returned has a wrong result.
    WrongResult = "wrong_result",
    /// A read has completed although its client can reach only a minority.
    ReadInMinority = "read_in_minority",
    /// A write has completed although its client can reach only a minority.
    WriteInMinority = "write_in_minority",
    /// A call has returned although it should still be waiting.
    EarlyReturn = "early_return",
    /// In a test without faults, a key's version differs from the number of successful Puts.
    WrongPutCount = "wrong_put_count",
    /// Calls return, but take too long.
    TooSlow = "too_slow",
    /// A server's Raft state exceeds its limit.
    LogTooLarge = "log_too_large",
    /// A snapshot exceeds its limit.
    SnapshotTooLarge = "snapshot_too_large",
    /// The groups together store too much after shards have moved.
    ShardsNotDeleted = "shards_not_deleted",
    /// The steps of a directed test prove the cause, and the failure states it.
    Explained = "explained",
    /// The code under test has panicked.
    Panic = "panic",
    /// Any other failure. A diagnosis then reports only what the calls prove by themselves.
    Other = "other",
}

impl Symptom {
    /// Returns the symptom with this name.
    pub fn from_name(name: &str) -> Option<Symptom> {
        Symptom::ALL.iter().copied().find(|symptom| symptom.name() == name)
    }

    /// Returns the symptom of a failure for which the test gives none.
    pub fn from_failure_kind(kind: FailureKind) -> Symptom {
        match kind {
            FailureKind::TimeLimit | FailureKind::Deadlock => Symptom::Waiting,
            FailureKind::Panic => Symptom::Panic,
            _ => Symptom::Other,
        }
    }
}
