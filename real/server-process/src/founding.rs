//! Founds a new group. Empty directories may also be volumes that are not mounted, so the servers
//! wait for the operator to say that the group is new.

use std::time::Duration;

use anyhow::{bail, ensure};
use futures::future::join_all;
use labrpc::{End, Service};
use raft_durable::{DurableRaft, GroupReport};
use tarpc::{context, server::Serve};
use tokio::time::{Instant, sleep, timeout};

use crate::{Usage, status};

/// How long to wait for one answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between two looks at the servers.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long a server with an empty directory may need to learn that its group exists.
pub const TIME_TO_FIND_GROUP: Duration = Duration::from_millis(500);

/// The RPC of `kvctl init`.
#[tarpc::service]
trait FoundingService {
    /// Calls [`DurableRaft::allow_founding`].
    async fn allow();
}

impl FoundingService for DurableRaft {
    async fn allow(self, _: context::Context) {
        self.allow_founding();
    }
}

/// Returns the service through which [`found_group`] reaches a server.
pub(crate) fn founding_service(raft: &DurableRaft) -> Service {
    let raft = raft.clone();
    Service::new("FoundingService", move |context, request| {
        FoundingService::serve(raft.clone()).serve(context, request)
    })
}

/// The part of a cluster that `kvctl init` founds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FoundedPart {
    /// The only group of Lab 3.
    Group,
    /// The controller of Lab 4.
    Controller,
}

impl FoundedPart {
    /// Explains why servers with empty directories serve nothing.
    pub fn describe_unfounded(self) -> String {
        let (part, flag) = match self {
            FoundedPart::Group => ("group", "--servers"),
            FoundedPart::Controller => ("controller", "--controller"),
        };
        format!(
            "no server with data of the {part} has been found. If the {part} is new, run `kvctl \
             {flag} HOST:PORT,… init` once. Otherwise start its servers on their original data \
             directories, or all of them on those that `kvctl restore` has written"
        )
    }
}

/// The result of [`found_group`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Founding {
    /// The group is new, and has a leader. Several concurrent calls may all get this result.
    Done,
    /// The server at this position already belongs to a founded group, so nothing was changed.
    AlreadyFounded(usize),
}

/// Founds the group that consists of `servers`, once all of them answer and none has data.
///
/// # Errors
/// Returns an error if the list is not the whole group, or `time_limit` has passed.
///
/// # Cancel safety
/// If the future is dropped, the group may still be founded. Calling this again is harmless.
pub async fn found_group(servers: &[End], time_limit: Duration) -> anyhow::Result<Founding> {
    let (deadline, mut has_begun) = (Instant::now() + time_limit, false);
    loop {
        let reports = ask_all(servers).await;
        let is_founded =
            |report: &Option<GroupReport>| report.as_ref().is_some_and(|it| it.is_founded);
        if !has_begun && let Some(server) = reports.iter().position(is_founded) {
            return Ok(Founding::AlreadyFounded(server));
        }
        if let Some(report) = reports.iter().flatten().find(|it| it.servers != servers.len()) {
            bail!(Usage(format!(
                "the group has {} servers, but the list has {}. Nothing was changed",
                report.servers,
                servers.len()
            )));
        }
        if reports.iter().all(is_founded) {
            if status::leader(status::ask(servers).await.iter().flatten()).is_some() {
                return Ok(Founding::Done);
            }
        } else if reports.iter().all(Option::is_some) {
            has_begun = true;
            join_all(servers.iter().map(async |server| {
                let server = FoundingServiceClient::from(server.client());
                // A call that fails is repeated in the next round.
                timeout(ANSWER_TIMEOUT, server.allow(context::current())).await.ok();
            }))
            .await;
        }
        if Instant::now() >= deadline {
            let seconds = time_limit.as_secs();
            ensure!(
                has_begun,
                "not all servers have answered within {seconds} s. Nothing was changed"
            );
            bail!(
                "the servers have not formed a group within {seconds} s. Check that they have the \
                 same --peers and can reach each other, and run this command again"
            );
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Asks all servers about their group. The result has `None` for each that does not answer in time.
///
/// # Cancel safety
/// The future changes nothing, so it can be dropped at any time.
pub async fn ask_all(servers: &[End]) -> Vec<Option<GroupReport>> {
    let ask = async |server| timeout(ANSWER_TIMEOUT, GroupReport::ask(server)).await.ok()?;
    join_all(servers.iter().map(ask)).await
}

/// Returns whether some servers have answered, and none of them knows a founded group.
pub fn are_unfounded(reports: &[Option<GroupReport>]) -> bool {
    let mut answers = reports.iter().flatten().peekable();
    answers.peek().is_some() && answers.all(|report| !report.is_founded)
}
