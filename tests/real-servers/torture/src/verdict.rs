//! Were the answers possible? And pages that show what went on around them.

use std::{collections::HashSet, path::Path, time::Duration};

use linearizability::{
    Annotation, Budget, Caption, Model, Operation, Verdict, check, kv::KvModel, write_html,
};
use torture::commands::Redis;

use crate::nemesis::Nemesis;

/// Half an hour makes millions of operations, and more states. They take seconds.
const BUDGET: Budget = Budget { states: 1 << 26, memory: 4 << 30, wall: Duration::from_secs(600) };

/// Checks what the clients have seen, and says so.
pub(crate) fn judge(
    groups: &[Nemesis],
    moves: Vec<Annotation>,
    (lab, seed): (u8, u64),
    out: &Path,
) -> anyhow::Result<bool> {
    let seen = &groups[0].seen;
    let (operations, requests) = (seen.operations(), seen.requests());
    let unanswered = operations.iter().filter(|operation| operation.is_pending()).count()
        + requests.iter().filter(|request| request.is_pending()).count();
    let faults: usize = groups.iter().map(|group| group.done.len()).sum();
    let restarts: usize =
        groups.iter().map(|group| group.servers.starts - group.servers.count()).sum();
    let moved =
        if lab == 4 { format!(", {} changes of shards", moves.len()) } else { String::new() };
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
        micros: seen.micros(),
        view: None,
    };
    let clerks =
        is_possible(&KvModel, &operations, &faults, &out.join("history.html"), caption.clone())?;
    Ok(is_possible(&Redis, &requests, &faults, &out.join("redis.html"), caption)? && clerks)
}

/// Checks a history, and draws a page: of the key that went wrong, or of the last one.
fn is_possible<M: Model>(
    model: &M,
    history: &[Operation<M::Input, M::Output>],
    faults: &[&Annotation],
    page: &Path,
    mut caption: Caption,
) -> anyhow::Result<bool> {
    let report = check(model, history, &BUDGET);
    println!("linearizable: {}", report.verdict);
    // An illegal part ends the search: those that were not decided by then say nothing.
    let wrong =
        report.parts.iter().find(|part| part.verdict == report.verdict).or(report.parts.last());
    if let Some(part) = wrong {
        let shown: Vec<_> = part.operations.iter().map(|&index| history[index].clone()).collect();
        let key = part.key.as_deref().unwrap_or_default();
        caption.title = format!("Key “{key}” while the servers were tortured");
        // The last look at all keys comes minutes later: faults in between have no place on the page.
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
        println!("the key {key:?}, with the faults: {}", page.display());
    }
    Ok(report.verdict == Verdict::Ok)
}
