//! Describes servers to the Redis front end, which is the crate `redis-front-end`.

use futures::future::BoxFuture;
use redis_front_end::{LocalServer, NodeStatus};

use crate::status::{ServerStatus, StatusReporter, UNRESPONSIVE_ROLE};

impl LocalServer for StatusReporter {
    fn status(&self) -> BoxFuture<'_, NodeStatus> {
        Box::pin(async { self.report().await.into() })
    }

    fn size_limit(&self) -> Option<usize> {
        self.raft.persister().bytes_max()
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.raft.persister().has_room(bytes)
    }
}

impl From<ServerStatus> for NodeStatus {
    fn from(status: ServerStatus) -> NodeStatus {
        let ServerStatus { name, role, term, commit_index, last_applied, redis, .. } = status;
        let is_down = role == UNRESPONSIVE_ROLE;
        NodeStatus { name, is_down, role, term, commit_index, last_applied, address: redis }
    }
}
