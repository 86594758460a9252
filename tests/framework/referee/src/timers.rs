//! Checks *Followers* and *Candidates*: when a server starts an election. These checks depend on
//! timing, so they only produce suspicions.

use std::time::Duration;

use crate::{Rule, election_progress::newest_term, group::Group};

/// A lower bound for election timeouts. Any timeout that works with ten heartbeats per second is
/// longer.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(90);
/// An upper bound for election timeouts. Any timeout that elects a new leader within five seconds
/// is shorter.
const ELECTION_TIMEOUT_MAX: Duration = Duration::from_millis(1500);
/// Requests up to this far apart count as simultaneous.
const SIMULTANEOUS_REQUEST_GAP_MAX: Duration = Duration::from_millis(40);
/// Two servers are in lockstep if the gap between their elections varies by less than this.
const LOCKSTEP_DRIFT_MAX: Duration = Duration::from_millis(10);
/// Random timeouts are unlikely to keep two servers in lockstep for this many elections.
const LOCKSTEP_ELECTIONS_MIN: usize = 5;

/// The event that last postponed a server's next election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerReset {
    Started,
    /// The server has heard from the leader of its term, whose number is given.
    Leader(usize),
    Voted,
    /// The server has started an election, or is the leader.
    Itself,
}

/// An election that one server has started.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidacy {
    pub(crate) term: u64,
    pub(crate) candidate: usize,
    pub(crate) at: Duration,
}

/// Records an event that postpones a server's next election.
pub(crate) fn record_timer_reset(
    group: &mut Group,
    server: usize,
    reason: TimerReset,
    at: Duration,
) {
    let server = &mut group.servers[server];
    let before = server.last_timer_reset.replace((reason, at));
    if let TimerReset::Leader(_) = reason {
        group.obeyed.increment(Rule::PutOff);
        let was_leader = matches!(before, Some((TimerReset::Itself, _))) && server.campaign.leads;
        if was_leader && server.outdated.is_some() {
            group.obeyed.increment(Rule::StepDown);
        }
        group.elections.clear();
    }
}

/// Checks the timing of a candidate's request for a vote.
pub(crate) fn check_election_timing(
    group: &mut Group,
    candidate: usize,
    to: usize,
    term: u64,
    at: Duration,
) {
    if group.elections.last().is_none_or(|last| last.at + ELECTION_TIMEOUT_MAX < at) {
        group.elections.clear();
    }
    let (name, asked) = (group.name(candidate).to_owned(), group.name(to).to_owned());
    let server = &mut group.servers[candidate];
    let campaign = &mut server.campaign;
    if campaign.term != term || std::mem::replace(&mut campaign.asked[to], true) {
        return;
    }
    if campaign.asked.iter().filter(|&&asked| asked).count() + 1 == campaign.asked.len() {
        group.obeyed.increment(Rule::AskAll);
    }
    match campaign.began {
        Some(began) if began + SIMULTANEOUS_REQUEST_GAP_MAX < at => {
            let later = (at - began).as_secs_f64();
            let why = || {
                format!(
                    "server {name} does not ask server {asked} for its vote in term {term} until \
                     {later:.3} s after its first vote request of that term, instead of asking all \
                     servers in parallel"
                )
            };
            group.suspicions.record(candidate, at, Rule::AskAll, why);
        }
        Some(_) => {}
        None => {
            campaign.began = Some(at);
            group.obeyed.increment(Rule::Timeout);
            let before = server.last_timer_reset.replace((TimerReset::Itself, at));
            group.elections.push(Candidacy { term, candidate, at });
            note_premature_election(group, candidate, before, at);
        }
    }
}

/// Notes a suspicion if a candidate starts an election less than `ELECTION_TIMEOUT_MIN` after it
/// heard from its leader or granted a vote. `before` is its previous timer reset.
fn note_premature_election(
    group: &mut Group,
    candidate: usize,
    before: Option<(TimerReset, Duration)>,
    at: Duration,
) {
    let Some((reason, when)) = before.filter(|(_, when)| *when + ELECTION_TIMEOUT_MIN > at) else {
        return;
    };
    let since = match reason {
        TimerReset::Leader(leader) => {
            format!("it has heard from server {}, its leader", group.name(leader))
        }
        TimerReset::Voted => "it has voted for another server".to_owned(),
        TimerReset::Started | TimerReset::Itself => return,
    };
    let (name, ms) = (group.name(candidate).to_owned(), (at - when).as_millis());
    let why = || {
        format!(
            "server {name} stands for election only {ms} ms after {since}, although that should have reset its election timer"
        )
    };
    group.suspicions.record(candidate, at, Rule::PutOff, why);
}

/// After a test has failed, looks for requests for votes that were never sent. The messages do not
/// show why: the server may have begun no election, or its calls may have been dropped.
pub(crate) fn find_missing_elections(group: &mut Group, at: Duration) {
    for number in 0..group.servers.len() {
        let server = &group.servers[number];
        let (name, campaign) = (server.name.clone(), &server.campaign);
        let asked = campaign.asked.iter().filter(|&&asked| asked).count();
        let is_asking =
            campaign.began.is_some_and(|began| began + SIMULTANEOUS_REQUEST_GAP_MAX < at)
                && !campaign.leads;
        if is_asking && asked + 1 < group.servers.len() {
            let (term, others) = (campaign.term, group.servers.len() - 1);
            let why = || {
                format!(
                    "server {name} has sent its request for a vote in term {term} to only {asked} of the {others} other servers"
                )
            };
            group.suspicions.record(number, at, Rule::AskAll, why);
        }
        // A leader needs no election, however long it waits for replies.
        if let Some((_, since)) = server
            .last_timer_reset
            .filter(|_| server.leads.is_none_or(|(term, _)| term < newest_term(server)))
            .filter(|(_, since)| server.other_request.max(*since) + ELECTION_TIMEOUT_MAX < at)
        {
            let silent = (at - since).as_secs_f64();
            let why = || {
                format!(
                    "server {name} has sent no request for a vote in {silent:.1} s, though it has neither heard from a leader nor given a vote"
                )
            };
            group.suspicions.record(number, at, Rule::Timeout, why);
        }
    }
    find_split_votes(group, at);
}

/// Looks for two servers that have begun all their recent elections together. A few simultaneous
/// elections prove nothing, because random timeouts produce them too while nobody wins.
fn find_split_votes(group: &mut Group, at: Duration) {
    let mut pairs = (0..group.servers.len()).flat_map(|b| (0..b).map(move |a| [a, b]));
    let found = pairs.find_map(|pair| Some((pair, count_lockstep_elections(group, pair)?)));
    let Some((pair, count)) = found else { return };
    let [one, other] = pair.map(|server| group.name(server));
    let why = format!(
        "servers {one} and {other} have begun {count} elections in a row at the same time. \
         Check that their election timeouts are random"
    );
    group.suspicions.record(pair[0], at, Rule::Random, || why);
}

/// Returns the number of recent elections of two servers, if they began all of them in lockstep.
fn count_lockstep_elections(group: &Group, pair: [usize; 2]) -> Option<usize> {
    let [ones, others] =
        pair.map(|server| group.elections.iter().filter(move |it| it.candidate == server));
    let gap_to_rival = |one: &Candidacy| {
        others.clone().find(|other| other.term == one.term).map(|other| other.at.abs_diff(one.at))
    };
    // Either server may have stood alone before their first common term, or after their last.
    let gaps = ones.map(gap_to_rival).skip_while(Option::is_none).map_while(|gap| gap);
    let gaps: Vec<Duration> = gaps.collect();
    let (shortest, longest) = (*gaps.iter().min()?, *gaps.iter().max()?);
    let is_lockstep = gaps.len() >= LOCKSTEP_ELECTIONS_MIN
        && longest < SIMULTANEOUS_REQUEST_GAP_MAX
        && longest < shortest + LOCKSTEP_DRIFT_MAX;
    is_lockstep.then_some(gaps.len())
}
