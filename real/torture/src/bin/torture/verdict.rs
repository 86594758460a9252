//! Checks that the histories are linearizable, and writes an HTML page for each history.

use std::{collections::HashSet, path::Path, time::Duration};

use linearizability::{
    Annotation, Budget, Caption, Model, Operation, Verdict, check, kv::KvModel, write_html,
};
use torture::commands::RedisModel;

use crate::nemesis::Nemesis;

/// The limits for the linearizability checker. They are high, because a run of half an hour has
/// millions of operations and even more states, which take seconds to check.
const CHECKER_BUDGET: Budget =
    Budget { states: 1 << 26, memory: 4 << 30, wall: Duration::from_secs(600) };

/// Checks the histories of the clerks and of the Redis clients, and prints the result. Returns
/// whether both are linearizable.
pub(crate) fn check_histories(
    groups: &[Nemesis],
    moves: Vec<Annotation>,
    (lab, seed): (u8, u64),
    out: &Path,
) -> anyhow::Result<bool> {
    let recorder = &groups[0].recorder;
    let (operations, requests) =
        (recorder.lock_clerk_operations(), recorder.lock_redis_operations());
    let unanswered = operations.iter().filter(|operation| operation.is_pending()).count()
        + requests.iter().filter(|request| request.is_pending()).count();
    let faults: usize = groups.iter().map(|group| group.done.len()).sum();
    let restarts: usize =
        groups.iter().map(|group| group.servers.starts - group.servers.count()).sum();
    let moved =
        if lab == 4 { format!(", {} configuration changes", moves.len()) } else { String::new() };
    println!(
        "{} operations, {} of them by Redis clients, {unanswered} without an answer; {faults} faults, {restarts} restarts{moved}",
        operations.len() + requests.len(),
        requests.len()
    );
    let faults: Vec<_> = groups.iter().flat_map(|group| &group.done).chain(&moves).collect();
    let caption = Caption {
        title: String::new(),
        run: format!("Lab {lab} · seed {seed} · real processes"),
        replay: format!("make torture LAB={lab} SEED={seed}"),
        micros: recorder.real_times_in_micros(),
        view: None,
    };
    let clerks = is_linearizable(
        &KvModel,
        &operations,
        &faults,
        &out.join("history.html"),
        caption.clone(),
    )?;
    Ok(is_linearizable(&RedisModel, &requests, &faults, &out.join("redis.html"), caption)?
        && clerks)
}

/// Returns whether a history is linearizable. Also writes an HTML page with the operations on the
/// key that failed the check, or on the last key if no key is to blame.
fn is_linearizable<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    faults: &[&Annotation],
    page: &Path,
    mut caption: Caption,
) -> anyhow::Result<bool> {
    let report = check(model, history, &CHECKER_BUDGET);
    println!("linearizable: {}", report.verdict);
    // The checker stops at the first key whose history is not linearizable, so later keys may have
    // no verdict. Show the first key whose verdict equals the overall verdict.
    let shown_part =
        report.parts.iter().find(|part| part.verdict == report.verdict).or(report.parts.last());
    if let Some(part) = shown_part {
        let shown: Vec<_> = part.operations.iter().map(|&index| history[index].clone()).collect();
        let key = part.key.as_deref().unwrap_or_default();
        caption.title = format!("Key “{key}” during the torture test");
        // Show only the faults that happened between the first and the last call on this key.
        let stamps: HashSet<u64> = shown.iter().map(|operation| operation.call).collect();
        let (first, last) = (stamps.iter().min().copied(), stamps.iter().max().copied());
        let is_near = |fault: &&&Annotation| fault.until >= first && Some(fault.at) <= last;
        let faults: Vec<_> = faults.iter().filter(is_near).copied().cloned().collect();
        write_html(
            page,
            model,
            &shown,
            &check(model, &shown, &Budget::default()),
            &faults,
            &caption,
        )?;
        println!("wrote the history of key {key:?} and the injected faults to {}", page.display());
    }
    Ok(report.verdict == Verdict::Ok)
}
