//! Unit tests of Figures 2 and 13 of the extended Raft paper, in more detail than the milestones'
//! tests. They call a single `Core` directly, and may rely on our solution's choices.
//!
//! The server under test is always number 0 of five. Logs are written as the terms of their
//! entries.

mod append_entries;
mod append_entries_leader;
mod helpers;
mod install_snapshot;
mod install_snapshot_leader;
mod request_vote;
mod rules_all_servers;
mod rules_candidates;
mod rules_followers;
mod rules_leaders;
mod rules_leaders_commit;
mod state;
