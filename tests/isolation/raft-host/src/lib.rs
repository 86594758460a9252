//! Connects the solution's Raft to the crate `isolation-host`, for every lab whose servers are replicated.

use cluster::views;
use isolation_host::{HostedRaft, Server};
use isolation_protocol::{Action, Event, NextWakeup, Status};
use raft::Raft;
use tokio::sync::watch;

/// Returns a server that offers these services, and passes the test's calls on to `raft`.
pub fn replicated_server(raft: &Raft, services: labrpc::Server) -> Server {
    Server { raft: Some(Box::new(Solution(raft.clone()))), services, ..Server::default() }
}

struct Solution(Raft);

impl HostedRaft for Solution {
    fn call(&self, event: Event) -> (Option<Action>, NextWakeup) {
        let raft = &self.0;
        let (result, has_work) = match event {
            Event::Start(command) => {
                let (index, term, leads) = raft.start(command);
                // A leader must replicate the command. Any other server has rejected it.
                (Some(Action::Started(index, term, leads)), leads)
            }
            Event::Snapshot { index, snapshot } => {
                raft.snapshot(index, snapshot);
                (None, true)
            }
            Event::GetState => {
                let (term, leads) = raft.get_state();
                (Some(Action::State(term, leads)), false)
            }
            Event::MayInstall { term, index, snapshot } => {
                let may_install = views::may_install_snapshot(raft, term, index, &snapshot);
                (Some(Action::MayInstall(may_install)), false)
            }
            Event::Status => {
                (Some(Action::Status(views::status(raft).map(status_to_message))), false)
            }
            other => unreachable!("{other:?} is not a call of Raft"),
        };
        (result, if has_work { NextWakeup::After(0) } else { NextWakeup::AsBefore })
    }

    fn watch_state(&self) -> Option<watch::Receiver<(u64, bool)>> {
        views::watch_state(&self.0)
    }
}

/// Converts a server's status to the type that is sent to the test process.
fn status_to_message(status: raft::Status) -> Status {
    Status {
        server: status.server as u64,
        role: status.role.to_owned(),
        term: status.term,
        voted_for: status.voted_for.map(|server| server as u64),
        commit_index: status.commit_index,
        last_applied: status.last_applied,
        first_index: status.first_index,
        last_index: status.last_index,
        last_term: status.last_term,
    }
}
