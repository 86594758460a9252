//! Parses Porcupine's public histories, which are in the `test_data` folder of its repository. They
//! are not part of this repository.
use std::collections::HashMap;

use linearizability::kv::{Input, Op};
use linearizability::register::{RegisterInput, RegisterOutput};
use linearizability::{Operation, PENDING};

/// Parses a key/value history, which has lines such as
/// `{:process 9, :type :invoke, :f :append, :key "0", :value "x"}`. The line number serves as the
/// timestamp.
pub(crate) fn parse_kv_history(text: &str) -> Vec<Operation<Input, String>> {
    let mut open: HashMap<usize, Operation<Input, String>> = HashMap::new();
    let mut history = Vec::new();
    for (at, line) in (0..).zip(text.lines()) {
        let field = |name: &str| {
            let (_, rest) =
                line.split_once(&format!(":{name} ")).unwrap_or_else(|| panic!("{name} in {line}"));
            let end = if rest.starts_with('"') { "\"" } else { "," };
            let rest = rest.trim_start_matches('"');
            rest.split([',', '}', '"'])
                .next()
                .filter(|_| rest.contains(end) || rest.contains('}'))
                .unwrap_or(rest)
        };
        let client: usize = field("process").parse().expect("a number");
        let value = if line.contains(":value nil") { "" } else { field("value") };
        if field("type") == ":invoke" {
            let op = match field("f") {
                ":get" => Op::Get,
                ":put" => Op::Put,
                _ => Op::Append,
            };
            let input = Input { op, key: field("key").into(), value: value.into() };
            open.insert(client, Operation::pending(client, input, String::new(), at));
        } else {
            let mut operation = open.remove(&client).expect("a call before its return");
            operation.ret = at;
            if operation.input.op == Op::Get {
                operation.output = value.into();
            }
            history.push(operation);
        }
    }
    history.extend(open.into_values().filter(|operation| operation.input.op != Op::Get));
    history
}

/// A history of a register: lines such as `INFO  jepsen.util - 2 :invoke :cas [2 4]`, with tabs. A
/// read that timed out is left out.
pub(crate) fn parse_register_history(text: &str) -> Vec<Operation<RegisterInput, RegisterOutput>> {
    let mut open: HashMap<usize, Operation<RegisterInput, RegisterOutput>> = HashMap::new();
    let mut history = Vec::new();
    for (at, line) in (0..).zip(text.lines()) {
        let Some((_, line)) = line.split_once("jepsen.util - ") else { continue };
        let words: Vec<_> = line
            .split(|c: char| c.is_whitespace() || "[]".contains(c))
            .filter(|w| !w.is_empty())
            .collect();
        let [client, kind, f, values @ ..] = words.as_slice() else { continue };
        let Ok(client) = client.parse::<usize>() else { continue };
        let number = |at: usize| values.get(at).and_then(|word| word.parse::<i64>().ok());
        let input = match (*f, number(0), number(1)) {
            (":read", ..) => RegisterInput::Read,
            (":write", Some(value), _) => RegisterInput::Write(value),
            (":cas", Some(from), Some(to)) => RegisterInput::CompareAndSet(from, to),
            _ => continue,
        };
        if *kind == ":invoke" {
            open.insert(client, Operation::pending(client, input, RegisterOutput::Unknown, at));
            continue;
        }
        let output = match (input, *kind) {
            (RegisterInput::Read, ":ok") => RegisterOutput::Value(number(0)),
            (RegisterInput::Read, _) => RegisterOutput::Unknown,
            (RegisterInput::Write(_), ":ok") => RegisterOutput::Done(true),
            (RegisterInput::CompareAndSet(..), kind) => RegisterOutput::Done(kind == ":ok"),
            // A write that timed out may still take effect.
            (RegisterInput::Write(_), _) => continue,
        };
        let operation = open.remove(&client).expect("a call before its return");
        history.push(Operation { output, ret: at, ..operation });
    }
    history.extend(open.into_values());
    debug_assert!(
        history.iter().all(|operation| operation.ret == PENDING || operation.call < operation.ret)
    );
    history
}
