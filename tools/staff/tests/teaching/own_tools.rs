//! Every handout sets up the learner's own tools: the compiler, the editor, the debugger and cargo.

use std::{collections::BTreeSet, path::Path};

use regex_lite::Regex;
use run_protocol::{
    TestKind,
    course::{edition_of, lab_of_part},
};
use serde_json::{Value, json};
use staff::handout::{Handout, HandoutScope, HandoutStyle, Lab};
use toml_edit::DocumentMut;

use super::handout::{all_handouts, handout_of};

fn text_of(handout: &Handout, name: &str) -> String {
    let file = handout.files().find(|(path, _)| *path == Path::new(name));
    String::from_utf8_lossy(file.unwrap_or_else(|| panic!("{name} is missing")).1).into_owned()
}

/// Parses a file of JSON in which whole lines may be comments.
fn json_of(handout: &Handout, name: &str) -> Value {
    let text = text_of(handout, name);
    let lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
    serde_json::from_str(&lines.collect::<String>()).expect("valid JSON")
}

#[test]
fn a_lab_silences_only_the_warnings_about_unwritten_code_and_style() {
    for (part, scope, handout) in all_handouts() {
        let mut expected = BTreeSet::from(["dead_code", "unreachable_pub"]);
        if scope.style() == HandoutStyle::Guided {
            expected.extend(["unused_imports", "unused_mut"]);
        }
        for lab in scope.students_labs() {
            let manifest = text_of(handout, &format!("{}/Cargo.toml", lab.folder()));
            let manifest: DocumentMut = manifest.parse().expect("a valid manifest");
            let lints = manifest["lints"]["rust"].as_table().expect("a table").iter();
            let allowed = lints.filter(|(_, level)| level.to_string().contains("allow"));
            assert_eq!(
                allowed.map(|(lint, _)| lint).collect::<BTreeSet<_>>(),
                expected,
                "{part}: {lab}"
            );
            let discarding = manifest["lints"]["clippy"]["let_underscore_must_use"].as_str();
            assert_eq!(discarding, Some("allow"), "{part}: {lab}");
        }
    }
}

#[test]
fn all_editors_get_the_settings_that_the_page_lists() {
    let handout = handout_of(HandoutScope::blank(Lab::RAFT));
    let (code, zed) =
        (json_of(handout, ".vscode/settings.json"), json_of(handout, ".zed/settings.json"));
    let helix: DocumentMut = text_of(handout, ".helix/languages.toml").parse().expect("valid TOML");
    for (name, value) in code.as_object().expect("an object") {
        let name = name.strip_prefix("rust-analyzer.").expect("a setting of rust-analyzer");
        let (group, key) = name.split_once('.').expect("a setting in a group");
        assert_eq!(&zed["lsp"]["rust-analyzer"]["initialization_options"][group][key], value);
        let of_helix = &helix["language-server"]["rust-analyzer"]["config"][group][key];
        assert_eq!(of_helix.as_bool(), value.as_bool(), "{name}");
        assert!(text_of(handout, "docs/src/start.md").contains(&format!("`{name} = {value}`")));
    }
}

#[test]
fn the_debugger_offers_the_suites_of_the_handout_and_one_of_its_tests() {
    let cases = test_support::all_test_cases();
    for (part, scope, handout) in all_handouts() {
        let launch = json_of(handout, ".vscode/launch.json");
        let task = &json_of(handout, ".vscode/tasks.json")["tasks"][0]["label"];
        assert_eq!(&launch["configurations"][0]["preLaunchTask"], task);
        let (suite, test) = (&launch["inputs"][0], &launch["inputs"][1]["default"]);
        let suites = scope.labs().map(Lab::suite_crate_name).chain(["own-suite", "ground-suite"]);
        assert_eq!(suite["options"], json!(suites.collect::<Vec<_>>()), "{part}");
        let has_test = |lab: Lab| {
            suite["default"] == lab.suite_crate_name()
                && cases.iter().any(|case| lab.parts().contains(&case.part) && *test == case.name)
        };
        assert!(scope.students_labs().any(has_test), "{part}: {launch}");
    }
}

#[test]
fn cargo_knows_every_official_test_of_the_edition_and_no_other() {
    let mut cases = test_support::all_test_cases();
    cases.retain(|case| case.kind == TestKind::Official);
    let word = Regex::new(r"\w+").expect("a valid expression");
    for (part, scope, handout) in all_handouts() {
        for lab in scope.students_labs() {
            let row = lab.course_table_entry();
            for (folder, file) in [(lab.folder(), "lab.rs"), (row.suite_folder, "official.rs")] {
                let text = text_of(handout, &format!("{folder}/tests/{file}"));
                let (_, list) = text.split_once("! {\n").expect("a macro lists the tests");
                let (list, _) = list.split_once("\n}").expect("the list ends");
                let names: BTreeSet<_> = word.find_iter(list).map(|it| it.as_str()).collect();
                for case in cases.iter().filter(|case| lab_of_part(case.part).suite == row.suite) {
                    let is_listed = names.contains(&*case.name.replace(' ', "_"));
                    let is_own = edition_of(case.part) == lab.edition();
                    assert_eq!(is_listed, is_own, "{part}: {} in {file}", case.name);
                }
            }
        }
    }
}
