//! Directed checks of a clerk and its service, which the extra tests of Labs 2, 4 and 5 share.

use std::{fmt::Display, panic::Location, pin::pin, time::Duration};

use simulator::{AllowedFaults, RuleGuard, Symptom, finding};
use tokio::time::{sleep, timeout};

use super::{
    api::{Error, GetResult, KvClerk},
    client::result_name,
};
use crate::{Client, Tester};

/// How long a call may take in a directed test when nothing is in its way. It allows for several
/// elections and for slow retries.
pub const CALL_TIME_LIMIT: Duration = Duration::from_secs(10);

/// How long a message is held before it is lost. That is enough to commit a request.
pub(crate) const HOLD_DURATION: Duration = Duration::from_millis(200);

/// A cause that the steps of a directed test prove: its stable ID, and its text.
pub type StatedCause<'a> = (&'static str, &'a str);

impl Tester {
    /// Awaits a call, and fails the test if that takes longer than [`CALL_TIME_LIMIT`].
    #[track_caller]
    pub fn expect_return<T>(
        &self,
        what: &str,
        call: impl Future<Output = T>,
    ) -> impl Future<Output = T> {
        self.judge_return(what, call, || false)
    }

    /// Like [`Tester::expect_return`], but the call decides the test's rule if `is_decisive` holds
    /// when the call returns or its time is up.
    #[track_caller]
    pub fn judge_return<T>(
        &self,
        what: &str,
        call: impl Future<Output = T>,
        is_decisive: impl FnOnce() -> bool,
    ) -> impl Future<Output = T> {
        let caller = Location::caller();
        async move {
            // The call stays alive during the failure, so that the report can show where it waits.
            let mut call = pin!(call);
            let result = timeout(CALL_TIME_LIMIT, &mut call).await;
            let _judging = self.judge_rule_if(is_decisive());
            result.unwrap_or_else(|_| {
                let message = format!("{what} has not returned within {CALL_TIME_LIMIT:?}");
                self.sim().fail_with_symptom_at(Symptom::Waiting, message, caller)
            })
        }
    }

    /// Judges the test's rule while the result lives, if the next checks decide that rule.
    #[must_use]
    pub fn judge_rule_if(&self, is_decisive: bool) -> Option<RuleGuard> {
        is_decisive.then(|| self.sim().judge_rule())
    }

    /// Fails a directed test whose steps prove the cause, usually because the same check has passed
    /// just before the only fault. The report shows `cause` instead of a diagnosis of the trace.
    #[track_caller]
    pub fn fail_with_cause(&self, message: impl Display, (id, cause): StatedCause<'_>) -> ! {
        self.sim().fail_with_stated_cause(message, id, cause)
    }

    /// Awaits `steps` while `lab explore` may inject faults, and then waits for delayed messages.
    pub async fn with_explored_faults(&self, allowed: AllowedFaults, steps: impl Future) {
        self.sim().allow_faults(allowed);
        tokio::select! {
            biased;
            _ = steps => {}
            () = self.sim().sleep_beyond_delays(CALL_TIME_LIMIT) => {
                let message = format!("a call has not returned within {CALL_TIME_LIMIT:?}");
                self.sim().fail_with_symptom(Symptom::Waiting, message)
            }
        }
        sleep(self.sim().allow_faults(AllowedFaults::None)).await;
    }
}

impl<C: KvClerk> Client<C> {
    /// Judges each row of Lab 2's table of answers, without faults.
    pub async fn check_put_rules(&mut self) {
        let tester = self.tester.clone();
        let (wrong, missing) = (Err(Error::Version), Err(Error::NoKey));
        let rows = [(1, missing), (0, Ok(())), (0, wrong), (1, Ok(())), (1, wrong), (3, wrong)];
        let mut stored: GetResult = Err(Error::NoKey);
        if let Ok(found) = tester.expect_return("a Get", self.get("rules")).await {
            let _judging = tester.sim().judge_rule();
            tester.fail_with_cause(
                format!("Before any Put, a Get returned {found:?} instead of ErrNoKey."),
                (
                    "missing_key_found",
                    finding!(
                        "a Get of a missing key succeeds.",
                        remedy: "The server must reply ErrNoKey, and the clerk must wait for that \
                                 reply and return it."
                    ),
                ),
            );
        }
        for (row, (version, expected)) in rows.into_iter().enumerate() {
            let value = format!("row {row}");
            let result = tester.expect_return("a Put", self.put("rules", &value, version)).await;
            let story = format!(
                "The key {}, and a Put with version {version} returned {}",
                stored.as_ref().map_or("was missing".into(), |(_, v)| format!("had version {v}")),
                result_name(&result)
            );
            let judging = tester.sim().judge_rule();
            // A clerk that has had to look for the leader cannot be sure of its first attempts.
            tester.sim().check_with_symptom(
                Symptom::WrongResult,
                result == expected || (result, expected) == (Err(Error::Maybe), wrong),
                format_args!("{story} instead of {}.", result_name(&expected)),
            );
            drop(judging);
            if expected.is_ok() {
                stored = Ok((value, version + 1));
            }
            self.judge_get_after(&format!("{story}."), "rules", &stored, |_| true).await;
        }
    }

    /// Fails the test unless a Get returns `expected`. The message begins with `story`, which tells
    /// in whole sentences what has happened before.
    pub async fn check_get_after(&mut self, story: &str, key: &str, expected: &GetResult) {
        self.judge_get_after(story, key, expected, |_| false).await;
    }

    /// Like [`Client::check_get_after`], but a result that `is_decisive` decides the test's rule.
    pub async fn judge_get_after(
        &mut self,
        story: &str,
        key: &str,
        expected: &GetResult,
        is_decisive: impl FnOnce(&GetResult) -> bool,
    ) {
        let (tester, call) = (self.tester.clone(), format!("{story} The next Get"));
        let found = tester.expect_return(&call, self.get_and_record(key)).await;
        let describe = |result: &GetResult| match result {
            Ok((value, version)) => format!("\"{value:.24}\" with version {version}"),
            Err(error) => error.to_string(),
        };
        let _judging = tester.judge_rule_if(is_decisive(&found));
        tester.sim().check_with_symptom(
            Symptom::WrongResult,
            found == *expected,
            format_args!("{call} returned {} instead of {}.", describe(&found), describe(expected)),
        );
    }

    /// Sends a Put together with `rival`, three times. Only one Put of each pair may succeed.
    pub async fn check_racing_puts(&mut self, rival: &mut Self) {
        let tester = self.tester.clone();
        for client in [&mut *self, &mut *rival] {
            // A clerk of a replicated service finds the leader with this call.
            tester.expect_return("A Get", client.get("raced")).await.ok();
        }
        for version in 0..3 {
            let story = format!("Two clients sent a Put with version {version} at the same time.");
            let (one, other) =
                (self.put("raced", "value", version), rival.put("raced", "value", version));
            let puts = async { tokio::join!(biased; one, other) };
            let results = tester.expect_return(&format!("{story} One of them"), puts).await;
            tester
                .sim()
                .check_rule(results != (Ok(()), Ok(())), format!("{story} Both returned OK."));
            self.check_get_after(&story, "raced", &Ok(("value".into(), version + 1))).await;
        }
    }

    /// Loses the replies of `servers` to a Put and to a Get, first briefly and then for seconds.
    /// Judges whether the Put then returns `ErrVersion`.
    pub async fn check_lost_replies(&mut self, servers: &[String]) {
        let tester = self.tester.clone();
        let ends = self.endpoints.endpoint_names(servers);
        let lose = async |times: u32| {
            for _ in 0..times {
                ends.iter().for_each(|end| tester.net().hold_replies(end));
                sleep(HOLD_DURATION).await;
                ends.iter().for_each(|end| tester.net().lose_held(end));
            }
        };
        tester.expect_return("a Get", self.get("lost")).await.ok();
        for (version, times) in [(0, 1), (1, 20)] {
            let value = format!("after {times} losses");
            let put = tester.expect_return("a Put", self.put("lost", &value, version));
            let ((), result) = tokio::join!(biased; lose(times), put);
            let get = self.check_get("lost", &value, version + 1);
            tokio::join!(biased; lose(times), tester.expect_return("a Get", get));
            let _judging = tester.judge_rule_if(result != Err(Error::NoKey));
            tester.sim().check(
                matches!(result, Ok(()) | Err(Error::Maybe)),
                format_args!(
                    "The replies to a Put were lost for {:?}. The Put took effect, but returned {}.",
                    times * HOLD_DURATION,
                    result_name(&result)
                ),
            );
        }
    }

    /// Loses the requests of a Put to `servers` for a second. The Put must not return OK unless it
    /// has taken effect.
    pub async fn check_lost_requests(&mut self, servers: &[String]) {
        let tester = self.tester.clone();
        let ends = self.endpoints.endpoint_names(servers);
        let lose = async {
            for _ in 0..5 {
                ends.iter().for_each(|end| tester.net().hold_requests(end));
                sleep(HOLD_DURATION).await;
                ends.iter().for_each(|end| tester.net().lose_held(end));
            }
        };
        let put = tester.expect_return("a Put", self.put("unsent", "at last", 0));
        if tokio::join!(biased; lose, put).1.is_ok() {
            tester.expect_return("a Get", self.check_get("unsent", "at last", 1)).await;
        }
    }

    /// Reads a key and tries to write its next version, and records both calls.
    pub async fn read_and_write(&mut self, key: &str) {
        let version = self.get_and_record(key).await.map_or(0, |(_, version)| version);
        // The check of the history judges the result.
        self.put_json(key, (self.endpoints.number(), version), version).await.ok();
    }
}
