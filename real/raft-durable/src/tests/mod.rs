mod commit_rule;
mod durability;
mod flow_control;
#[expect(dead_code, reason = "the lab's tests use the other helpers")]
#[path = "../../../../raft/tests/reference/figure2/helpers.rs"]
mod helpers;
mod large_requests;
mod storage_kinds;

use labgob_layout::layout;
use raft::{
    append_entries::{AppendEntriesArgs, AppendEntriesReply},
    install_snapshot::{InstallSnapshotArgs, InstallSnapshotReply},
    request_vote::{RequestVoteArgs, RequestVoteReply},
    rpc::{RaftService, RaftServiceClient, RaftServiceRequest, RaftServiceResponse},
};
use tarpc::{
    client::{RpcError, stub::Stub},
    context::Context,
};

use crate::{
    DurableRaft,
    peer::ORIGINAL_DIRECTORY,
    pieces::{PieceServiceRequest, PieceServiceResponse},
    rejoin::RejoinService,
};

/// Passes requests to a server's handler directly, without a network.
struct DirectEnd(DurableRaft);

impl Stub for DirectEnd {
    type Req = RaftServiceRequest;
    type Resp = RaftServiceResponse;

    async fn call(&self, context: Context, request: Self::Req) -> Result<Self::Resp, RpcError> {
        Ok(self.0.clone().raft(context, ORIGINAL_DIRECTORY, request).await)
    }
}

impl RaftService for DurableRaft {
    async fn request_vote(self, context: Context, args: RequestVoteArgs) -> RequestVoteReply {
        RaftServiceClient::from(DirectEnd(self)).request_vote(context, args).await.expect("a reply")
    }

    async fn append_entries(self, context: Context, args: AppendEntriesArgs) -> AppendEntriesReply {
        let client = RaftServiceClient::from(DirectEnd(self));
        client.append_entries(context, args).await.expect("a reply")
    }

    async fn install_snapshot(
        self,
        context: Context,
        args: InstallSnapshotArgs,
    ) -> InstallSnapshotReply {
        let client = RaftServiceClient::from(DirectEnd(self));
        client.install_snapshot(context, args).await.expect("a reply")
    }
}

/// Pins the wire format of pieces. If it changes after a release, raise
/// `labrpc_tcp::PROTOCOL`.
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
