//! The rules of Figures 2 and 13 that the referee checks, with their wording and place in the
//! paper.

use std::{cell::Cell, fmt};

macro_rules! rules {
    ($($rule:ident = $figure:literal $place:literal, $section:literal, $says:literal;)*) => {
        /// A rule of Figure 2 or 13.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[expect(missing_docs, reason = "the method `says` describes each rule")]
        pub enum Rule {
            $($rule,)*
        }

        impl Rule {
            /// All rules, in the order of the figures.
            pub const ALL: &[Rule] = &[$(Rule::$rule,)*];

            /// Returns the number of the figure.
            pub fn figure(self) -> u8 {
                match self { $(Rule::$rule => $figure,)* }
            }

            /// Returns where the rule is in its figure: the title of the box and the rule's number
            /// in that box, such as `AppendEntries 2`.
            pub fn place_in_figure(self) -> &'static str {
                match self { $(Rule::$rule => $place,)* }
            }

            /// Returns the section of the paper that explains the rule.
            pub fn section(self) -> &'static str {
                match self { $(Rule::$rule => $section,)* }
            }

            /// Returns what the rule requires.
            pub fn requirement(self) -> &'static str {
                match self { $(Rule::$rule => $says,)* }
            }
        }
    };
}

rules! {
    RisingTerm = 2 "State, current_term", "§5.1", "a server's term never decreases";
    StoredTerm = 2 "Persistent state", "§5.1", "a server remembers its term and its vote after a restart";
    StoredLog = 2 "Persistent state", "§5.3", "a server still has its accepted entries after a restart";
    Apply = 2 "All Servers 1", "§5.3", "every committed entry is applied";
    AdoptTerm = 2 "All Servers 2", "§5.1", "a server that sees a higher term adopts that term";
    StepDown = 2 "All Servers 2", "§5.1", "a leader steps down when a reply has a higher term";
    AnswerTerm = 2 "RequestVote 1, AppendEntries 1", "§5.1", "a reply contains the server's current term, so that the caller can update its own";
    OldCandidate = 2 "RequestVote 1", "§5.1", "a server rejects a vote request from an older term";
    VoteOnce = 2 "RequestVote 2", "§5.2", "a server votes at most once per term";
    FreeVote = 2 "RequestVote 2", "§5.2", "a server that has not voted in a term votes for the first candidate whose log is up to date";
    UpToDate = 2 "RequestVote 2", "§5.4.1", "a server does not vote for a candidate whose log is behind its own";
    OldLeader = 2 "AppendEntries 1", "§5.1", "a server rejects entries from a leader of an older term";
    EntryBefore = 2 "AppendEntries 2", "§5.3", "new entries are accepted only if the previous entry matches the leader's";
    Conflict = 2 "AppendEntries 3", "§5.3", "an entry that conflicts with the leader's is deleted, with all entries after it";
    KeepEntries = 2 "AppendEntries 3 and 4", "§5.3", "entries that do not conflict are kept, even if a request arrives late or has fewer entries than the log";
    FollowerCommit = 2 "AppendEntries 5", "§5.3", "a follower commits no further than the last entry that the leader has confirmed";
    PutOff = 2 "Followers 2", "§5.2", "hearing from the leader or granting a vote resets the election timer";
    Timeout = 2 "Followers 2", "§5.2", "a server that hears from no leader stands for election";
    Random = 2 "Followers 2, Candidates", "§5.2", "election timeouts are random";
    AskAll = 2 "Candidates", "§5.2", "a candidate requests all votes in parallel";
    Majority = 2 "Candidates", "§5.2", "a candidate leads when a majority has voted for it in this term";
    AppendOnly = 2 "Leaders", "§5.3", "entries with the same index and term have the same command";
    BackUp = 2 "Leaders 3", "§5.3", "after a refusal the leader goes back in its log and tries again";
    Replicated = 2 "Leaders, match_index", "§5.3", "a leader commits only entries that a majority has accepted";
    OwnTerm = 2 "Leaders, last sentence", "§5.4.2", "a leader commits an entry by counting its replicas only if the entry is of the leader's own term";
    OldSnapshot = 13 "InstallSnapshot 1", "§5.1", "a snapshot from a leader of an older term is ignored";
    Ahead = 13 "InstallSnapshot 5 and 8", "§7", "a snapshot never replaces a newer state of the service";
    KeepBehindSnapshot = 13 "InstallSnapshot 6", "§7", "if a snapshot matches the log, the entries after the snapshot are kept";
    DiscardLog = 13 "InstallSnapshot 7", "§7", "a log that conflicts with a snapshot is discarded";
}

/// Counts, for each rule, how often a server obeyed it in a situation where it applied. A count of
/// 0 is no evidence that the servers implement the rule.
pub(crate) struct ObeyedCounts([Cell<u32>; Rule::ALL.len()]);

impl Default for ObeyedCounts {
    fn default() -> Self {
        ObeyedCounts([const { Cell::new(0) }; Rule::ALL.len()])
    }
}

impl ObeyedCounts {
    /// Counts one occasion on which `rule` was obeyed.
    pub(crate) fn increment(&self, rule: Rule) {
        let times = &self.0[rule as usize];
        times.set(times.get().saturating_add(1));
    }

    /// Returns how often `rule` was obeyed.
    pub(crate) fn count(&self, rule: Rule) -> u32 {
        self.0[rule as usize].get()
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Figure {}, {}; {}", self.figure(), self.place_in_figure(), self.section())
    }
}
