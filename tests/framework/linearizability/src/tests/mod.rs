//! Tests the checker against brute force on small histories, against published test vectors, and
//! against its own guarantees.
mod bank;
mod budget;
mod generated;
mod inference;
mod models;
mod oracle;
mod page;
mod partial;
mod pruning;
mod random;
mod ties;
mod vectors;
mod versioned;

use super::kv::{Input, Op};
use super::{Operation, Verdict};

/// An operation of the key/value model.
type KvOperation = Operation<Input, String>;

/// A key/value operation of client 0. `text` is the value written or read.
fn kv_operation_at(op: Op, key: &str, text: &str, call: u64, ret: u64) -> KvOperation {
    let read = if op == Op::Get { text } else { "" };
    let written = if op == Op::Get { "" } else { text };
    let input = Input { op, key: key.into(), value: written.into() };
    Operation { client: 0, input, output: read.into(), call, ret }
}

fn get(key: &str, text: &str, call: u64, ret: u64) -> KvOperation {
    kv_operation_at(Op::Get, key, text, call, ret)
}

fn put(key: &str, text: &str, call: u64, ret: u64) -> KvOperation {
    kv_operation_at(Op::Put, key, text, call, ret)
}

fn append(key: &str, text: &str, call: u64, ret: u64) -> KvOperation {
    kv_operation_at(Op::Append, key, text, call, ret)
}

/// Ok for `true`, Illegal for `false`.
fn expected_verdict(ok: bool) -> Verdict {
    if ok { Verdict::Ok } else { Verdict::Illegal }
}
