//! The milestones of the lab whose solution is the crate `raft`.

use crate::{Milestone, Purpose, Rule};

pub(crate) const ELECTION: &[Milestone] = &[
    Milestone {
        title: "A server asks for votes",
        task: "Each server needs a random election timer, and a term, which `get_state` \
               returns. When the timer expires, the server begins the next term and sends RequestVote \
               to all other servers at once. The replies do not matter yet.",
        section: "ask-for-votes",
        rules: &[
            Rule {
                id: "starts-election",
                purpose: Purpose::Progress,
                statement: "A server that hears from no leader starts an election, and asks all \
                            others for their votes.",
                tests: &["TestAsksForVotes"],
            },
            Rule {
                id: "asks-all-at-once",
                purpose: Purpose::Progress,
                statement: "A candidate does not wait for one reply before it asks the next \
                            server.",
                tests: &["TestAsksAllAtOnce"],
            },
            Rule {
                id: "random-timeouts",
                purpose: Purpose::Progress,
                statement: "Election timeouts are random.",
                tests: &["TestRandomTimeouts"],
            },
        ],
    },
    Milestone {
        title: "A majority elects a leader",
        task: "Let a server grant one vote per term, and adopt the newer term of a request. A \
               candidate becomes the leader once a majority, including itself, has voted for it.",
        section: "win-an-election",
        rules: &[
            Rule {
                id: "needs-majority-of-votes",
                purpose: Purpose::Safety,
                statement: "A candidate needs the votes of a majority of all servers.",
                tests: &["TestMinorityLoses"],
            },
            Rule {
                id: "majority-elects",
                purpose: Purpose::Progress,
                statement: "Any connected majority elects a leader, even if all its servers have \
                            voted before.",
                tests: &["TestMajorityElects"],
            },
            Rule {
                id: "one-vote-per-term",
                purpose: Purpose::Safety,
                statement: "A server votes for at most one candidate per term, and a refusal does \
                            not count as a vote.",
                tests: &["TestOneVotePerTerm"],
            },
        ],
    },
    Milestone {
        title: "Heartbeats keep the leader in office",
        task: "Let the leader keep sending AppendEntries, without entries, to every other server, \
               up to about ten times a second and without waiting for replies. A server that hears \
               from the leader of its term follows it, resets its election timer, and keeps its \
               vote.",
        section: "send-heartbeats",
        rules: &[
            Rule {
                id: "heartbeats-prevent-elections",
                purpose: Purpose::Progress,
                statement: "While nothing fails, heartbeats keep every server from starting an \
                            election.",
                tests: &["TestQuietLeader"],
            },
            Rule {
                id: "heartbeats-do-not-wait",
                purpose: Purpose::Progress,
                statement: "The leader sends the next heartbeat even if the previous one has no \
                            reply yet.",
                tests: &["TestUnansweredHeartbeat"],
            },
            Rule {
                id: "ten-heartbeats-per-second",
                purpose: Purpose::CourseTests,
                statement: "The leader sends each server at most about ten heartbeats per second.",
                tests: &["TestHeartbeatRate"],
            },
            Rule {
                id: "candidate-follows-leader",
                purpose: Purpose::Progress,
                statement: "A candidate that hears from the leader of its term becomes a follower.",
                tests: &["TestCandidateFollows"],
            },
            Rule {
                id: "follower-keeps-vote",
                purpose: Purpose::Safety,
                statement: "A server keeps its vote until its term changes.",
                tests: &["TestFollowerKeepsVote"],
            },
            Rule {
                id: "timeout-outlasts-lost-heartbeat",
                purpose: Purpose::Advice,
                statement: "An election timeout is long enough for one heartbeat to be lost.",
                tests: &["TestLostHeartbeat"],
            },
            Rule {
                id: "first-heartbeat-at-once",
                purpose: Purpose::Advice,
                statement: "A new leader sends its first heartbeats at once.",
                tests: &["TestFirstHeartbeat"],
            },
        ],
    },
    Milestone {
        title: "A successor replaces a lost leader",
        task: "When the leader is cut off, the others must elect a new one without waiting for \
               calls to it. The old leader must step down when it sees the newer term, even if it \
               sees it only in a reply, and so must a candidate.",
        section: "replace-a-lost-leader",
        rules: &[
            Rule {
                id: "successor-does-not-wait",
                purpose: Purpose::Progress,
                statement: "The others elect a successor without waiting for calls to the lost \
                            leader.",
                tests: &["TestSuccessor"],
            },
            Rule {
                id: "newer-term-in-request",
                purpose: Purpose::Safety,
                statement: "A leader steps down when it hears from the leader of a newer term.",
                tests: &["TestNewerTermInRequest"],
            },
            Rule {
                id: "newer-term-in-reply",
                purpose: Purpose::Progress,
                statement: "A leader steps down when a reply has a newer term.",
                tests: &["TestNewerTermInAppendReply"],
            },
            Rule {
                id: "newer-term-in-vote-reply",
                purpose: Purpose::Progress,
                statement: "A candidate adopts a newer term from a reply.",
                tests: &["TestNewerTermInVoteReply"],
            },
        ],
    },
    Milestone {
        title: "Old messages do no harm",
        task: "Reject requests from older terms, and count a vote only in the term in which it was \
               requested. Granting a vote must reset the election timer. Refusing a second vote in \
               one term, or a request from an older term, must not.",
        section: "ignore-old-messages",
        rules: &[
            Rule {
                id: "votes-count-in-their-term",
                purpose: Purpose::Safety,
                statement: "A vote counts only in the term in which it was requested.",
                tests: &["TestVoteOfOldTerm"],
            },
            Rule {
                id: "granted-vote-resets-timer",
                purpose: Purpose::Progress,
                statement: "Granting a vote resets the election timer.",
                tests: &["TestVotePutsElectionOff"],
            },
            Rule {
                id: "refused-vote-keeps-timer",
                purpose: Purpose::Progress,
                statement: "Refusing a second vote in one term does not reset the election timer.",
                tests: &["TestRefusedVotes"],
            },
            Rule {
                id: "old-heartbeat-keeps-timer",
                purpose: Purpose::Progress,
                statement: "A heartbeat from an older term does not reset the election timer.",
                tests: &["TestOldLeaderIgnored"],
            },
            Rule {
                id: "old-vote-request-keeps-timer",
                purpose: Purpose::Progress,
                statement: "A vote request from an older term does not reset the election timer.",
                tests: &["TestOldVoteRequest"],
            },
            Rule {
                id: "older-term-rejected",
                purpose: Purpose::Safety,
                statement: "A heartbeat from an older term changes no term and no role.",
                tests: &["TestOldHeartbeat"],
            },
            Rule {
                id: "elects-after-slow-calls",
                purpose: Purpose::Progress,
                statement: "Elections go on after slow calls.",
                tests: &["TestSlowElection"],
            },
        ],
    },
    Milestone {
        title: "Seven servers elect leaders",
        task: "Spread the election timeouts widely enough that any connected majority of seven \
               servers elects a leader within five seconds, even after split votes.",
        section: "the-official-tests",
        rules: &[Rule {
            id: "elections-end-in-time",
            purpose: Purpose::CourseTests,
            statement: "Each election ends within five seconds, even if the votes are split at \
                        first.",
            tests: &["TestManyElections"],
        }],
    },
];

pub(crate) const LOG: &[Milestone] = &[
    Milestone {
        title: "The leader accepts commands",
        task: "Each server needs a log of entries with a term and a command. On the leader, `start` \
               appends an entry and returns its index, beginning with 1. On any other server, it \
               refuses the command.",
        section: "accept-a-command",
        rules: &[
            Rule {
                id: "start-returns-next-index",
                purpose: Purpose::CourseTests,
                statement: "On the leader, `start` appends an entry and returns its index, \
                            beginning with 1.",
                tests: &["TestLeaderAccepts"],
            },
            Rule {
                id: "only-leader-accepts",
                purpose: Purpose::Safety,
                statement: "On any other server, `start` refuses the command.",
                tests: &["TestOthersRefuse"],
            },
        ],
    },
    Milestone {
        title: "The leader commits a command",
        task: "Send new entries in AppendEntries, let the followers store them at their indices \
               unless the request's term is over, and record what each reply acknowledges. Once a \
               majority has an entry of the leader's term, the leader commits it. It sends \
               committed entries on its apply channel in order, even if the service is slow.",
        section: "commit-on-the-leader",
        rules: &[
            Rule {
                id: "commit-with-majority",
                purpose: Purpose::Safety,
                statement: "The leader copies an entry of its own term to a majority, and delivers \
                            it then, but no sooner.",
                tests: &["TestLeaderCommits"],
            },
            Rule {
                id: "entries-stored-at-their-indices",
                purpose: Purpose::Safety,
                statement: "A follower stores entries at their indices, so a request that arrives \
                            twice does no harm.",
                tests: &["TestRepeatedRequest"],
            },
            Rule {
                id: "match-index-from-request",
                purpose: Purpose::Safety,
                statement: "A success acknowledges only the entries of its own request.",
                tests: &["TestLogGrowsMeanwhile"],
            },
            Rule {
                id: "next-index-advances",
                purpose: Purpose::CourseTests,
                statement: "After a success, the leader sends only later entries.",
                tests: &["TestSentOnce"],
            },
            Rule {
                id: "commit-own-term-only",
                purpose: Purpose::Safety,
                statement: "An entry of an older term is committed only together with a later \
                            entry of the leader's own term.",
                tests: &["TestOldEntryWaits"],
            },
            Rule {
                id: "delivery-survives-busy-service",
                purpose: Purpose::Safety,
                statement: "Every committed entry is delivered once and in order, even if the \
                            service is busy for a while.",
                tests: &["TestBusyService"],
            },
            Rule {
                id: "old-leaders-entries-rejected",
                purpose: Purpose::Safety,
                statement: "A follower rejects entries sent in an older term.",
                tests: &["TestOldLeadersEntry"],
            },
        ],
    },
    Milestone {
        title: "Every server delivers the commands",
        task: "Tell the followers the leader's commit index. They deliver the committed entries, \
               and no others, without waiting for a further command.",
        section: "deliver-on-every-server",
        rules: &[
            Rule {
                id: "followers-deliver",
                purpose: Purpose::Progress,
                statement: "Followers deliver committed entries without waiting for a further \
                            command.",
                tests: &["TestFollowersDeliver"],
            },
            Rule {
                id: "followers-wait-for-commit",
                purpose: Purpose::Safety,
                statement: "A follower delivers only entries that the leader has committed.",
                tests: &["TestFollowersWait"],
            },
            Rule {
                id: "busy-leader-sends-heartbeats",
                purpose: Purpose::Advice,
                statement: "A follower that is slow to reply gets heartbeats even while commands \
                            keep arriving.",
                tests: &["TestBusyLeader"],
            },
        ],
    },
    Milestone {
        title: "A follower catches up",
        task: "A server refuses its vote to a candidate whose log is behind its own. A follower \
               rejects a request whose previous entry it lacks, but still resets its election \
               timer. The leader then tries again from an earlier index.",
        section: "catch-up",
        rules: &[
            Rule {
                id: "no-vote-for-shorter-log",
                purpose: Purpose::Safety,
                statement: "A server refuses its vote to a candidate whose log has the same last \
                            term but is shorter.",
                tests: &["TestShorterLogLoses"],
            },
            Rule {
                id: "no-vote-for-older-log",
                purpose: Purpose::Safety,
                statement: "A server refuses its vote to a candidate whose last term is older, \
                            however long its log is.",
                tests: &["TestOlderLogLoses"],
            },
            Rule {
                id: "newer-log-gets-vote",
                purpose: Purpose::Progress,
                statement: "A newer last term counts as more up to date, even in a shorter log.",
                tests: &["TestNewerLogWins"],
            },
            Rule {
                id: "rejection-backs-up",
                purpose: Purpose::Safety,
                statement: "A follower rejects any request whose previous entry it lacks, even a \
                            heartbeat, and the leader tries again from an earlier index.",
                tests: &["TestMissedEntries"],
            },
            Rule {
                id: "rejected-entries-reset-timer",
                purpose: Purpose::Progress,
                statement: "A request from the current leader resets the election timer even if it \
                            is rejected.",
                tests: &["TestRefusedEntries"],
            },
            Rule {
                id: "newer-term-keeps-timer",
                purpose: Purpose::Advice,
                statement: "A newer term alone does not reset a follower's election timer.",
                tests: &["TestElectableWins"],
            },
        ],
    },
    Milestone {
        title: "Only conflicting entries are replaced",
        task: "A follower deletes entries that conflict with the leader's, and no others, even if \
               a request arrives late. It commits no further than the last entry of a request. A \
               leader counts no acknowledgement from an earlier term.",
        section: "replace-conflicting-entries",
        rules: &[
            Rule {
                id: "conflicts-are-replaced",
                purpose: Purpose::Safety,
                statement: "An entry whose term differs from the leader's is replaced, and all \
                            that follow are deleted.",
                tests: &["TestConflictReplaced"],
            },
            Rule {
                id: "late-request-deletes-nothing",
                purpose: Purpose::Safety,
                statement: "A follower deletes no entries unless they conflict.",
                tests: &["TestLatePrefix"],
            },
            Rule {
                id: "commit-stops-at-request",
                purpose: Purpose::Safety,
                statement: "A follower commits only entries that it knows to match the leader's.",
                tests: &["TestCommitLimit"],
            },
            Rule {
                id: "old-acknowledgements-ignored",
                purpose: Purpose::Safety,
                statement: "A leader counts no acknowledgement from an earlier term.",
                tests: &["TestOldAcks"],
            },
            Rule {
                id: "replicates-after-slow-call",
                purpose: Purpose::Progress,
                statement: "Replication goes on after a slow call.",
                tests: &["TestSlowEntry"],
            },
        ],
    },
    Milestone {
        title: "Replication is quick and economical",
        task: "Send each new entry at once, but stay within the tests' limits on RPCs and bytes. \
               Repair fifty conflicting entries within ten seconds. Make `start` and `get_state` \
               safe to call from several threads.",
        section: "the-official-tests",
        rules: &[
            Rule {
                id: "few-rpcs-and-bytes",
                purpose: Purpose::CourseTests,
                statement: "The servers stay within the tests' limits on RPCs and bytes.",
                tests: &["TestCount", "TestRPCBytes"],
            },
            Rule {
                id: "repair-in-time",
                purpose: Purpose::CourseTests,
                statement: "Fifty conflicting entries are repaired within ten seconds.",
                tests: &["TestBackup"],
            },
            Rule {
                id: "calls-are-atomic",
                purpose: Purpose::Safety,
                statement: "`start` and `get_state` are each one atomic step.",
                tests: &["TestPreemptedStart", "TestPreemptedGetState"],
            },
            Rule {
                id: "quick-commit",
                purpose: Purpose::NextLabTests,
                statement: "The leader delivers a command within 33 ms on average, so it cannot \
                            wait for the next heartbeat to send it.",
                tests: &["TestQuickCommit"],
            },
        ],
    },
];

pub(crate) const PERSISTENCE: &[Milestone] = &[
    Milestone {
        title: "The term survives a crash",
        task: "Save the term and the vote with the persister when an election changes them, before \
               the vote is sent. Read them back after a restart.",
        section: "save-the-term-and-the-vote",
        rules: &[
            Rule {
                id: "term-is-saved",
                purpose: Purpose::Safety,
                statement: "A restarted server continues in the term that it was in.",
                tests: &["TestTermSurvives"],
            },
            Rule {
                id: "vote-is-saved",
                purpose: Purpose::Safety,
                statement: "A vote that has been sent survives a crash.",
                tests: &["TestVoterRestarts"],
            },
        ],
    },
    Milestone {
        title: "The log survives a crash",
        task: "Save and restore the log too, on the leader as well as on the followers. A \
               restarted server delivers its commands again from index 1.",
        section: "save-the-log",
        rules: &[
            Rule {
                id: "restart-delivers-again",
                purpose: Purpose::CourseTests,
                statement: "A restarted server delivers its commands again from index 1.",
                tests: &["TestDeliversAgain"],
            },
            Rule {
                id: "follower-saves-entries",
                purpose: Purpose::Safety,
                statement: "Entries that a follower has acknowledged survive its crash.",
                tests: &["TestFollowerSaves"],
            },
            Rule {
                id: "leader-saves-entries",
                purpose: Purpose::Safety,
                statement: "Entries that the leader has committed survive its crash.",
                tests: &["TestLeaderSaves"],
            },
        ],
    },
    Milestone {
        title: "A crash at any moment loses nothing",
        task: "Save every change before a message reveals it, including a replaced entry, a term \
               from a rejected request or from a reply, and a vote in a term that is already \
               saved.",
        section: "crash-at-any-moment",
        rules: &[
            Rule {
                id: "replaced-entry-is-saved",
                purpose: Purpose::Safety,
                statement: "An entry that replaces another is saved, although the log has not \
                            grown.",
                tests: &["TestReplacedEntrySaved"],
            },
            Rule {
                id: "term-of-rejection-is-saved",
                purpose: Purpose::Safety,
                statement: "A term that comes with a rejected request is saved.",
                tests: &["TestRefusalSavesTerm"],
            },
            Rule {
                id: "term-of-reply-is-saved",
                purpose: Purpose::Safety,
                statement: "A term that comes with a reply is saved.",
                tests: &["TestReplySavesTerm"],
            },
            Rule {
                id: "vote-in-known-term-is-saved",
                purpose: Purpose::Safety,
                statement: "A vote is saved even if its term was saved before.",
                tests: &["TestVoteAloneSaved"],
            },
            Rule {
                id: "state-only-in-persister",
                purpose: Purpose::Safety,
                statement: "A server restores its state only from its own persister.",
                tests: &["TestTwoGroups"],
            },
        ],
    },
    Milestone {
        title: "The leader backs up quickly",
        task: "Let the leader skip many conflicting entries after one rejection. For example, the \
               rejection can say where the logs may still match.",
        section: "back-up-quickly",
        rules: &[Rule {
            id: "back-up-quickly",
            purpose: Purpose::CourseTests,
            statement: "One rejection lets the leader skip many conflicting entries.",
            tests: &["TestLongConflict"],
        }],
    },
    Milestone {
        title: "Raft works on an unreliable network",
        task: "Keep agreeing while messages are lost and replies are delayed by up to two seconds.",
        section: "the-official-tests",
        rules: &[Rule {
            id: "agrees-despite-lost-messages",
            purpose: Purpose::Progress,
            statement: "The servers keep agreeing while the network loses and delays messages.",
            tests: &["TestUnreliableAgree"],
        }],
    },
];

pub(crate) const SNAPSHOTS: &[Milestone] = &[
    Milestone {
        title: "A snapshot trims the log",
        task: "Let the log begin at any index. `snapshot` ignores an outdated index, and otherwise \
               discards the entries up to it, remembers that entry's index and term, and saves the \
               snapshot together with the Raft state. Votes, requests and rejections must still \
               work on a trimmed log.",
        section: "trim-the-log",
        rules: &[
            Rule {
                id: "snapshot-trims-log",
                purpose: Purpose::CourseTests,
                statement: "`snapshot` stores the snapshot, and trims the saved log.",
                tests: &["TestLogTrimmed"],
            },
            Rule {
                id: "snapshot-and-log-saved-together",
                purpose: Purpose::Safety,
                statement: "The trimmed log and the snapshot are saved in one step.",
                tests: &["TestSavedTogether"],
            },
            Rule {
                id: "older-snapshot-call-ignored",
                purpose: Purpose::Safety,
                statement: "`snapshot` ignores an index that is not beyond the current snapshot.",
                tests: &["TestOlderSnapshotCall"],
            },
            Rule {
                id: "snapshot-keeps-last-term",
                purpose: Purpose::Safety,
                statement: "The index and term of the snapshot's last entry take the place of that \
                            entry.",
                tests: &["TestVoterWithEmptyLog", "TestTrimmedInLaterTerm"],
            },
            Rule {
                id: "request-inside-snapshot",
                purpose: Purpose::Progress,
                statement: "A follower makes progress even if a request begins inside its \
                            snapshot.",
                tests: &["TestRequestInSnapshot"],
            },
            Rule {
                id: "back-up-stops-at-snapshot",
                purpose: Purpose::Progress,
                statement: "A leader with a trimmed log still backs up over conflicting entries.",
                tests: &["TestBackUpAfterTrim"],
            },
        ],
    },
    Milestone {
        title: "A server restarts from its snapshot",
        task: "After a restart, the service reads the snapshot itself. Raft continues with the \
               entry after the snapshot, and keeps the snapshot when it saves again.",
        section: "restart-from-a-snapshot",
        rules: &[
            Rule {
                id: "saves-keep-snapshot",
                purpose: Purpose::Safety,
                statement: "Later saves keep the stored snapshot.",
                tests: &["TestSnapshotKept"],
            },
            Rule {
                id: "restart-resumes-after-snapshot",
                purpose: Purpose::Safety,
                statement: "A restarted server knows its snapshot's last index and term, and \
                            continues with the next entry.",
                tests: &["TestResumesAfterTrim"],
            },
        ],
    },
    Milestone {
        title: "A lagging follower gets a snapshot",
        task: "If a follower needs an entry that the leader has discarded, the leader sends \
               InstallSnapshot instead, until it gets a reply. Unless its term is over, the \
               follower treats it as a heartbeat, saves the snapshot, and delivers it. Both then \
               continue with the entries that follow it.",
        section: "send-a-snapshot",
        rules: &[
            Rule {
                id: "snapshot-is-sent",
                purpose: Purpose::Progress,
                statement: "A follower that needs a discarded entry gets the leader's snapshot, \
                            and delivers it.",
                tests: &["TestSnapshotSent"],
            },
            Rule {
                id: "installed-snapshot-is-saved",
                purpose: Purpose::Safety,
                statement: "The follower saves the leader's snapshot.",
                tests: &["TestInstalledIsSaved"],
            },
            Rule {
                id: "entries-follow-snapshot",
                purpose: Purpose::Progress,
                statement: "Both sides then continue with the entry after the snapshot.",
                tests: &["TestGoesOnAfterInstall"],
            },
            Rule {
                id: "snapshot-delivered-in-order",
                purpose: Purpose::Safety,
                statement: "A snapshot is delivered before the entries that follow it.",
                tests: &["TestSnapshotInOrder"],
            },
            Rule {
                id: "lost-snapshot-is-resent",
                purpose: Purpose::Progress,
                statement: "The leader sends the snapshot again if no reply arrives.",
                tests: &["TestLostSnapshot"],
            },
            Rule {
                id: "snapshot-is-heartbeat",
                purpose: Purpose::Progress,
                statement: "A follower adopts the leader's term, and starts no election, while \
                            snapshots keep arriving.",
                tests: &["TestSnapshotResetsTimer"],
            },
            Rule {
                id: "old-leaders-snapshot-rejected",
                purpose: Purpose::Safety,
                statement: "A follower rejects a snapshot sent in an older term.",
                tests: &["TestOldLeadersSnapshot"],
            },
        ],
    },
    Milestone {
        title: "Late snapshots do no harm",
        task: "A snapshot must not roll the service back, or remove matching entries that follow \
               it, but it replaces a log that conflicts with it. A late reply acknowledges only \
               the snapshot that was sent, and only in the same term.",
        section: "ignore-late-snapshots",
        rules: &[
            Rule {
                id: "old-snapshot-ignored",
                purpose: Purpose::Safety,
                statement: "A follower does not go back to a snapshot that ends before an entry \
                            which it has delivered.",
                tests: &["TestSnapshotTwice"],
            },
            Rule {
                id: "snapshot-keeps-matching-entries",
                purpose: Purpose::Safety,
                statement: "If the log has the snapshot's last entry, with the same index and \
                            term, the entries after it stay.",
                tests: &["TestSnapshotOfPrefix"],
            },
            Rule {
                id: "snapshot-replaces-conflicting-log",
                purpose: Purpose::Safety,
                statement: "If the log does not have the snapshot's last entry, the whole log is \
                            discarded.",
                tests: &["TestConflictDropped"],
            },
            Rule {
                id: "reply-means-snapshot-sent",
                purpose: Purpose::Progress,
                statement: "A reply acknowledges only the snapshot that was sent.",
                tests: &["TestNewerSnapshotMeanwhile"],
            },
            Rule {
                id: "old-snapshot-reply-ignored",
                purpose: Purpose::Progress,
                statement: "A reply to an earlier term's snapshot acknowledges nothing.",
                tests: &["TestRefusedSnapshot"],
            },
            Rule {
                id: "replicates-after-slow-snapshot",
                purpose: Purpose::Progress,
                statement: "Replication goes on after a slow snapshot.",
                tests: &["TestSlowSnapshot"],
            },
        ],
    },
    Milestone {
        title: "Snapshots survive crashes and lost messages",
        task: "Keep every server's Raft state below 2000 bytes, on followers too, and despite \
               crashes and lost messages.",
        section: "the-official-tests",
        rules: &[Rule {
            id: "raft-state-stays-small",
            purpose: Purpose::CourseTests,
            statement: "Every server's Raft state stays below 2000 bytes.",
            tests: &["TestSnapshotBasic"],
        }],
    },
];
