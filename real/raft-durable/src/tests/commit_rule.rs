//! The commit rule of a leader whose saves take time.

use super::helpers::*;

/// Dissertation, section 10.2.1: with a disk, a leader counts towards the majority only once its
/// own save has finished.
#[test]
fn a_leader_counts_towards_the_majority_only_after_its_save_finishes() {
    let mut leader = established_leader(5, &[]).saved_later();
    leader.start(command(1, 5));
    for message in take_requests(&mut leader, ELECTION_TIME)
        .iter()
        .filter(|message| [2, 4].contains(&message.to))
    {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    assert_eq!(leader.status().commit_index, 0, "only two of five servers have saved the entry");
    leader.saved(4, 1);
    assert_eq!(
        leader.status().commit_index,
        0,
        "a save from an older term must not count for this entry"
    );
    leader.saved(5, 1);
    assert_eq!(leader.status().commit_index, 1);
    leader.start(command(2, 5));
    leader.saved(5, 2);
    leader.saved(5, 1);
    for message in take_requests(&mut leader, ELECTION_TIME)
        .iter()
        .filter(|message| [2, 4].contains(&message.to))
    {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    assert_eq!(leader.status().commit_index, 2, "a late report of an older save is ignored");
}

/// A majority of followers commits an entry even before the leader's own save has finished.
#[test]
fn a_leader_need_not_be_part_of_the_majority() {
    let mut leader = established_leader(5, &[]).saved_later();
    leader.start(command(1, 5));
    for message in
        take_requests(&mut leader, ELECTION_TIME).iter().filter(|message| message.to != 1)
    {
        deliver_success(&mut leader, message, ELECTION_TIME);
    }
    assert_eq!(leader.status().commit_index, 1);
}
