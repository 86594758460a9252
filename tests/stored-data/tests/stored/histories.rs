//! Checks histories with `lab check`.

use std::fs;

use test_support::{assert_contains_all, run_lab_expecting_code};

use crate::argument;

/// Each history is also checked with one wrong answer, which shows that its values are read.
#[test]
fn histories_get_the_same_verdicts() {
    for (name, model, outcomes, [right, wrong]) in [
        ("history.jsonl", "kv", "4 succeeded, 0 failed, 2 unknown", [r#""xy""#, r#""yx""#]),
        (
            "4f94beab-register-history.jsonl",
            "register",
            "2 succeeded, 1 failed, 1 unknown",
            [r#""value":null"#, r#""value":6"#],
        ),
        (
            "4f94beab-versioned-history.jsonl",
            "versioned",
            "1 succeeded, 0 failed, 1 unknown",
            [r#""version":1"#, r#""version":2"#],
        ),
    ] {
        let verdict = run_lab_expecting_code(0, &["check", "--model", model, &argument(name)]);
        assert_contains_all(&verdict, &[outcomes]);
        let text = fs::read_to_string(stored_data::path(name)).expect("the file exists");
        let changed = tempfile::NamedTempFile::new().expect("a file");
        fs::write(&changed, text.replace(right, wrong)).expect("the write succeeds");
        run_lab_expecting_code(1, &["check", "--model", model, &changed.path().to_string_lossy()]);
    }
}
