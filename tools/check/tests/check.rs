//! Runs `lab check` on files, and checks its verdicts and exit codes.

use std::{fs, process::Output};

use test_support::{LabRunner, text_in_each_encoding};

/// Runs `lab check` on a file that contains `history`. Returns the exit code, the standard output,
/// the standard error, and the `LabRunner` whose temporary folder holds the files.
fn run_lab_check(
    history: impl AsRef<[u8]>,
    arguments: &[&str],
) -> (Option<i32>, String, String, LabRunner) {
    let lab = LabRunner::new();
    fs::write(lab.folder.path().join("history.jsonl"), history).expect("a temporary folder");
    let output = lab.run(&[&["check", "history.jsonl"], arguments].concat());
    let Output { status, stdout, stderr } = output;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    (status.code(), text(&stdout), text(&stderr), lab)
}

/// Asserts that `text` contains every string in `words`.
#[track_caller]
fn assert_contains_all(text: &str, words: &[&str]) {
    words.iter().for_each(|word| assert!(text.contains(word), "no {word:?} in:\n{text}"));
}

/// The start of a history: a put of `x`, and an append of `y` whose outcome is unknown.
const INITIAL_WRITES: &str = r#"{"client":1,"op":"put","key":"k","value":"x","call":1,"return":4,"node":"n7"}
{"client":2,"op":"append","key":"k","value":"y","call":3,"return":null}
"#;

/// Returns the history [`INITIAL_WRITES`] followed by `lines`.
fn initial_writes_followed_by(lines: &str) -> String {
    format!("{INITIAL_WRITES}{lines}\n")
}

/// Goal: a linearizable history exits with status 0, whatever the order of its lines. A get without
/// an answer is ignored.
#[test]
fn a_linearizable_history_is_reported() {
    let gets = r#"{"client":3,"op":"get","key":"k","value":"xy","call":9,"return":12}

{"client":4,"op":"get","key":"k","value":null,"call":2,"return":null}
{"client":4,"op":"get","key":"other","value":null,"call":2,"return":3}
{"client":4,"op":"get","key":"k","value":"x","call":5,"return":7}"#;
    let (code, printed, complaints, _) = run_lab_check(initial_writes_followed_by(gets), &[]);
    assert_eq!((code, complaints.as_str()), (Some(0), ""), "{printed}");
    assert_contains_all(&printed, &["linearizable: 5 operations on 2 keys"]);
}

/// A put may have taken effect after `ErrMaybe`, but not after `ErrVersion`.
#[test]
fn versioned_puts_are_checked() {
    let history = |second_put: &str, read: &str| {
        format!(
            r#"{{"client":1,"op":"get","key":"k","result":"ErrNoKey","call":0,"return":1}}
{{"client":1,"op":"put","key":"k","value":"a","version":0,"call":1,"return":2}}
{{"client":1,"op":"put","key":"k","value":"b","call":3,{second_put}}}
{{"client":2,"op":"get","key":"k",{read},"call":5,"return":6}}"#
        )
    };
    let (old, new) = (r#""value":"a","version":1"#, r#""value":"b","Version":2"#);
    for (second_put, read, status, message) in [
        (r#""version":1,"result":"ErrMaybe","return":4"#, new, 0, "4 operations"),
        (r#""version":0,"result":"ErrVersion","return":4"#, old, 0, "4 operations"),
        (r#""version":1,"return":null"#, old, 0, "4 operations"),
        (r#""version":1,"return":null"#, new, 0, "4 operations"),
        (r#""version":1,"result":"ErrVersion","return":4"#, new, 1, "line 3"),
        (r#""version":0,"result":"OK","return":4"#, new, 1, "line 3"),
        (r#""version":1,"return":4"#, r#""value":"b","version":1"#, 1, "line 4"),
        (r#""return":4"#, new, 2, "line 3: missing field `version`"),
        (r#""version":1,"result":"Fine","return":4"#, new, 2, "`result` must be OK"),
    ] {
        let (code, stdout, stderr, _) =
            run_lab_check(history(second_put, read), &["--model=versioned"]);
        assert_eq!(code, Some(status), "{second_put}, {read}: {stdout}{stderr}");
        assert_contains_all(&(stdout + &stderr), &[message]);
    }
}

/// Goal: a wrong answer exits with status 1 and its line is named. The page shows it, including
/// fields that the command does not know.
#[test]
fn a_wrong_answer_is_reported_and_shown_on_the_page() {
    let stale =
        r#"{"client":3,"op":"get","key":"k","value":"","call":9,"return":12,"trace":"a<b"}"#;
    let (code, printed, _, lab) =
        run_lab_check(initial_writes_followed_by(stale), &["--out", "page.html"]);
    assert_eq!(code, Some(1), "{printed}");
    assert_contains_all(
        &printed,
        &[
            "not linearizable",
            "line 3, client 3, called at 9, returned at 12: get('k') -> ''",
            "page: page.html",
        ],
    );
    let page =
        fs::read_to_string(lab.folder.path().join("page.html")).expect("the page is written");
    assert_contains_all(&page, &["node=\\\"n7\\\"", "trace=\\\"a\\u003cb\\\""]);
    let (code, _, complaints, _) = run_lab_check(INITIAL_WRITES, &["--out", "missing/page.html"]);
    assert_eq!(code, Some(2), "{complaints}");
    assert_contains_all(&complaints, &["missing/page.html cannot be written"]);
}

/// Goal: a malformed line is reported by its number and exits with status 2, as a missing file
/// does.
#[test]
fn malformed_lines_are_reported_with_their_line_numbers() {
    for (line, words) in [
        (r#"{"client":3"#, ["line 3: ", "EOF"]),
        (
            r#"{"client":3,"op":"get","key":"k","value":"","call":9}"#,
            ["line 3: ", "missing field `return`"],
        ),
        (
            r#"{"client":3,"op":"add","key":"k","value":"","call":9,"return":10}"#,
            ["line 3: ", "does not support the operation `add`"],
        ),
        (
            r#"{"client":3,"op":"put","key":"k","value":5,"call":9,"return":10}"#,
            ["line 3: ", "a string, not 5"],
        ),
        (
            r#"{"client":3,"op":"get","key":"k","value":"","call":9,"return":8}"#,
            ["line 3: ", "returned at 8, before"],
        ),
    ] {
        let (code, printed, complaints, _) = run_lab_check(initial_writes_followed_by(line), &[]);
        assert_eq!((code, printed.as_str()), (Some(2), ""), "{line}: {complaints}");
        assert_contains_all(&complaints, &words);
    }
    let (code, _, complaints, _) = run_lab_check("", &["--model", "queue"]);
    assert_eq!(code, Some(2));
    assert_contains_all(&complaints, &["queue", "kv, register, cas, bank"]);
    let (code, _, complaints, _) = run_lab_check("\n", &[]);
    assert_eq!(code, Some(2), "an empty file must not pass");
    assert_contains_all(&complaints, &["the history contains no operations"]);
    let absent = LabRunner::new().run(&["check", "absent.jsonl"]);
    assert_eq!(absent.status.code(), Some(2));
    assert_contains_all(
        &String::from_utf8_lossy(&absent.stderr),
        &["absent.jsonl", "No such file"],
    );
}

/// Goal: the register models accept their operations. Values can be any JSON, an unwritten register
/// is `null`, and a refused compare-and-set changes nothing.
#[test]
fn the_register_models_check_reads_writes_and_cas_operations() {
    let history = r#"{"client":1,"op":"read","value":null,"call":1,"return":2}
{"client":1,"op":"write","value":{"n":5},"call":3,"return":4}
{"client":1,"op":"read","value":{"n":5},"call":5,"return":6}"#;
    for model in ["register", "cas"] {
        let (code, printed, complaints, _) = run_lab_check(history, &["--model", model]);
        assert_eq!(code, Some(0), "{model}: {printed}{complaints}");
        let stale = r#"{"client":1,"op":"read","value":7,"call":7,"return":8}"#;
        let (_, printed, _, _) = run_lab_check(format!("{history}\n{stale}"), &["--model", model]);
        assert_contains_all(&printed, &["returned at 8: read() -> 7"]);
    }
    let cas = r#"{"client":1,"op":"write","value":1,"call":1,"return":2}
{"client":1,"op":"cas","value":[2,3],"ok":false,"call":3,"return":4}
{"client":1,"op":"cas","value":[1,2],"ok":true,"call":5,"return":6}
{"client":2,"op":"cas","value":[2,9],"call":5,"return":null}
{"client":1,"op":"read","value":2,"call":7,"return":8}"#;
    let (code, printed, complaints, _) = run_lab_check(cas, &["--model", "cas"]);
    assert_eq!(code, Some(0), "{printed}{complaints}");
    let stale = format!("{cas}\n{}", r#"{"client":1,"op":"read","value":1,"call":9,"return":10}"#);
    let (code, printed, _, _) = run_lab_check(&stale, &["--model", "cas"]);
    assert_eq!(code, Some(1));
    assert_contains_all(&printed, &["line 6, client 1, called at 9, returned at 10: read() -> 1"]);
}

/// Goal: register histories with many concurrent operations are decided. Method: forty writes, or
/// forty equivalent compare-and-sets, overlap, and a read returns a value that was never written. A
/// search of all their orders would not finish.
#[test]
fn a_history_with_many_concurrent_operations_gets_a_verdict() {
    let read = r#"{"client":0,"op":"read","value":99,"call":5,"return":6}"#;
    let writes: fn(u64) -> String = |n| format!(r#""op":"write","value":{n},"return":null"#);
    let equal: fn(u64) -> String =
        |n| format!(r#""op":"cas","value":[{},{}],"return":null"#, n % 2, 1 - n % 2);
    for operation in [writes, equal] {
        let first = r#"{"client":0,"op":"write","value":0,"call":1,"return":2}"#;
        let others: Vec<_> =
            (1..=40).map(|n| format!(r#"{{"client":{n},"call":3,{}}}"#, operation(n))).collect();
        let history = [first, &others.join("\n"), read].join("\n");
        let (code, printed, complaints, _) =
            run_lab_check(history, &["--model", "cas", "--memory", "10"]);
        assert_eq!(code, Some(1), "{printed}{complaints}");
    }
}

/// Goal: a write that certainly failed changes nothing, and a write with an unknown outcome may or
/// may not take effect. Method: follow each write with reads that show whether it took effect.
#[test]
fn failed_writes_have_no_effect_and_unknown_writes_may_have_one() {
    let read = |value: &str, call: u64| {
        format!(
            r#"{{"client":1,"op":"read","value":{value},"ok":true,"call":{call},"return":{}}}"#,
            call + 1
        )
    };
    for (outcome, code_if_seen, code_if_not) in [
        (r#""ok":true,"return":2"#, 0, 1),
        (r#""ok":false,"return":2"#, 1, 0),
        (r#""type":"fail","return":2"#, 1, 0),
        (r#""type":"info","return":2"#, 0, 0),
        (r#""ok":false,"return":null"#, 0, 0),
    ] {
        let write = format!(r#"{{"client":1,"op":"write","value":5,"call":1,{outcome}}}"#);
        for model in ["register", "cas"] {
            let code = |seen: &str| {
                run_lab_check(format!("{write}\n{}", read(seen, 3)), &["--model", model]).0
            };
            assert_eq!(
                (code("5"), code("null")),
                (Some(code_if_seen), Some(code_if_not)),
                "{model}: {outcome}"
            );
        }
    }
    let (code, _, complaints, _) = run_lab_check(
        r#"{"client":1,"op":"read","value":5,"ok":false,"call":1,"return":2}"#,
        &["--model", "register"],
    );
    assert_eq!(code, Some(2));
    assert_contains_all(&complaints, &["line 1: a failed read cannot have a `value`"]);
}

/// Goal: numbers are compared by value, whatever their length and notation.
#[test]
fn numbers_are_compared_by_value() {
    for (written, read, code) in [
        ("100000000000000000001", "100000000000000000002", 1),
        ("100000000000000000001", "100000000000000000001", 0),
        ("9007199254740993", "9007199254740992.0", 1),
        ("1.0", "1", 0),
        ("1e2", "100", 0),
        ("-0", "0", 0),
        ("1", "\"1\"", 1),
        (r#"{"a":1,"b":2}"#, r#"{"b":2,"a":1}"#, 0),
    ] {
        let history = format!(
            r#"{{"client":1,"op":"write","value":{written},"call":1,"return":2}}
{{"client":1,"op":"read","value":{read},"call":3,"return":4}}"#
        );
        for model in ["register", "cas"] {
            let (found, printed, complaints, _) = run_lab_check(&history, &["--model", model]);
            assert_eq!(found, Some(code), "{model}: {written} and {read}: {printed}{complaints}");
        }
    }
}

/// Goal: a history gives the same verdict however an editor saves it. A file that is not text or is
/// too large is rejected with the cause.
#[test]
fn the_file_encoding_does_not_change_the_verdict() {
    let history = initial_writes_followed_by(
        r#"{"client":3,"op":"get","key":"k","value":"xé","call":9,"return":12}"#,
    );
    let right = history.replace("\"y\"", "\"é\"");
    for (form, bytes) in text_in_each_encoding(&right) {
        assert_eq!(run_lab_check(bytes, &[]).0, Some(0), "{form}");
    }
    for (form, bytes) in text_in_each_encoding(&history) {
        assert_eq!(run_lab_check(bytes, &[]).0, Some(1), "{form}");
    }
    let latin = history.chars().map(|letter| letter as u8).collect::<Vec<_>>();
    let (code, _, complaints, _) = run_lab_check(latin, &[]);
    assert_eq!(code, Some(2));
    assert_contains_all(&complaints, &["line 3: not UTF-8 text; save the file as"]);
    let lab = LabRunner::new();
    let file = fs::File::create(lab.folder.path().join("large.jsonl")).expect("a temporary folder");
    file.set_len(256_000_001).expect("a sparse file needs no disk space");
    let large = lab.run(&["check", "large.jsonl"]);
    assert_eq!(large.status.code(), Some(2));
    assert_contains_all(
        &String::from_utf8_lossy(&large.stderr),
        &["larger than the limit of 256 MB"],
    );
}

/// Goal: transfers between accounts are checked. No read may see half of a transfer, and the total
/// must not change.
#[test]
fn transfers_between_bank_accounts_are_checked() {
    let history = |last: &str| {
        format!(
            r#"{{"client":1,"op":"read","value":{{"a":90,"b":10}},"call":1,"return":2}}
{{"client":1,"op":"transfer","value":{{"from":"a","to":"b","amount":5}},"call":3,"return":9}}
{{"client":2,"op":"transfer","value":{{"from":"b","to":"a","amount":50}},"ok":false,"call":3,"return":9}}
{{"client":2,"op":"read","value":{last},"call":4,"return":8}}"#
        )
    };
    for (last, code) in [
        (r#"{"a":90,"b":10}"#, 0),
        (r#"{"b":15,"a":85,"c":0}"#, 0),
        (r#"{"a":85,"b":10}"#, 1),
        (r#"{"a":140,"b":-40}"#, 1),
    ] {
        let (found, printed, complaints, _) = run_lab_check(history(last), &["--model", "bank"]);
        assert_eq!(found, Some(code), "{last}: {printed}{complaints}");
    }
    let (_, printed, _, _) = run_lab_check(history(r#"{"a":85,"b":10}"#), &["--model", "bank"]);
    assert_contains_all(
        &printed,
        &["line 4, client 2, called at 4, returned at 8: read() -> {a: 85, b: 10}"],
    );
    let (code, _, complaints, _) = run_lab_check(history("5"), &["--model", "bank"]);
    assert_eq!(code, Some(2));
    assert_contains_all(
        &complaints,
        &["line 4: the `value` of a read must be {\"account\":balance, …}"],
    );
}

/// Goal: a history that cannot be decided within the limits exits with status 5 and names the
/// limit. Method: use many concurrent writes, and a read that none of their orders explains.
#[test]
fn an_undecided_history_reports_the_limit_that_was_reached() {
    let write = |client: usize| {
        format!(r#"{{"client":{client},"op":"write","value":{client},"call":1,"return":100}}"#)
    };
    let mut lines: Vec<_> = (0..30).map(write).collect();
    lines.push(
        r#"{"client":50,"op":"read","value":"never written","call":200,"return":201}"#.to_owned(),
    );
    for (option, value, limit) in [("--memory", "1", "memory"), ("--seconds", "0", "time")] {
        let (code, printed, _, _) =
            run_lab_check(lines.join("\n"), &["--model", "cas", option, value]);
        assert_eq!(code, Some(5), "{printed}");
        let verdict = format!("undecided: 31 operations on 1 keys: the {limit} limit is reached");
        assert_contains_all(&printed, &[&verdict, &format!("raise it with `{option}`")]);
    }
}

/// Goal: the help shows what a line looks like. Method: its example must be a valid line.
#[test]
fn the_help_contains_a_valid_example_line() {
    let help = LabRunner::new().run(&["check", "--help"]);
    let text = String::from_utf8_lossy(&help.stdout).into_owned();
    assert_contains_all(&text, &["--model", "--out", "Exit codes: 0 linearizable, 1 not"]);
    let example =
        text.lines().map(str::trim).find(|line| line.starts_with('{')).expect("an example");
    let (code, printed, complaints, _) = run_lab_check(example, &[]);
    assert_eq!(code, Some(0), "{printed}{complaints}");
}
