//! Every setting of a policy takes effect or is reported.

use std::collections::BTreeMap;

use itertools::Itertools;
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::*;

/// A key, and two values for it.
type Setting = (&'static str, [&'static str; 2]);

const GENERAL_SETTINGS: [(&str, Setting); 15] = [
    ("", ("edition", ["2026", "2022"])),
    ("", ("labs", ["['3A']", "['raft1', 'mr']"])),
    ("", ("extra", ["true", "false"])),
    ("", ("visibility", ["'hidden'", "'visible'"])),
    ("", ("leaderboard", ["true", "false"])),
    ("crates", ("strsim", ["'0.10'", "'0.11'"])),
    ("seeds", ("first", ["1", "9"])),
    ("seeds", ("reveal_hidden", ["true", "false"])),
    ("seeds", ("public", ["[5, 6, 7, 8]", "[8, 7, 6, 5]"])),
    ("limits", ("total_seconds", ["100", "200"])),
    ("limits", ("out_of_time", ["'ungraded'", "'failed'"])),
    ("limits", ("build_seconds", ["100", "200"])),
    ("limits", ("file_mb", ["1", "2"])),
    ("limits", ("processes", ["10", "20"])),
    ("late", ("percent", ["0", "10"])),
];

const TEST_SETTINGS: [Setting; 12] = [
    ("runs", ["1", "3"]),
    ("hidden_runs", ["0", "1"]),
    ("rule", ["'all'", "'fraction'"]),
    ("points", ["1", "7"]),
    ("clock", ["'virtual'", "'real'"]),
    ("wall_seconds", ["60", "9"]),
    ("cpu_seconds", ["30", "40"]),
    ("memory_mb", ["512", "100"]),
    ("visibility", ["'visible'", "'hidden'"]),
    ("skip", ["true", "false"]),
    ("strict", ["true", "false"]),
    ("faults", ["1", "2"]),
];

/// Sections for tests. Some overlap, and some are for other assignments.
const SECTIONS: [&str; 13] = [
    "defaults",
    "threaded",
    "worlds",
    "part.1",
    "part.mr",
    "part.3",
    "part.3A",
    "part.3a",
    "part.2026-3B",
    "part.4A",
    "test.TestReElection3A",
    "test.'2026-3A/TestReElection3A'",
    "test.TestWorldVotes2C",
];

/// The value of each setting of a policy, by section and key.
type Settings = BTreeMap<(&'static str, &'static str), &'static str>;

fn to_toml(settings: &Settings) -> String {
    let (mut text, mut current) = (String::new(), "");
    for (&(section, key), value) in settings {
        if section != current {
            text += &format!("[{section}]\n");
        }
        text += &format!("{key} = {value}\n");
        current = section;
    }
    text
}

fn random_setting(random: &mut StdRng) -> (&'static str, Setting) {
    if random.random_bool(0.3) {
        return *GENERAL_SETTINGS.choose(random).expect("there are some");
    }
    (SECTIONS.choose(random).expect("there are some"), *TEST_SETTINGS.choose(random).expect("too"))
}

/// Returns whether a warning is about the setting `key` in `section` of the policy.
fn is_reported(policy: &Policy, section: &str, key: &str) -> bool {
    let heading = format!("[{section}]");
    let lines = policy.text.lines().collect_vec();
    let start = lines.iter().position(|line| *line == heading).unwrap_or(0);
    let offset = lines[start..].iter().position(|line| line.starts_with(&format!("{key} =")));
    let line = start + offset.expect("the policy has the setting") + 1;
    let signs = [format!("p.toml:{line}: `{key}`"), heading.replace('\'', ""), "no test is".into()];
    policy.warnings.iter().any(|warning| signs.iter().any(|sign| warning.contains(sign)))
}

#[test]
fn changing_any_setting_changes_the_plan_or_produces_a_message() {
    let (all, mut random) = (test_support::all_test_cases(), StdRng::seed_from_u64(6824));
    let (mut changed, mut reported) = (0, 0);
    for _ in 0..600 {
        let mut settings = Settings::from([(("defaults", "runs"), "2")]);
        for _ in 0..random.random_range(0..8) {
            let (section, (key, values)) = random_setting(&mut random);
            settings.insert((section, key), values[random.random_range(0..2)]);
        }
        let (section, (key, values)) = random_setting(&mut random);
        let hidden = random.random_bool(0.7).then_some("70 71");
        let names = [&[][..], &["raft1"], &["2026-3A"], &["2"]][random.random_range(0..4)];
        if key == "labs" && !names.is_empty() {
            // The command line overrides this setting, as the help says.
            continue;
        }
        let policies = values.map(|value| {
            settings.insert((section, key), value);
            plan_with(&to_toml(&settings), hidden, names, &all)
        });
        // An invalid policy is refused with a message.
        let [Ok(one), Ok(other)] = policies else { continue };
        let has_warning = [&one, &other].iter().any(|one| is_reported(one, section, key));
        let text = other.text.clone();
        let [one, other] = [one, other].map(|policy| {
            format!("{:?}", Policy { text: String::new(), warnings: Vec::new(), ..policy })
        });
        assert!(one != other || has_warning, "[{section}] {key}, with {names:?}, in\n{text}");
        changed += usize::from(one != other);
        reported += usize::from(one == other);
    }
    assert!(changed > 50 && reported > 50, "{changed} changes, {reported} warnings");
}

#[test]
fn only_settings_without_effect_are_reported() {
    let all = test_support::all_test_cases();
    let warnings = |text: &str, names: &[&str]| {
        plan_with(text, None, names, &all).expect(text).warnings.join("\n")
    };
    for names in [&[][..], &["2"], &["1"], &["raft1"], &["mr"], &["2026-4C"]] {
        assert_eq!(warnings(DEFAULT_POLICY_TOML, names), "", "{names:?}");
    }
    assert_eq!(warnings("edition = 2026\n[part.3A]\npoints = 5\nruns = 2", &["3"]), "");
    for (text, name, expected) in [
        ("[part.2A]\npoints = 5", "raft1", "match no graded test: [part.2A] (line 1)"),
        ("[test.TestBackup2B]", "2A", "match no graded test: [test.TestBackup2B] (line 1)"),
        ("[threaded]\npoints = 5", "2", "p.toml:2: `points` has no effect"),
        ("[part.2A]\nskip = true\nruns = 2", "2", "p.toml:3: `runs` has no effect"),
        ("[part.1]\nclock = 'real'", "1", "p.toml:2: `clock` has no effect"),
        ("", "3A", "3A is taken to be 3A of Spring 2022"),
        ("labs = ['kvraft1']", "4A", "for Spring 2026, write `edition = 2026`"),
    ] {
        let found = warnings(text, &[name]);
        assert!(found.contains(expected), "{text}: {found}");
    }
}
