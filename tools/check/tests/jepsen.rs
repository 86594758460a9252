//! `lab check` on the histories of Jepsen and Maelstrom, and on formats that it cannot read.

use std::{fs, process::Command};

use test_support::text_in_each_encoding;

/// Runs `lab check` on `history`, and asserts the exit code and that the output contains all of
/// `expected`.
#[track_caller]
fn assert_check_result(history: impl AsRef<[u8]>, options: &[&str], code: i32, expected: &[&str]) {
    check_and_return_output(history, options, code, expected);
}

/// Like [`assert_check_result`], but returns the output.
#[track_caller]
fn check_and_return_output(
    history: impl AsRef<[u8]>,
    options: &[&str],
    code: i32,
    expected: &[&str],
) -> String {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("history"), &history).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_lab-check"));
    let output =
        command.args(["check", "history"]).args(options).current_dir(&folder).output().unwrap();
    let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let history: String = String::from_utf8_lossy(history.as_ref()).chars().take(2000).collect();
    assert_eq!(output.status.code(), Some(code), "{history}\n{printed}");
    for text in expected {
        assert!(printed.contains(text), "{text:?} is missing in:\n{printed}");
    }
    printed
}

/// Expands events of the form `PROCESS TYPE F VALUE`, separated by `|`, to lines of EDN.
fn expand_to_edn(events: &str) -> String {
    let expand = |event: &str| {
        let [process, kind, f, value] = event.trim().splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{event:?} does not have four parts")
        };
        format!("{{:type :{kind}, :f :{f}, :value {value}, :process {process}}}\n")
    };
    events.split('|').map(expand).collect()
}

/// The two events of a successful write of the value 7 by process 0.
const EVENTS_OF_WRITING_7: &str = "0 invoke write 7 | 0 ok write 7";

#[test]
fn every_layout_and_encoding_gives_the_same_verdict() {
    for (seen, code) in [(7, 0), (8, 1)] {
        let edn =
            expand_to_edn(&format!("{EVENTS_OF_WRITING_7} | 1 invoke read nil | 1 ok read {seen}"));
        let json = format!(
            r#"{{"type":"invoke","f":"write","value":7,"process":0,"time":10}}
{{"type":"ok","f":"write","value":7,"process":0,"time":20}}
{{"type":"invoke","f":"read","process":1}}
{{"Type":":OK","f":":read","value":{seen},"process":1}}"#
        );
        let layouts = [
            format!("; a comment\n[{edn}] ; another\n"),
            format!("({})", edn.replace(", ", ",\n ")),
            edn.replace('{', "#jepsen.history.Op{"),
            edn,
            format!("[\n{}\n]", json.replace('\n', ",\n")),
            json.replace(',', ",\n  "),
            json,
        ];
        for (_, bytes) in layouts.iter().flat_map(|layout| text_in_each_encoding(layout)) {
            assert_check_result(
                bytes,
                &[],
                code,
                &["linearizable: 2 operations", "using `--model register`"],
            );
        }
    }
}

#[test]
fn the_report_names_the_line_of_the_answer() {
    let history = format!(
        "; a comment\n\n{}",
        expand_to_edn(&format!("{EVENTS_OF_WRITING_7} | 3 invoke read nil | 3 ok read nil"))
    );
    assert_check_result(
        history,
        &["--model", "cas", "--out", "page.html"],
        1,
        &["line 6, client 3, called at 2, returned at 3", "page: "],
    );
    let json = r#"[{"type":"invoke","f":"read","process":3},

        {"type":"ok","f":"read","value":1,"process":3}]"#;
    assert_check_result(json, &[], 1, &["line 3, client 3, called at 0, returned at 1"]);
}

#[test]
fn failed_operations_have_no_effect_but_unfinished_operations_may_take_effect() {
    for (end, code_if_seen, code_if_not) in [
        ("| 0 ok write 7", 0, 1),
        ("| 0 fail write 7", 1, 0),
        ("| 0 info write :timed-out", 0, 0),
        ("", 0, 0),
    ] {
        for (seen, code) in [("7", code_if_seen), ("nil", code_if_not)] {
            assert_check_result(
                expand_to_edn(&format!(
                    "0 invoke write 7 {end} | 1 invoke read nil | 1 ok read {seen}"
                )),
                &[],
                code,
                &[],
            );
        }
    }
    assert_check_result(
        expand_to_edn(&format!(
            "{EVENTS_OF_WRITING_7} | 1 invoke read 3 | 1 fail read 3 | 1 invoke read 4"
        )),
        &[],
        0,
        &[],
    );
}

#[test]
fn a_failed_cas_does_not_constrain_the_register_value() {
    assert_check_result(
        expand_to_edn(&format!("{EVENTS_OF_WRITING_7} | 1 invoke cas [7 8] | 1 fail cas [7 8]")),
        &[],
        0,
        &["--model cas"],
    );
    let ours = |outcome: &str| {
        format!(
            r#"{{"client":1,"op":"write","value":7,"call":1,"return":2}}
{{"client":2,"op":"cas","value":[7,8],{outcome},"error":"no leader","call":3,"return":4}}"#
        )
    };
    assert_check_result(ours(r#""type":"fail""#), &["--model", "cas"], 0, &[]);
    assert_check_result(
        ours(r#""ok":false"#),
        &["--model", "cas"],
        1,
        &["held another value", r#"write `"type":"fail"`"#],
    );
}

#[test]
fn nemesis_events_are_ignored() {
    let nemesis =
        r#":nemesis info start [:isolated {"n1" #{"n2" "n3"}}] | :nemesis invoke stop 1.5"#;
    assert_check_result(
        expand_to_edn(&format!("0 invoke write 7 | {nemesis} | 0 ok write 7")),
        &[],
        0,
        &["1 operations"],
    );
    assert_check_result(expand_to_edn(nemesis), &[], 5, &["no client operations"]);
}

#[test]
fn registers_start_as_nil_or_with_the_initial_value() {
    let claim = "0 invoke cas [nil 1] | 0 ok cas [nil 1]";
    assert_check_result(
        expand_to_edn(&format!("{claim} | 0 invoke write nil | 0 ok write nil | {claim}")),
        &[],
        0,
        &[],
    );
    assert_check_result(expand_to_edn(&format!("{claim} | {claim}")), &[], 1, &[]);
    let zero = expand_to_edn("0 invoke read nil | 0 ok read 0");
    assert_check_result(&zero, &[], 1, &["--initial"]);
    assert_check_result(&zero, &["--initial", "0"], 0, &[]);
    assert_check_result(
        expand_to_edn("0 invoke read nil | 0 ok read nil"),
        &["--initial", "0"],
        1,
        &[],
    );
    assert_check_result(&zero, &["--initial", "zero"], 2, &["expected JSON"]);
}

#[test]
fn independent_keys_are_checked_separately() {
    let start = "0 invoke write [1 5] | 0 ok write [1 5] | 0 invoke cas [1 [5 6]] | 0 ok cas [1 [5 6]] \
                 | 1 invoke read [2 nil]";
    assert_check_result(
        expand_to_edn(&format!("{start} | 1 ok read [2 nil]")),
        &[],
        0,
        &["3 operations on 2 keys", "[key value]"],
    );
    assert_check_result(
        expand_to_edn(&format!("{start} | 1 ok read [2 6]")),
        &[],
        1,
        &["read('2') -> 6"],
    );
    assert_check_result(
        expand_to_edn(&format!("{start} | 1 ok read [1 6]")),
        &[],
        2,
        &["line 6: the invocation has the key 2"],
    );
}

/// Jepsen writes a key and its value as a pair, such as `[1 5]`. A pair counts as a single value if
/// the rest of the history requires that, or if `--independent=false` is given.
#[test]
fn a_pair_is_either_one_value_or_a_key_with_a_value() {
    let write = "0 invoke write [1 5] | 0 ok write [1 5]";
    assert_check_result(
        expand_to_edn(&format!("{write} | 0 invoke read nil | 0 ok read [1 5]")),
        &[],
        0,
        &["on 1 keys"],
    );
    let ambiguous = expand_to_edn(&format!("{write} | 0 invoke read [2 nil] | 0 ok read [2 nil]"));
    assert_check_result(&ambiguous, &[], 0, &["on 2 keys"]);
    assert_check_result(&ambiguous, &["--independent=false"], 1, &["on 1 keys"]);
}

#[test]
fn keys_are_read_from_the_key_field_of_each_event() {
    let writes = r#"0 invoke put "a" :key "k" | 0 ok put "a" | 0 invoke append "b" :key "k" | 0 ok append "b""#;
    for (key, seen, code) in [("k", "ab", 0), ("k", "ba", 1), ("other", "", 0)] {
        let history = expand_to_edn(&format!(
            r#"{writes} | 1 invoke get nil :key "{key}" | 1 ok get "{seen}""#
        ));
        assert_check_result(history, &[], code, &["--model kv"]);
    }
}

#[test]
fn a_history_with_transfers_selects_the_bank_model() {
    let transfer =
        "0 invoke transfer {:from 0, :to 1, :amount 3} | 0 ok transfer {:from 0, :to 1, :amount 3}";
    let read = |balances: &str| format!("1 invoke read nil | 1 ok read {balances}");
    for (balances, code) in [("{0 7N, 1 3.0M}", 0), ("{0 7, 1 0}", 1)] {
        let history = format!("{transfer} | {}", read(balances));
        assert_check_result(
            expand_to_edn(&format!("{} | {history}", read("{0 10, 1 0}"))),
            &[],
            code,
            &["--model bank"],
        );
        assert_check_result(expand_to_edn(&history), &["--initial", r#"{"0":10}"#], code, &[]);
    }
}

#[test]
fn a_model_that_fits_is_chosen_or_suggested() {
    let ours = r#"{"client":1,"op":"cas","value":[null,7],"call":1,"return":2}"#;
    assert_check_result(ours, &[], 0, &["using `--model cas`"]);
    assert_check_result(ours, &["--model", "register"], 2, &["try `--model cas`"]);
    assert_check_result(
        expand_to_edn(EVENTS_OF_WRITING_7),
        &["--model", "kv"],
        2,
        &["try `--model register`"],
    );
}

#[test]
fn the_error_for_an_invalid_history_gives_the_line_number() {
    for (history, message) in [
        (
            expand_to_edn("0 ok write 7"),
            "line 1: process 0 completes an operation that it has not invoked",
        ),
        (
            expand_to_edn("0 invoke write 7 | 0 invoke write 8"),
            "line 2: process 0 invokes an operation before",
        ),
        (
            expand_to_edn("0 invoke write 7 | 0 ok read 7"),
            "line 2: process 0 completes `read`, but invoked `write`",
        ),
        (
            expand_to_edn("0 invoke write 7 | 0 done write 7"),
            "line 2: `type` must be invoke, ok, fail or info",
        ),
        (
            expand_to_edn("\"c1\" invoke write 7"),
            "line 1: `process` must be a whole number or `nemesis`",
        ),
        (
            expand_to_edn("0 invoke write 7 :index 5 | 1 invoke write 7 :index 2"),
            "line 2: index 2 follows index 5",
        ),
        (expand_to_edn("0 invoke txn [[:w :x 1]]"), "line 1: no model supports transactions"),
        (expand_to_edn("0 invoke add 1"), "line 1: no model supports the operation `add`"),
        (expand_to_edn("0 invoke write 7 | 0 ok write [7}"), "line 2: unmatched `}`"),
        (
            expand_to_edn(EVENTS_OF_WRITING_7) + "{:type :inv",
            "line 3: the EDN event that starts here is incomplete",
        ),
        (
            format!("[{}", expand_to_edn(EVENTS_OF_WRITING_7)),
            "the file ends before the closing `]`",
        ),
        (
            format!("[{0}][{0}]", expand_to_edn(EVENTS_OF_WRITING_7)),
            "line 3: the file continues after the closing `]`",
        ),
        (
            expand_to_edn(&format!("0 invoke write {}{}", "[".repeat(5000), "]".repeat(5000))),
            "nested more than 100",
        ),
        (
            expand_to_edn(&format!("0 invoke write \"{}\"", "x".repeat(4_000_000))),
            "larger than the limit of 4 MB",
        ),
        ("[]".to_owned(), "the history contains no operations"),
    ] {
        assert_check_result(history, &[], 2, &[message]);
    }
}

#[test]
fn the_error_for_an_unsupported_format_refers_to_the_supported_ones() {
    /// The reference to the help that the error messages must contain.
    const HELP_REFERENCE: &str = "`lab check --help`";
    for (history, name) in [
        ("0\t:invoke\t:read\tnil\n0\t:ok\t:read\t3\n", "history.edn"),
        ("client,op,value\n1,read,5\n", r#"unknown format, starting with "client,op,value""#),
        (r#"[{"client":1,"op":"read","call":1,"return":2}]"#, "JSON array"),
        (r#"{"name":"not a history"}"#, "missing field `client`"),
    ] {
        assert_check_result(history, &[], 2, &[name, HELP_REFERENCE]);
    }
}

#[test]
fn everything_that_clojure_prints_is_read() {
    for value in [
        r#""a\bb\fc\\b""#,
        "[##NaN ##Inf ##-Inf]",
        r#"#"\d+\"(\\""#,
        "#'a/b",
        r#"{:a 1, "a" 2}"#,
        r#"[\backspace \formfeed \" \; \\ \é a#'b ##NaN]"#,
        "; a \" in a comment\n ##NaN",
        r#"#error {:via [{:at [a.b$c invoke "b.clj" 1]}], :data #object["[B" 0x1f "[B@1f"]}"#,
        "#:a{:b 1/3, :c 100000000000000000000/3}",
    ] {
        for (seen, code) in [(value, 0), ("7", 1)] {
            let events = format!(
                "0 invoke write {value} | 0 info write nil :error {value} \
                 | 1 invoke read nil | 1 ok read {seen}"
            );
            assert_check_result(expand_to_edn(&events), &["--model=register"], code, &[]);
        }
    }
}

#[test]
fn an_escape_sequence_equals_its_character() {
    let write = r#"0 invoke write "\u00e9\ud83d\ude00\u0022\u000a\u0008" | 0 ok write nil"#;
    for (seen, code) in [(r#""é😀\"\n\b""#, 0), (r#""é😀\"\n\\b""#, 1)] {
        let history = expand_to_edn(&format!("{write} | 1 invoke read nil | 1 ok read {seen}"));
        assert_check_result(history, &[], code, if code == 1 { &["line 4,"] } else { &[] });
    }
}

#[test]
fn a_completion_with_another_value_is_refused() {
    let versioned = "0 invoke write [0 [nil 3]] | 0 ok write [0 [1 3]] \
                     | 0 invoke read [0 [nil nil]] | 0 ok read [0 [1 3]]";
    for options in [&[][..], &["--independent=false"]] {
        assert_check_result(expand_to_edn(versioned), options, 2, &["line 2", "fills in"]);
    }
    for (events, code) in [
        ("0 invoke write 1 | 0 ok write 2", 2),
        ("0 invoke write 1 | 0 ok write :done", 2),
        ("0 invoke cas [nil 1] | 0 ok cas [nil 2]", 2),
        ("0 invoke write [0 1] | 0 ok write [0 2]", 2),
        ("0 invoke write [0 1] | 0 ok write [9 1]", 2),
        (r#"0 invoke append "a" | 0 ok append "b""#, 2),
        ("0 invoke write 1 :key 0 | 0 ok write 1 :key 9", 2),
        // These completions confirm no value at all.
        ("0 invoke write 1 | 0 ok write nil", 0),
        ("0 invoke write [0 1] | 0 ok write nil", 0),
        ("0 invoke write [0 1] | 0 ok write [0 nil]", 0),
    ] {
        let expected = if code == 2 { "line 2: " } else { "linearizable" };
        assert_check_result(expand_to_edn(events), &[], code, &[expected]);
    }
}

#[test]
fn one_value_without_a_key_does_not_silently_turn_keys_off() {
    let writes =
        "0 invoke write [1 5] | 0 ok write [1 5] | 0 invoke write [2 6] | 0 ok write [2 6]";
    let read = "0 invoke read [1 nil] | 0 ok read [1 5]";
    for rest in [
        format!("1 invoke cas [2 6 7] | 1 fail cas [2 6 7] | {read}"),
        format!("1 invoke read nil | 1 ok read [2 6] | {read}"),
        "1 invoke write 7 | 1 ok write 7".to_owned(),
    ] {
        let history = expand_to_edn(&format!("{writes} | {rest}"));
        assert_check_result(history, &[], 2, &["line 2", "line 6", "--independent=false"]);
    }
    // No read names a key, so the pairs can only be the values of one register.
    let history = expand_to_edn(&format!("{writes} | 1 invoke read nil | 1 ok read [2 6]"));
    assert_check_result(history, &[], 0, &["on 1 keys", "without independent keys"]);
}

/// Each history ends with an operation that finds the value 8, which no order explains.
#[test]
fn the_hint_says_whether_anybody_tried_to_write_the_value() {
    const FAILED: &str = "in line 2 tried to write this value";
    const INITIAL: &str = "--initial";
    let read = "1 invoke read nil | 1 ok read 8";
    for (events, hint) in [
        (format!("0 invoke write 8 | 0 fail write 8 | {read}"), Some(FAILED)),
        (format!("0 invoke cas [nil 8] | 0 fail cas [nil 8] | {read}"), Some(FAILED)),
        (
            "0 invoke write 8 | 0 fail write 8 | 1 invoke cas [8 9] | 1 ok cas [8 9]".to_owned(),
            Some(FAILED),
        ),
        (
            r#"0 invoke put "8" | 0 fail put "8" | 1 invoke get nil | 1 ok get "8""#.to_owned(),
            Some(FAILED),
        ),
        (read.to_owned(), Some(INITIAL)),
        (format!("0 invoke write 7 | {read} | 0 ok write 7"), Some(INITIAL)),
        (format!("0 invoke write 8 :key 2 | 0 fail write 8 | {read}"), Some(INITIAL)),
        (format!("{read} | 0 invoke write 8 | 0 ok write 8"), None),
        (format!("{read} | 0 invoke write 8 | 0 fail write 8"), None),
        (
            format!(
                "0 invoke write 8 | 0 fail write 8 | 0 invoke write 8 | 0 ok write 8 \
                 | {EVENTS_OF_WRITING_7} | {read}"
            ),
            None,
        ),
        // The register already starts with the value that this read finds.
        (format!("{EVENTS_OF_WRITING_7} | 1 invoke read nil | 1 ok read nil"), None),
    ] {
        let printed = check_and_return_output(expand_to_edn(&events), &[], 1, &[]);
        for text in [FAILED, INITIAL] {
            assert_eq!(printed.contains(text), hint == Some(text), "{events}\n{printed}");
        }
    }
}

#[test]
fn the_assumed_total_of_a_bank_is_stated() {
    let history = |balances| {
        expand_to_edn(&format!(
            "0 invoke transfer {{:from 0, :to 1, :amount 5}} | 0 ok transfer nil \
             | 0 invoke read nil | 0 ok read {balances}"
        ))
    };
    assert_check_result(history("{0 95, 1 0}"), &[], 0, &["total of 95", "--initial"]);
    assert_check_result(history("{0 95, 1 0}"), &["--initial", r#"{"0":100}"#], 1, &[]);
    assert_check_result(history("{0 95, 1 nil}"), &[], 2, &["line 4", "Jepsen"]);
}

#[test]
fn outcomes_are_counted_and_a_history_without_a_success_is_undecided() {
    let events = "1 invoke write 1 | 1 info write 1 | 2 invoke read nil | 2 fail read nil \
                  | 3 invoke read nil";
    let expected = ["0 succeeded, 1 failed, 2 unknown", "undecided: ", "no operation succeeded"];
    assert_check_result(expand_to_edn(events), &[], 5, &expected);
    assert_check_result(expand_to_edn(EVENTS_OF_WRITING_7), &[], 0, &["1 succeeded, 0 failed"]);
    let refused = r#"{"client":1,"op":"put","value":"a","version":1,"result":"ErrNoKey","call":1,"return":2}"#;
    assert_check_result(refused, &["--model=versioned"], 5, &["0 succeeded, 1 failed"]);
    // A refusal that no order explains is a violation even so.
    let refused = r#"{"client":1,"op":"cas","value":[null,1],"ok":false,"call":1,"return":2}"#;
    assert_check_result(refused, &[], 1, &["0 succeeded, 1 failed"]);
}

#[test]
fn the_namespace_of_a_map_belongs_to_its_keys() {
    for (written, read, code) in [
        ("#:a{:k 1}", "#:b{:k 1}", 1),
        ("#:a{:k 1}", "{:k 1}", 1),
        ("#:a{:k {:j 1}, s 2, :b/k 3, :_/k 4, 5 6}", "{:a/k {:j 1}, a/s 2, :b/k 3, :k 4, 5 6}", 0),
        ("#{#:a{:k 1} {:b/k 1}}", "#{{:a/k 1} #:b{:k 1}}", 0),
        ("#:a{:k 1, :a/k 2}", "1", 2),
    ] {
        let events = format!(
            "0 invoke write {written} | 0 ok write {written} | 0 invoke read nil | 0 ok read {read}"
        );
        assert_check_result(expand_to_edn(&events), &[], code, &[]);
    }
}
