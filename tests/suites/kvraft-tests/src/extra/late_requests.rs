//! An extra test in which requests arrive after their clients have received a reply. It sets up
//! cases that random delays seldom produce.

use std::{pin::pin, time::Duration};

use clients::Story;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::sleep;

use crate::harness::{Config, Settings, text_to_append};

pub(super) const CASES: &[Case] = cases! {
    "3A" Extra "TestLateRequestsStrict3A" late_requests_3a "Test: copies of a request arrive after it was answered (3A)";
};

/// How often a test polls for a condition.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// After this time, a late request has either been executed or never will be.
const LATE_REQUEST_EXECUTION_TIME_MAX: Duration = Duration::from_millis(200);

/// Runs a call while holding back its first attempt on `end`.
async fn hold_first_attempt<T>(cfg: &Config, end: &str, call: impl Future<Output = T>) -> T {
    let before = cfg.net().kept(end);
    cfg.net().keep_requests(end, 0);
    let mut call = pin!(call);
    loop {
        tokio::select! {
            biased;
            done = &mut call => {
                cfg.net().keep_no_requests(end);
                return done;
            }
            () = sleep(POLL_INTERVAL) => {
                if cfg.net().kept(end) > before {
                    cfg.net().keep_no_requests(end);
                }
            }
        }
    }
}

/// Delivers the held requests one at a time, and fails if that changes the `value` of the key `k`.
/// This decides the test's rule if a request was held for `server`, and that server still leads.
async fn deliver_held_requests(cfg: &Config, story: &Story, server: usize, end: &str, value: &str) {
    let mut reader = cfg.make_client(&cfg.all_server_ids());
    story.check_value("k", &story.complete("A Get", reader.get("k")).await, value);
    let is_arranged = cfg.net().kept(end) > 0 && cfg.leader() == Some(server);
    while cfg.net().kept(end) > 0 {
        cfg.net().deliver_kept_all_the_same(end, 1);
        sleep(LATE_REQUEST_EXECUTION_TIME_MAX).await;
    }
    story.add("The delayed requests arrived afterwards.");
    let got = story.complete("A Get", reader.get("k")).await;
    let _judging = is_arranged.then(|| cfg.sim().judge_rule());
    story.check_value("k", &got, value);
    story.clear();
}

/// Goal: a request that has been answered has no further effect, however late it arrives and
/// whatever late requests precede it.
/// Method: the first attempts of one client's Get and Append are held back, and their retries are
/// executed. Both held requests arrive after none, one or two more Appends of that client. The same
/// is done with a Put that another client's Put has overwritten.
/// Error: duplicates are detected only by comparing with the last request or the last write, or
/// only Appends are remembered.
async fn late_requests_3a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let (mut late, mut other) =
        (cfg.make_client(&cfg.all_server_ids()), cfg.make_client(&cfg.all_server_ids()));
    let story = Story::new(&sim);
    story.complete("The first Put", late.put("k", "")).await;
    let mut value = String::new();
    for round in 0..3 {
        let leader = cfg.leader().unwrap_or(0);
        let end = cfg.name_of_clerk_endpoint(late.number(), leader);
        hold_first_attempt(&cfg, &end, late.get("k")).await;
        let text = text_to_append(0, round);
        hold_first_attempt(&cfg, &end, late.append("k", &text)).await;
        value += &text;
        story.add(format!(
            "A client's Get and its Append(k, {text:?}) returned, although the network had delayed \
             their first attempts."
        ));
        for _ in 0..round {
            story.complete("Its next Append", late.append("k", "+")).await;
            story.add("Its next Append(k, \"+\") returned.");
            value += "+";
        }
        deliver_held_requests(&cfg, &story, leader, &end, &value).await;
        hold_first_attempt(&cfg, &end, late.put("k", "an old one")).await;
        value = format!("of round {round} ");
        other.put("k", &value).await;
        story.add(format!(
            "Put(k, \"an old one\") returned, although the network had delayed its first attempt. \
             Then another client's Put(k, {value:?}) returned."
        ));
        deliver_held_requests(&cfg, &story, leader, &end, &value).await;
    }
    cfg.finish();
}
