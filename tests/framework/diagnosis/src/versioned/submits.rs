//! Follows a call of `submit`, in the tests of `rsm`, to the log entry that answered it.

use trace::EventKind;

use crate::{
    Diagnosis,
    calls::Call,
    contents::Entry,
    evidence::{Evidence, Findings},
};

impl<'a> Call<'a> {
    /// Returns the server in a call such as `submit(Inc) on server-0-1`.
    fn submitting_server(&self) -> &'a str {
        self.op.rsplit(' ').next().unwrap_or_default()
    }

    /// Returns the counter's value that the call has returned.
    fn counter_value(&self) -> Option<u64> {
        self.answer.as_ref()?.output.parse().ok()
    }

    fn has_failed(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.output == "an error")
    }
}

impl Evidence<'_> {
    /// Diagnoses the call of `submit` that a failure is about.
    pub(super) fn diagnose_submits(&self, failure: &str, is_waiting: bool) -> Option<Diagnosis> {
        let is_in_minority = |call: &&Call<'_>| call.op.contains("Dec");
        let mut findings = Findings::default();
        let (call, cause) = if failure.starts_with("Dec's in minority") {
            let call = self.calls.iter().find(is_in_minority)?;
            let cause = "submit gave up on a leader that was cut off and had not learned of a new term. It \
                         must not use a timeout, and such a leader must not step down by itself.";
            (call, Some(cause.to_owned()))
        } else if let Some(call) = self
            .calls
            .iter()
            .filter(is_in_minority)
            .find(|call| call.answer.is_some() && !call.has_failed())
        {
            (call, self.diagnose_foreign_output(call, &mut findings))
        } else if is_waiting {
            let call = self.calls.iter().find(|call| call.answer.is_none())?;
            (call, self.diagnose_stuck_submit(call, &mut findings))
        } else {
            let (earlier, call) = self.first_repeated_value()?;
            findings.add_line(
                earlier.returned_at()?,
                format!("{} returns {}", earlier.op, earlier.counter_value()?),
            );
            (call, self.diagnose_repeated_value(earlier, call, &mut findings))
        };
        findings.add_line(call.at, format!("the test calls {}", call.op));
        if let Some(entry) = self.first_entry_after(call) {
            findings.add_line(entry.at, self.describe_entry(entry, "its next command"));
        }
        let result = call.answer.as_ref().map_or("has not returned".to_owned(), |answer| {
            findings.add_line(answer.at, format!("the call returns {}", answer.output));
            format!("returned {}", answer.output)
        });
        Some(Diagnosis::new(format!("{} {result}", call.op), findings, cause))
    }

    /// Returns the first entry that the call's server sent after the call. Of several concurrent
    /// calls, it belongs to the first.
    fn first_entry_after(&self, call: &Call<'_>) -> Option<&Entry<'_>> {
        let server = call.submitting_server();
        self.contents
            .log(server)?
            .entries
            .iter()
            .find(|entry| entry.server == server && entry.at >= call.at)
    }

    /// Returns an increment, and the first one after it that did not return a higher value.
    fn first_repeated_value(&self) -> Option<(&Call<'_>, &Call<'_>)> {
        let increments: Vec<_> =
            self.calls.iter().filter(|call| call.counter_value().is_some()).collect();
        increments.windows(2).map(|pair| (pair[0], pair[1])).find(|(earlier, call)| {
            earlier.has_returned_before(call.at.event)
                && call.counter_value() <= earlier.counter_value()
        })
    }

    fn diagnose_foreign_output(&self, call: &Call<'_>, findings: &mut Findings) -> Option<String> {
        // Only an increment returns a value, and this call's command is not one.
        call.counter_value()?;
        let log = self.contents.log(call.submitting_server());
        if let Some(other) = log.and_then(|log| log.replacing_entry(self.first_entry_after(call)?))
        {
            findings.add_line(other.at, self.describe_entry(other, "another command"));
        }
        Some(
            "submit returned the output of another leader's command. It must check that the applied \
             entry is its own, by its term or by an ID that is unique across all servers."
                .to_owned(),
        )
    }

    fn diagnose_repeated_value(
        &self,
        earlier: &Call<'_>,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let server = call.submitting_server();
        let (restart, _) =
            self.last_crash_event(server).filter(|(at, _)| (earlier.at..call.at).contains(at))?;
        if let Some(restore) = self.snapshot_restores(server).last() {
            findings.add_line(restore.at, restore.describe());
            return None;
        }
        findings.add_line(restart, format!("{server} restarts without a snapshot"));
        Some(
            "after the restart, submit did not return the output of its own entry in the whole log. \
             All earlier entries must be applied again, and none of them may answer a new call, so \
             IDs must not repeat after a restart."
                .to_owned(),
        )
    }

    fn diagnose_stuck_submit(&self, call: &Call<'_>, findings: &mut Findings) -> Option<String> {
        let server = call.submitting_server();
        findings.blocked.push(server.to_owned());
        if matches!(self.last_crash_event(server), Some((_, EventKind::Crashes))) {
            return None;
        }
        let (log, entry) = (self.contents.log(server)?, self.first_entry_after(call)?);
        let own =
            || log.entries.iter().filter(|other| other.server == server && other.at >= call.at);
        if own().all(|entry| entry.committed.is_some()) {
            return Some(format!(
                "all entries that {server} has sent are committed, but submit still waits. Either the \
                 server has stopped applying entries, or the result did not reach this call."
            ));
        }
        let leader = log.leader.filter(|leader| leader.term > entry.term)?;
        let mut requests = self.messages_sent_since(leader.since.event).iter();
        let heard = requests.find_map(|message| {
            message.returned.filter(|_| (message.from, message.to) == (leader.server, server))
        })?;
        let text =
            format!("{server} answers {}, the leader of term {}", leader.server, leader.term);
        findings.add_line(self.moment_of_event(heard), text);
        Some(format!(
            "submit keeps waiting although {server} has learned of a newer term. Its index may get \
             another entry or none, so it must watch Raft::get_state and fail when the term changes."
        ))
    }
}
