#[cfg(feature = "faults")]
mod durability;
#[cfg(feature = "faults")]
mod large_requests;

use labgob::layout;

use super::pieces::{PieceServiceRequest, PieceServiceResponse};

/// Pins the wire format of protocol 4. If it changes after a release, raise
/// `labrpc::tcp::PROTOCOL`.
#[test]
fn the_wire_format_of_pieces_is_unchanged() {
    let request = "\
one of
  Take: fields
    directory: u64
    piece: fields
      request: one of
        Entry: fields
          term: u64
          leader_id: u64
          prev_log_index: u64
          prev_log_term: u64
          entries: list
            fields
              term: u64
              command: bytes
          leader_commit: u64
        Snapshot: fields
          term: u64
          leader_id: u64
          last_included_index: u64
          last_included_term: u64
          data: bytes
      offset: u64
      done: bool
";
    let reply = "\
one of
  Take: one of
    Part: u64
    All: one of
      Entry: fields
        term: u64
        success: bool
        conflict: option
          fields
            conflict_index: u64
            conflict_term: u64
      Snapshot: fields
        term: u64
    Refused: nothing
";
    assert_eq!(layout::<PieceServiceRequest>(), request);
    assert_eq!(layout::<PieceServiceResponse>(), reply);
}
