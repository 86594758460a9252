//! Runs the real Makefile, driver and cargo in a tiny workspace whose `lab` only prints its Raft's
//! name, its source folder and its arguments.

use std::{
    env,
    fs::{self, File, Permissions},
    os::unix::{
        fs::{MetadataExt, PermissionsExt, symlink},
        process::CommandExt,
    },
    path::{Path, PathBuf},
    process::Command,
    thread,
    time::{Duration, Instant},
};

use progress::{Build, CodeVersion, TestRecord};
use tempfile::TempDir;
use xtask::{files, grading_warnings, results_lock::ResultsLock, reuse, targets};

const WORKSPACE_MANIFEST: &str = r#"[workspace]
members = ["raft"]
exclude = ["mine", "tests", "tools"]
[workspace.package]
version = "0.1.0"
[workspace.dependencies]
raft-storage = { path = "storage" }
[package]
name = "lab"
version.workspace = true
edition = "2024"
[dependencies]
raft = { path = "raft", version = "0.1.0" }
"#;
const FAKE_LAB_SOURCE: &str = r#"fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    println!("{} in {}: {}", raft::NAME, env!("CARGO_MANIFEST_DIR"), arguments.join("|"));
    std::process::exit(if arguments.contains(&"--fail".into()) { 4 } else { 0 });
}"#;
const NEW_BUILD_LAYOUT_ENV: &str = "RUSTC_BOOTSTRAP=1 CARGO_UNSTABLE_BUILD_DIR_NEW_LAYOUT=true";

fn repository_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Lets the workspace at `root` use the driver that another test has compiled, which saves seconds.
fn share_compiled_driver(root: &Path) {
    let shared = Path::new(env!("CARGO_TARGET_TMPDIR")).join("drivers");
    fs::create_dir_all(&shared).expect("it can be made");
    files::create_target_folder(&root.join("target")).expect("it can be made");
    symlink(shared, root.join("target/xtask")).expect("a link can be made");
}

struct Workspace {
    root: PathBuf,
    _folder: TempDir,
}

impl Workspace {
    fn new() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let root = folder.path().canonicalize().expect("it exists").join("last  year's ü");
        let workspace = Self { root, _folder: folder };
        workspace.write("Cargo.toml", WORKSPACE_MANIFEST);
        workspace.write("src/main.rs", FAKE_LAB_SOURCE);
        workspace.write("src/bin/lab-search.rs", "fn main() {}");
        workspace.write("src/bin/raft-suite.rs", "fn main() {}");
        workspace.write("tests/suites/raft-suite/README.md", "");
        workspace.add_raft_crate("raft", "reference");
        // The driver adds this dependency to every replaced Raft.
        workspace
            .write("storage/Cargo.toml", "[package]\nname = \"raft-storage\"\nedition = \"2024\"");
        workspace.write("storage/src/lib.rs", "");
        fs::create_dir(workspace.root.join("tools")).expect("it can be made");
        for name in
            ["Makefile", "tools/course", "tools/milestones", "tools/progress", "tools/xtask"]
        {
            symlink(repository_root().join(name), workspace.root.join(name))
                .expect("a link can be made");
        }
        share_compiled_driver(&workspace.root);
        workspace
    }

    fn write(&self, file: &str, text: &str) {
        let file = self.root.join(file);
        fs::create_dir_all(file.parent().expect("it is in a folder")).expect("it can be made");
        fs::write(file, text).expect("it can be written");
    }

    /// Creates a crate called `raft` in `folder`. Its constant `NAME` is set to `name`, so that a
    /// test can tell which crate was built.
    fn add_raft_crate(&self, folder: &str, name: &str) {
        let manifest = "[package]\nname = \"raft\"\nversion.workspace = true\nedition = \"2024\"\n";
        self.write(&format!("{folder}/Cargo.toml"), manifest);
        self.write(&format!("{folder}/src/lib.rs"), &format!("pub const NAME: &str = {name:?};"));
    }

    /// Runs a shell command, checks its exit code, and returns everything that it printed.
    #[track_caller]
    fn run_shell_command(&self, code: i32, line: &str) -> String {
        let mut shell = Command::new("sh");
        shell.args(["-c", line]).current_dir(&self.root).env_clear();
        shell.envs(env::vars_os().filter(|(name, _)| {
            ["PATH", "HOME", "TMPDIR", "RUSTUP_HOME", "RUSTUP_TOOLCHAIN"]
                .iter()
                .any(|kept| name == kept)
        }));
        // The user's own cargo configuration must not redirect these builds.
        shell.env("CARGO_HOME", self.root.with_file_name("cargo"));
        let output = shell.output().expect("there is a shell");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.code(), Some(code), "{line}\n{text}");
        text
    }

    #[track_caller]
    fn assert_exit_code_and_output(&self, code: i32, line: &str, expected: &str) {
        let text = self.run_shell_command(code, line);
        assert!(text.contains(expected), "{line}: `{expected}` is missing in:\n{text}");
    }
}

#[test]
fn the_makefile_forwards_variables_and_exit_codes() {
    let workspace = Workspace::new();
    let line = r#"SEED=7 make test-2B TEST='Test.*$ it"s' CHECK=1 RUNS= ARGS="--a 'b c'""#;
    workspace.assert_exit_code_and_output(
        0,
        line,
        r#": test|--seed=7|--check-determinism|--a|b c|--|2B/Test.*$|2B/it"s"#,
    );
    workspace.assert_exit_code_and_output(0, "make soak-2", ": test|--runs=1000|--strict|--|2\n");
    workspace.assert_exit_code_and_output(2, "make test-2A ARGS=--fail", "Error 4");
    workspace.assert_exit_code_and_output(
        2,
        "make play-2",
        "there is no part 2 to play: the parts are 2A 2B 2C 2D raft1\n",
    );
    workspace.assert_exit_code_and_output(2, "make test-3A", "there is no part 3A to test");
    workspace.assert_exit_code_and_output(2, "make grade", "not part of this handout");
    workspace.assert_exit_code_and_output(2, "make tset", "there is no target tset");
    workspace.assert_exit_code_and_output(
        2,
        "make watch-2A RAFT=raft",
        "RAFT=folder cannot be used with `make watch-2A`",
    );
    workspace.write("raft/src/lib.rs", "broken");
    workspace.assert_exit_code_and_output(2, "make test-2A", "Error 3");
    workspace.write("raft/Cargo.toml", "broken");
    workspace.assert_exit_code_and_output(2, "make test-2A", "Error 3");
    workspace.assert_exit_code_and_output(0, "make help TARGET=test-2A", "SEED=12345");
}

#[test]
fn a_misspelt_variable_gets_a_warning() {
    let workspace = Workspace::new();
    workspace.assert_exit_code_and_output(0, "make help SEEED=1", "did you mean SEED?");
    let line = "SEEED=1 make help SEED=1 RUN=A RUNS= ARGS=-v VERB= RACE=-race HABITS=random ALL=1";
    let printed = workspace.run_shell_command(0, line);
    assert!(!printed.contains("warning"), "{printed}");
}

#[test]
fn the_help_fits_on_one_screen_and_says_how_to_see_all_targets() {
    let workspace = Workspace::new();
    let make =
        format!("cd '{}' && CARGO_TARGET_DIR=$OLDPWD/target make", repository_root().display());
    let short = workspace.run_shell_command(0, &format!("{make} help"));
    assert!(short.lines().count() < 24 && short.lines().all(|line| line.len() <= 80), "{short}");
    assert!(short.lines().last().is_some_and(|line| line.contains("`make help ALL=1`")), "{short}");
    let labs = "test-1 test-2A test-2B test-2C test-2D test-3A test-3B test-4A test-4B\n";
    assert!(short.contains(labs), "{short}");
    let complete = workspace.run_shell_command(0, &format!("{make} help ALL=1"));
    for target in targets::all() {
        assert!(complete.contains(&format!("\n  {} ", target.name)), "{target:?}");
    }
}

#[test]
fn make_targets_of_spring_2026_work_as_the_course_documents_them() {
    let workspace = Workspace::new();
    for run in ["-run 3A", "-run=3A", " --run  '3A' "] {
        let line = format!("make RUN=\"{run}\" raft1 SEED=7 RACE=");
        workspace.assert_exit_code_and_output(0, &line, ": test|--seed=7|--run=3A|--|raft1\n");
    }
    workspace.assert_exit_code_and_output(
        0,
        "RUN='-run A|B$' make raft1",
        ": test|--run=A|B$|--|raft1\n",
    );
    workspace.assert_exit_code_and_output(0, "RUN=1 make test-2A", ": test|--|2A\n");
    for run in ["3A", "-run", "-running", "-run 3A -count", "-skip 3A"] {
        workspace.assert_exit_code_and_output(
            2,
            &format!("make raft1 RUN='{run}'"),
            "expected flags of `go test`",
        );
    }
    workspace.assert_exit_code_and_output(0, "make explore-raft1", ": explore|--|raft1\n");
    // The folder of Lab 4B of 2022 has the same name as the target.
    workspace.write("shardkv/README.md", "");
    workspace.assert_exit_code_and_output(
        2,
        "make shardkv",
        "`make shardkv` is not part of this handout",
    );
    workspace.assert_exit_code_and_output(2, "make shardkv1", "the course calls it `make shardkv`");
    workspace.write("tests/suites/shardkv1-suite/README.md", "");
    workspace.write("src/bin/shardkv1-suite.rs", "fn main() {}");
    workspace.assert_exit_code_and_output(0, "make shardkv", ": test|--|shardkv1\n");
    workspace.assert_exit_code_and_output(2, "make shardkv DISK=1", "DISK=1 works only with");
    workspace.assert_exit_code_and_output(2, "make shardkv KVRAFT=mine", "use SHARDKV1=folder");
    workspace.assert_exit_code_and_output(0, "make help", "or, for Spring 2026: raft1 shardkv1\n");
}

#[test]
fn the_other_targets_and_flags_of_the_course_are_translated() {
    let workspace = Workspace::new();
    workspace.write("tests/suites/kvsrv1-suite/README.md", "");
    workspace.write("src/bin/kvsrv1-suite.rs", "fn main() {}");
    assert!(!workspace.run_shell_command(0, "make lock1-build").contains(": test|"));
    assert!(workspace.root.join("target/debug/kvsrv1-suite").exists());
    for (line, arguments) in [
        ("make raft1 RUN='-v -run 3A -count 5'", "--runs=5|--run=3A|--verbose=true|--|raft1"),
        ("make raft1 VERB=", "--verbose=false|--|raft1"),
        ("make test-2A VERB=-v", "--verbose=true|--|2A"),
        ("VERB=1 make raft1", "--|raft1"),
        ("make all RUN=-count=1", "--runs=1|--|kvsrv1|lock1|raft1"),
    ] {
        workspace.assert_exit_code_and_output(0, line, &format!(": test|{arguments}\n"));
    }
    workspace.assert_exit_code_and_output(2, "make lab3a", "use `make hand-in`");
}

/// WSL sets `NAME` to the name of the computer.
#[test]
fn the_variable_name_counts_only_on_the_command_line() {
    let workspace = Workspace::new();
    assert!(!workspace.run_shell_command(0, "NAME=MY-PC make -n scenario").contains("MY-PC"));
    workspace.assert_exit_code_and_output(0, "make -n scenario NAME=mine", "'NAME=mine'");
}

#[test]
fn a_leading_tilde_in_a_variable_is_the_home_folder() {
    let workspace = Workspace::new();
    workspace.add_raft_crate("mine", "mine");
    let line = r#"RUSTUP_HOME="${RUSTUP_HOME:-$HOME/.rustup}" HOME="$PWD" make test-2A 'RAFT=~/mine' 'TRACE=~a/~'"#;
    let text = workspace.run_shell_command(0, line);
    assert!(text.contains("mine in") && text.contains("--trace=~a/~|"), "{text}");
}

#[test]
fn extra_tests_build_with_a_kvraft_of_another_design() {
    const EXAMPLE: &str = "tests/suites/my-tests/src/lab_3b.rs";
    let workspace = Workspace::new();
    workspace.write("Cargo.toml", &format!("{WORKSPACE_MANIFEST}simulator.path = \"simulator\"\n"));
    for (folder, name) in [("kvraft", "kvraft"), ("mine", "kvraft"), ("simulator", "simulator")] {
        workspace.write(&format!("{folder}/Cargo.toml"), &format!("[package]\nname = {name:?}"));
    }
    workspace.write("simulator/src/lib.rs", "pub struct Case;");
    workspace
        .write(EXAMPLE, &fs::read_to_string(repository_root().join(EXAMPLE)).expect("it exists"));
    let own_suite = format!("#[path = \"../../{EXAMPLE}\"] mod a; fn main() {{ _ = a::CASES; }}");
    workspace.write("src/bin/own-suite.rs", &own_suite);
    let line = "make test-2D ARGS=--extra KVRAFT=mine";
    workspace.assert_exit_code_and_output(0, line, ": test|--extra|--|2D\n");
    assert!(workspace.root.join("target/with-labs/mine/target/debug/own-suite").exists());

    // With Lab 4, the user's own tests depend on a crate that needs the reference's kvraft.
    workspace.write("tests/suites/shardctrler-suite/README.md", "");
    workspace.write("src/bin/own-suite.rs", "broken");
    workspace.assert_exit_code_and_output(0, line, "because they also need shardctrler");
}

/// The suites of the other labs are broken here, so building one of them would fail.
#[test]
fn only_the_suite_of_the_named_test_is_built() {
    let workspace = Workspace::new();
    workspace.write("tests/suites/raft-tests/src/lib.rs", r#""TestPlain" "TestMisleading4A""#);
    for suite in ["shardctrler-suite", "kvraft1-suite"] {
        workspace.write(&format!("tests/suites/{suite}/src/lib.rs"), r#""TestOther""#);
        workspace.write(&format!("src/bin/{suite}.rs"), "broken");
    }
    for test in ["TestPlain", "TestMisleading4A", "raft1/TestOther"] {
        workspace.assert_exit_code_and_output(
            0,
            &format!("make shrink TEST={test} SEED=1"),
            ": shrink|",
        );
        workspace.assert_exit_code_and_output(
            0,
            &format!("make why TEST={test} SEED=1 SERVER=0"),
            ": why|",
        );
    }
    workspace.assert_exit_code_and_output(2, "make shrink TEST=TestOther SEED=1", "Error 3");
}

#[test]
fn programs_are_rebuilt_when_the_cargo_config_sets_a_target_dir() {
    let workspace = Workspace::new();
    workspace.assert_exit_code_and_output(0, "make test-2A", "reference in");
    workspace.write(".cargo/config.toml", "[build]\ntarget-dir = \"elsewhere\"\n");
    workspace.add_raft_crate("raft", "edited");
    workspace.assert_exit_code_and_output(0, "make test-2A", "edited in");
    workspace.add_raft_crate("mine", "mine");
    workspace.assert_exit_code_and_output(0, "make test-2A RAFT=mine", "mine in");
    assert!(!workspace.root.join("elsewhere/with-labs/mine/workspace/elsewhere").exists());
}

#[test]
fn a_moved_or_copied_workspace_is_rebuilt_once() {
    let workspace = Workspace::new();
    workspace.run_shell_command(
        0,
        "make test-2A && cp -Rp . ../copied && cp -Rp . ../other && mv ../other ../moved",
    );
    for name in ["copied", "moved"] {
        let line = format!("cd ../{name} && make test-2A");
        workspace.assert_exit_code_and_output(
            0,
            &line,
            &format!("in {}:", workspace.root.with_file_name(name).display()),
        );
        assert!(!workspace.run_shell_command(0, &line).contains("first build"));
    }
}

/// The first `make` in a moved workspace deletes the suites that were built in the old folder. It
/// must keep the test programs in `target/debug/deps`, because in a handout `cargo test` builds all
/// of them first, and then runs one that calls `make` while the others have yet to run.
#[test]
fn a_move_removes_outdated_suites_but_not_the_programs_of_cargo_test() {
    let workspace = Workspace::new();
    workspace.write("src/bin/kvraft-suite.rs", "fn main() {}");
    let build = "make test-2A && cargo build --bin kvraft-suite && cargo test --no-run --bin lab";
    workspace.run_shell_command(0, &format!("{build} && cp -Rp . ../moved"));
    let list = "ls ../moved/target/debug/deps/lab-* | grep -v '[.]o$'";
    let before = workspace.run_shell_command(0, list);
    workspace.run_shell_command(0, "make -C ../moved test-2A");
    assert_eq!(workspace.run_shell_command(0, list), before);
    assert!(!workspace.root.join("../moved/target/debug/kvraft-suite").exists());
}

#[test]
fn a_replacement_crate_is_found_by_folder_or_by_name() {
    let workspace = Workspace::new();
    workspace.add_raft_crate("tests/solutions/minimal-raft", "by name");
    workspace.add_raft_crate("mine", "first");
    workspace.assert_exit_code_and_output(0, "make test-2A RAFT=minimal", "by name in");
    workspace.assert_exit_code_and_output(0, "make test-2A RAFT=mine", "first in");
    // Cargo would miss a change that comes with an old modification time.
    workspace.add_raft_crate("mine", "restored");
    workspace.assert_exit_code_and_output(
        0,
        "touch -t 200001010000 mine/src/lib.rs && make test-2A RAFT=mine",
        "restored in",
    );
    workspace.assert_exit_code_and_output(0, "make test-2A", "reference in");
    workspace.assert_exit_code_and_output(
        2,
        "make test-2A RAFT=src",
        "a crate named raft, nor one of these names: minimal",
    );
}

/// The replacements have the reference's version, so only the marker crate distinguishes them.
#[test]
fn a_workspace_copy_compiles_only_the_replaced_crate_and_its_dependents() {
    for layout in ["", NEW_BUILD_LAYOUT_ENV] {
        let workspace = Workspace::new();
        workspace.write(
            "Cargo.toml",
            &format!("{WORKSPACE_MANIFEST}labrpc = {{ path = \"labrpc\" }}\n"),
        );
        workspace.write("labrpc/Cargo.toml", "[package]\nname = \"labrpc\"\nedition = \"2024\"");
        workspace.write("labrpc/src/lib.rs", "");
        for folder in ["mine", "yours"] {
            workspace.add_raft_crate(folder, folder);
            let manifest = "[package]\nname = \"raft\"\nversion = \"0.1.0\"\nedition = \"2024\"\n";
            workspace.write(&format!("{folder}/Cargo.toml"), manifest);
        }
        let test = |raft: &str| {
            workspace.run_shell_command(0, &format!("{layout} make test-2A RAFT={raft}"))
        };
        assert!(test("mine").contains("Compiling labrpc"));
        for raft in ["yours", ""] {
            let shown = test(raft);
            assert!(shown.contains("Compiling raft v") && !shown.contains("labrpc"), "{shown}");
        }
        for (raft, name) in [("mine", "mine"), ("", "reference"), ("yours", "yours")] {
            assert!(test(raft).contains(&format!("{name} in")), "{name}");
        }
        workspace.write("labrpc/src/lib.rs", "broken");
        workspace.assert_exit_code_and_output(
            2,
            &format!("{layout} make test-2A RAFT=mine"),
            "Error 3",
        );
    }
}

#[test]
fn backups_and_broken_links_are_not_copied() {
    let workspace = Workspace::new();
    workspace.add_raft_crate("mine", "mine");
    let debris = "ln -s nowhere gone.rs && ln -s itself itself && ln -s .. up && ln -s ../.. top && \
        ln -s me@here:1 '.#lib.rs' && touch lib.rs~ lib.rs.orig '#lib.rs#' && mkfifo pipe";
    workspace.run_shell_command(
        0,
        &format!("cd mine/src && {debris} && ln -s ../../src/main.rs linked.rs"),
    );
    assert!(!workspace.run_shell_command(0, "make test-2A RAFT=mine").contains("note:"));
    assert_eq!(
        workspace.run_shell_command(0, "ls -A target/with-labs/mine/workspace/raft/src"),
        "lib.rs\nlinked.rs\n"
    );
}

#[test]
fn unreadable_files_are_left_out_with_a_note() {
    const NOBODY_UID: u32 = 65534;
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let workspace = Workspace { root: folder.path().to_owned(), _folder: folder };
    workspace.write("tests/suites/raft-suite/README.md", "");
    workspace.add_raft_crate("raft", "reference");
    workspace.add_raft_crate("mine", "mine");
    workspace.write("mine/closed/secret.rs", "");
    workspace.write("mine/private.rs", "");
    // Another user may be unable to reach the real cargo and driver.
    workspace.write("cargo", "#!/bin/sh\necho \"{\\\"workspace_root\\\":\\\"$PWD\\\",\\\"target_directory\\\":\\\"$PWD/target\\\"}\"");
    symlink(env!("CARGO_BIN_EXE_xtask"), workspace.root.join("link")).expect("a link can be made");
    workspace.run_shell_command(
        0,
        "cp link driver && rm link && chmod -R a+rwx . && chmod 0 mine/closed mine/private.rs",
    );
    let mut driver = Command::new(workspace.root.join("driver"));
    driver.args(["test-2A", "RAFT=mine"]).current_dir(&workspace.root).env("CARGO", "./cargo");
    if fs::metadata(&workspace.root).expect("it exists").uid() == 0 {
        driver.uid(NOBODY_UID);
    }
    let notes =
        String::from_utf8_lossy(&driver.output().expect("it can be started").stderr).into_owned();
    fs::set_permissions(workspace.root.join("mine/closed"), Permissions::from_mode(0o700))
        .expect("it is ours");
    for name in ["mine/closed", "mine/private.rs"] {
        assert!(
            notes.contains(&format!("{name} is left out: no permission to read it")),
            "{notes}"
        );
    }
    assert!(
        workspace.root.join("target/with-labs/mine/workspace/raft/src/lib.rs").is_file(),
        "{notes}"
    );
}

/// The third-party crate comes from a local folder, so the test needs no network.
#[test]
fn make_reuse_copies_third_party_crates_but_no_lab_in_both_build_layouts() {
    let workspace = Workspace::new();
    workspace.write(
        "../vendor/third-party/Cargo.toml",
        "[package]\nname = \"third-party\"\nversion = \"1.0.0\"\n",
    );
    workspace.write("../vendor/third-party/src/lib.rs", "");
    workspace.write("../vendor/third-party/.cargo-checksum.json", r#"{"files":{}}"#);
    let config =
        "[source.crates-io]\nreplace-with = \"local\"\n[source.local]\ndirectory = \"vendor\"\n";
    workspace.write("../.cargo/config.toml", config);
    workspace.write("Cargo.toml", &format!("{WORKSPACE_MANIFEST}third-party = \"1\"\n"));
    // The copy's sources are older than the original's artifacts, so cargo would accept those.
    workspace.run_shell_command(
        0,
        "cp -R . ../copy && echo 'pub const NAME: &str = \"copy\";' > ../copy/raft/src/lib.rs",
    );
    workspace.run_shell_command(0, &format!("make test-2A && {NEW_BUILD_LAYOUT_ENV} make test-2A"));
    workspace.assert_exit_code_and_output(2, "make reuse FROM=.", "must be another copy");
    for layout in ["", NEW_BUILD_LAYOUT_ENV] {
        let line = format!(
            "from=$PWD && cd ../copy && {layout} make reuse \"FROM=$from\" && {layout} cargo run --bin lab"
        );
        let text = workspace.run_shell_command(0, &line);
        assert!(
            text.contains("copy in") && !text.contains("Compiling third-party"),
            "{layout}\n{text}"
        );
    }
}

/// Creates a workspace whose `lab` prints a name from `labgob`, which is a crate of the framework.
fn workspace_with_framework_crate() -> Workspace {
    let workspace = Workspace::new();
    workspace.write("Cargo.toml", &format!("{WORKSPACE_MANIFEST}labgob.path = \"labgob\"\n"));
    workspace.write("labgob/Cargo.toml", "[package]\nname = \"labgob\"\nedition = \"2024\"\n");
    workspace.write("labgob/src/lib.rs", "pub const NAME: &str = \"original\";");
    workspace.write("src/main.rs", &FAKE_LAB_SOURCE.replace("raft::NAME", "labgob::NAME"));
    workspace
}

/// Copies the workspace's sources to `../NAME`, and makes the copy look like a new handout.
fn create_handout(workspace: &Workspace, name: &str) {
    let copy = format!("cp -R . ../{name} && rm -rf ../{name}/target");
    workspace.run_shell_command(0, &copy);
    let handout = workspace.root.with_file_name(name);
    reuse::record_origin_of_handout(&handout, &workspace.root).expect("it can be written");
    share_compiled_driver(&handout);
}

#[test]
fn a_handout_reuses_the_framework_but_not_the_labs() {
    for layout in ["", NEW_BUILD_LAYOUT_ENV] {
        let workspace = workspace_with_framework_crate();
        workspace.run_shell_command(0, &format!("{layout} make test-2A"));
        create_handout(&workspace, "handout");
        // The generator adapts manifests and pages.
        workspace.run_shell_command(0, "echo '[dev-dependencies]' >>../handout/labgob/Cargo.toml");
        workspace.write("../handout/labgob/README.md", "adapted");
        let test = format!("{layout} make -C ../handout test-2A");
        let text = workspace.run_shell_command(0, &test);
        assert!(text.contains("Compiling raft") && !text.contains("Compiling labgob"), "{text}");
        workspace.write("../handout/labgob/src/lib.rs", "pub const NAME: &str = \"edited\";");
        workspace.assert_exit_code_and_output(0, &test, "edited in");
        workspace.assert_exit_code_and_output(0, &format!("{layout} make test-2A"), "original in");
    }
}

#[test]
fn a_handout_takes_the_driver_of_its_origin_unless_another_user_owns_that() {
    let workspace = Workspace::new();
    workspace.run_shell_command(0, "make help");
    create_handout(&workspace, "handout");
    workspace.write("../broken-rustc", "#!/bin/sh\n[ \"$1\" = --version ]");
    workspace.write("../other-id", "#!/bin/sh\necho 54321");
    workspace.run_shell_command(0, "cd .. && mkdir bin && install broken-rustc bin/rustc");
    let help = "cd .. && rm -r handout/target/xtask && PATH=$PWD/bin:$PATH make -C handout help";
    workspace.assert_exit_code_and_output(0, help, "doctor");
    workspace.run_shell_command(0, "cd .. && install other-id bin/id");
    workspace.assert_exit_code_and_output(2, help, "did not compile");
}

#[test]
fn a_handout_never_runs_a_framework_that_differs_from_its_own() {
    let workspace = workspace_with_framework_crate();
    // This handout's files are older than the crate that is compiled next.
    create_handout(&workspace, "older");
    workspace.write("labgob/src/lib.rs", "pub const NAME: &str = \"compiled\";");
    workspace.run_shell_command(0, "make test-2A");
    workspace.assert_exit_code_and_output(0, "make -C ../older test-2A", "original in");
    // This handout's files equal those of its origin, but the origin's compiled crate is outdated.
    workspace.write("labgob/src/lib.rs", "pub const NAME: &str = \"not compiled\";");
    create_handout(&workspace, "newer");
    workspace.assert_exit_code_and_output(0, "make -C ../newer test-2A", "not compiled in");
}

#[test]
fn a_handout_does_not_reuse_a_crate_whose_source_was_replaced_by_an_older_file() {
    let workspace = workspace_with_framework_crate();
    workspace.write("../older.rs", "pub const NAME: &str = \"older\";");
    workspace.run_shell_command(0, "make test-2A && mv ../older.rs labgob/src/lib.rs");
    create_handout(&workspace, "handout");
    workspace.assert_exit_code_and_output(0, "make -C ../handout test-2A", "older in");
}

/// All versions of the source have the same size and the same old modification time.
#[test]
fn sources_with_old_modification_times_are_built_in_every_profile() {
    let workspace = Workspace::new();
    for name in ["one", "two", "six"] {
        workspace.add_raft_crate(&format!("../{name}"), name);
    }
    let release = "cargo run --release --bin lab";
    workspace.run_shell_command(0, "touch -t 200001010000 ../???/src/lib.rs");
    workspace.run_shell_command(0, &format!("cargo build && {release}"));
    for (replace, expected) in [
        ("cp -Rp ../one/src raft", "one in"),
        ("cp -Rp ../two/src raft", "two in"),
        ("rm -r raft/src && mv ../six/src raft", "six in"),
        // The driver never sees the version that cargo builds here.
        (
            "mv raft/src .. && cp -R ../one/src raft && cargo build && mv ../src/* raft/src",
            "six in",
        ),
    ] {
        workspace.assert_exit_code_and_output(0, &format!("{replace} && make test-2A"), expected);
    }
    workspace.assert_exit_code_and_output(0, release, "six in");
}

/// A command that dates cargo's records and programs in the future, as setting the clock back
/// does.
const SET_CLOCK_BACK: &str = "find target/debug -type f -exec touch -t 203701010000 {} +";

#[test]
fn an_edit_is_built_although_the_clock_has_been_set_back() {
    for layout in ["", NEW_BUILD_LAYOUT_ENV] {
        let workspace = Workspace::new();
        let make = format!("{layout} make test-2A");
        workspace.add_raft_crate("mine", "mine");
        workspace.run_shell_command(0, &format!("{make} && {make} RAFT=mine && {SET_CLOCK_BACK}"));
        workspace.add_raft_crate("mine", "yours");
        workspace.assert_exit_code_and_output(0, &format!("{make} RAFT=mine"), "yours in");
        workspace.write("raft/src/lib.rs", "this is not Rust");
        workspace.assert_exit_code_and_output(2, &make, "could not compile `raft`");
    }
}

/// Cargo compares the times of a program and of its dependencies if another build has compiled them.
#[test]
fn a_program_is_built_again_although_it_seems_newer_than_its_dependency() {
    let workspace = Workspace::new();
    workspace.write("src/bin/lab-hand-in.rs", FAKE_LAB_SOURCE);
    let hand_in = "make hand-in ARGS=--only-archive";
    workspace.run_shell_command(0, &format!("{hand_in} && {SET_CLOCK_BACK}"));
    workspace.add_raft_crate("raft", "edited");
    workspace.assert_exit_code_and_output(0, "make test-2A", "edited in");
    workspace.assert_exit_code_and_output(0, hand_in, "edited in");
}

/// This cargo makes the file that the driver tries to write lead to a device that is always full.
#[test]
#[cfg(target_os = "linux")]
fn a_build_that_fails_on_a_full_disk_says_so() {
    let workspace = Workspace::new();
    let cargo = format!(
        "#!/bin/sh\n[ $1 = build ] || exec '{}' \"$@\"\nln -s /dev/full target/.space-$PPID\nexit 101",
        env!("CARGO")
    );
    workspace.write("bin/cargo", &cargo);
    let line = "chmod +x bin/cargo && PATH=\"$PWD/bin:$PATH\" make test-2A";
    let printed = workspace.run_shell_command(2, line);
    assert!(printed.contains("the disk is full") && printed.contains("Error 5"), "{printed}");
}

/// Touching a file would make an editor report a conflict.
#[test]
fn ordinary_edits_and_restored_workspaces_keep_their_modification_times() {
    let workspace = Workspace::new();
    let source = workspace.root.join("raft/src/lib.rs");
    let modified = || source.metadata().and_then(|file| file.modified()).expect("it exists");
    for change in [
        "cargo build",
        "echo >> raft/src/lib.rs",
        "here=$PWD && cd .. && mv \"$here\" backup && cp -Rp backup \"$here\"",
    ] {
        workspace.run_shell_command(0, change);
        let before = modified();
        workspace.run_shell_command(0, "make test-2A");
        assert_eq!(modified(), before, "{change}");
    }
}

#[test]
fn workspaces_that_share_a_build_directory_run_their_own_code() {
    let workspace = Workspace::new();
    workspace.add_raft_crate("mine", "mine");
    workspace.run_shell_command(0, "cp -R . ../other");
    workspace.add_raft_crate("../other/raft", "other");
    workspace.add_raft_crate("../other/mine", "yours");
    workspace.write("../.cargo/config.toml", "[build]\nbuild-dir = \"builds\"\n");
    for (arguments, expected) in [
        ("", "reference in"),
        ("-C ../other", "other in"),
        ("RAFT=mine", "mine in"),
        ("-C ../other RAFT=mine", "yours in"),
        ("RAFT=mine", "mine in"),
        ("", "reference in"),
    ] {
        workspace.assert_exit_code_and_output(0, &format!("make test-2A {arguments}"), expected);
    }
}

#[test]
fn a_handout_builds_when_its_origin_is_gone() {
    let workspace = workspace_with_framework_crate();
    create_handout(&workspace, "handout");
    workspace.run_shell_command(0, "make test-2A && rm Cargo.toml");
    let text = workspace.run_shell_command(0, "make -C ../handout test-2A");
    assert!(text.contains("Compiling labgob") && !text.contains("note:"), "{text}");
}

#[test]
fn the_makefile_lists_every_target_and_variable() {
    let makefile = Workspace::new().run_shell_command(0, "make --dry-run --print-data-base help");
    let value = |name: &str| {
        let line = makefile.lines().find_map(|line| line.strip_prefix(&format!("{name} := ")));
        line.expect("make prints its variables").split_whitespace().collect::<Vec<_>>()
    };
    let (listed_targets, listed_variables) = (value("TARGETS"), value("VARIABLES"));
    let parts = xtask::labs::part_names(course::foundation_and_labs()).into_iter();
    let names = targets::all().map(|target| target.name.replace("PART", "2A"));
    for name in names.chain(parts.map(|part| format!("test-{part}"))) {
        assert!(listed_targets.contains(&&*name), "the Makefile lacks the target {name}");
    }
    let examples = targets::all().flat_map(|target| target.variables).map(|(example, _)| *example);
    let variables = examples.filter_map(|example| Some(example.split_once('=')?.0.to_owned()));
    let crates = course::replaceable_labs().map(|lab| lab.solution.to_uppercase());
    for name in variables.chain(crates) {
        // The Makefile treats these separately.
        let is_special =
            ["ALL", "ARGS", "NAME", "PARTS", "RUN", "TARGET", "VERB"].contains(&&*name);
        assert!(is_special || listed_variables.contains(&&*name), "the Makefile lacks {name}");
    }
}

#[test]
fn a_course_of_2026_uses_its_own_names_and_hands_in_one_lab() {
    let workspace = Workspace::new();
    workspace.write(
        "Cargo.toml",
        &format!("{WORKSPACE_MANIFEST}\n[workspace.metadata]\ncourse = \"2026\"\n"),
    );
    workspace.write("src/bin/lab-hand-in.rs", FAKE_LAB_SOURCE);
    workspace.write("src/bin/lab-play.rs", "fn main() {}");
    for (code, line, expected) in [
        (0, "make test-3A", ": test|--|2026-3A\n"),
        (0, "make test-2A", ": test|--|2A\n"),
        (0, "make play-3B", ": play|--|raft1/TestPlay3B\n"),
        (2, "make play-4A", "the parts are raft1 3A 3B 3C 3D"),
        (0, "make hand-in LAB=3 ARGS=--only-archive", "hand-in|--lab=raft1|"),
        (2, "make hand-in LAB=6", "the labs are 1, 2, 3, 4, 5"),
        (2, "make hand-in", "no lab has been tested"),
    ] {
        workspace.assert_exit_code_and_output(code, line, expected);
    }
}

/// The example workflow runs `make hand-in LAB=` in a fresh clone.
#[test]
fn a_fresh_clone_hands_in_what_the_policy_names_or_else_the_last_lab_that_was_begun() {
    let workspace = Workspace::new();
    workspace.write(
        "Cargo.toml",
        &format!("{WORKSPACE_MANIFEST}\n[workspace.metadata]\ncourse = \"2026\"\n"),
    );
    // For this program, a policy is just a list of labs.
    let print_policy = r#"fn main() {
        if std::env::args().any(|one| one == "--print-labs-of-policy") {
            return print!("{}", std::fs::read_to_string("policy.toml").unwrap());
        }"#;
    workspace
        .write("src/bin/lab-hand-in.rs", &FAKE_LAB_SOURCE.replace("fn main() {", print_policy));
    workspace.write("src/bin/ground-suite.rs", "fn main() {}");
    let pack = "mkdir -p tools/grading && tar czf tools/grading/given.tar.gz raft && echo packed";
    workspace.assert_exit_code_and_output(0, pack, "packed");
    workspace.write("policy.toml", "");
    workspace.assert_exit_code_and_output(2, "make hand-in LAB=", "no lab has been tested");
    workspace.write("raft/src/log.rs", "// mine");
    workspace.assert_exit_code_and_output(0, "make hand-in LAB=", "hand-in|--lab=raft1\n");
    workspace.write("policy.toml", "3A\n3B\n");
    workspace.assert_exit_code_and_output(
        0,
        "make hand-in LAB=",
        "hand-in|--lab=2026-3A,2026-3B\n",
    );
}

/// The start of an archive of `lab hand-in`, whose files are all dated 1 January 1980.
const OUR_ARCHIVE: &str = "PK\x03\x04\x14\0\0\0\x08\0\0\0\x21\0";

/// The part of a student's page by which it is recognised.
const OUR_PAGE: &str = "script-src 'unsafe-inline'; img-src data:\">";

/// Returns a handout of Raft, with results of earlier calls and files of the learner in `out`.
fn handout_with_earlier_results() -> Workspace {
    let workspace = handout_with_adapter("lab = '2'");
    workspace.write("policy.toml", "labs = ['2A', '2B']");
    workspace.write("src/bin/lab-hand-in.rs", "fn main() {}");
    workspace.write("src/bin/ground-suite.rs", "fn main() {}");
    workspace.write("out/lab-2A-2B.zip", OUR_ARCHIVE);
    workspace.write("out/lab-2C.zip", OUR_ARCHIVE);
    workspace.write("out/lab-2D.zip", "PK, but packed by the learner");
    workspace.write("out/reports/results.jsonl", "{\"grade\":1}\n");
    workspace.write("out/reports/for-students/grade.html", OUR_PAGE);
    workspace.write("out/reports/notes.txt", "mine");
    workspace
}

/// Lists the files below `out`, except for hidden ones.
fn visible_results(workspace: &Workspace) -> String {
    workspace.run_shell_command(0, "cd out && echo $(find * -type f ! -path '*/.*' | sort)")
}

#[test]
fn a_failed_build_removes_only_the_results_of_its_own_hand_in() {
    let workspace = handout_with_earlier_results();
    let all = visible_results(&workspace);
    // After a successful build, the program decides, because only it can check its options.
    workspace.run_shell_command(0, "make hand-in OUT=out");
    assert_eq!(visible_results(&workspace), all);
    workspace.write("raft/src/lib.rs", "broken");
    for usage_error in ["LAB=9", "POLICY=missing.toml", "RAFT=raft"] {
        workspace.run_shell_command(2, &format!("make hand-in OUT=out {usage_error}"));
        assert_eq!(visible_results(&workspace), all, "{usage_error}");
    }
    let note = "to out/lab-2A-2B.zip.outdated, and removed the earlier reports in out/reports\n";
    workspace.assert_exit_code_and_output(2, "make hand-in ARGS='--out out'", note);
    workspace.run_shell_command(2, "make hand-in OUT=out LAB=2D");
    assert_eq!(
        visible_results(&workspace),
        "lab-2A-2B.zip.outdated lab-2C.zip lab-2D.zip reports/notes.txt\n"
    );
    workspace.write("raft/Cargo.toml", "broken");
    workspace.assert_exit_code_and_output(
        2,
        "make hand-in OUT=out LAB=2c",
        "lab-2C.zip.outdated\n",
    );
    assert_eq!(workspace.run_shell_command(0, "ls -A out/reports"), "notes.txt\n");
}

#[test]
fn a_second_command_for_the_same_folder_changes_nothing() {
    let workspace = handout_with_earlier_results();
    workspace.write("tools/staff/Cargo.toml", "");
    // A failed build would withdraw the results.
    workspace.write("raft/src/lib.rs", "broken");
    let all = visible_results(&workspace);
    for (folder, target) in [("out", "hand-in OUT=out"), ("out/reports", "grade OUT=out/reports")] {
        let _lock = ResultsLock::acquire(&workspace.root.join(folder)).expect("it is free");
        workspace.assert_exit_code_and_output(2, &format!("make {target}"), "another command");
        assert_eq!(visible_results(&workspace), all);
    }
}

#[test]
fn a_build_that_is_killed_leaves_no_earlier_result() {
    let workspace = handout_with_earlier_results();
    workspace.write("src/bin/lab-staff.rs", "fn main() {}");
    workspace.write("tools/staff/Cargo.toml", "");
    workspace.write("out/graded/results.jsonl", "{\"grade\":1}\n");
    // This cargo kills the driver that has started it.
    workspace.write("bin/cargo", "#!/bin/sh\nkill -9 $PPID\n");
    workspace.run_shell_command(0, "chmod +x bin/cargo");
    for target in ["hand-in OUT=out LAB=2C", "grade OUT=out/graded"] {
        let line = format!("PATH=\"$PWD/bin:$PATH\" make {target}");
        workspace.assert_exit_code_and_output(2, &line, "Killed");
    }
    assert_eq!(
        visible_results(&workspace),
        "lab-2A-2B.zip lab-2C.zip.outdated lab-2D.zip reports/notes.txt\n"
    );
}

/// Returns a learner's workspace of 2022 in which `make next LAB=2` has built its programs.
fn learners_workspace() -> Workspace {
    let workspace = Workspace::new();
    let course = "[workspace]\nmetadata = { course = \"2022\" }";
    workspace.write("Cargo.toml", &WORKSPACE_MANIFEST.replace("[workspace]", course));
    workspace.assert_exit_code_and_output(0, "make next LAB=2", ": next|--|2\n");
    workspace
}

#[test]
fn the_first_task_needs_no_build_until_the_lab_is_changed() {
    let workspace = learners_workspace();
    let pack = "mkdir tools/grading && tar czf tools/grading/given.tar.gz raft";
    workspace.run_shell_command(0, &format!("{pack} && rm target/debug/raft-suite"));
    workspace.write("src/bin/raft-suite.rs", "this does not compile");
    workspace.assert_exit_code_and_output(
        2,
        "make next LAB=2",
        "2A.1 A server asks for votes\ntask: ",
    );
    workspace.add_raft_crate("raft", "begun");
    let text = workspace.run_shell_command(2, "make next LAB=2");
    assert!(!text.contains("task: "), "{text}");
}

#[test]
fn make_progress_does_not_count_a_skipped_test_as_passed() {
    let workspace = learners_workspace();
    let one_lab = "[workspace]\nmetadata = { lab = \"2\" }";
    workspace.write("Cargo.toml", &WORKSPACE_MANIFEST.replace("[workspace]", one_lab));
    let (root, lab) = (&workspace.root, course::lab_named("2").expect("the lab exists"));
    for step in lab.steps() {
        for name in ["TestFirst", "TestSecond"] {
            let record = TestRecord {
                official_count: Some(2),
                passed_with: CodeVersion::of_sources(root, lab),
                is_unproven: (step.name, name) == ("2A", "TestSecond"),
                ..TestRecord::read(root, step, step.name, name)
            };
            record.save(root, step).expect("it can be written");
        }
    }
    for text in [
        "1 passed, 1 skipped",
        "all 2 tests pass",
        "not skipped, the simulated ones on one seed each.",
    ] {
        workspace.assert_exit_code_and_output(0, "make progress", text);
    }
    workspace.assert_exit_code_and_output(0, "make progress", "pass, apart from skipped tests.");
    workspace.add_raft_crate("raft", "edited");
    workspace.assert_exit_code_and_output(0, "make progress", "passed or skipped, but not run");
}

#[test]
fn a_build_is_recorded_unless_a_file_is_saved_during_it() {
    let workspace = learners_workspace();
    let (root, lab) = (&workspace.root, course::lab_named("2").expect("the lab exists"));
    let built = || Build::identify(root, lab, &root.join("target/debug")).map(|build| build.code);
    let first = built().expect("the build is recorded");
    assert_eq!(CodeVersion::of_sources(root, lab), Some(first));

    // This wrapper of rustc stands for an editor that saves just after the compiler has read Raft.
    let editor = r#"#!/bin/sh
"$@" || exit
case "$*" in *"--crate-name raft "*) echo "// saved" >>raft/src/lib.rs;; esac"#;
    workspace.write("editor", editor);
    workspace.add_raft_crate("raft", "edited");
    let line =
        "cp editor wrapper && chmod +x wrapper && RUSTC_WRAPPER=$PWD/wrapper make next LAB=2";
    workspace.assert_exit_code_and_output(0, line, "raft/src/lib.rs changed during the build");
    assert_eq!(built(), None);

    workspace.assert_exit_code_and_output(0, "make next LAB=2", "edited in ");
    assert!(built().is_some_and(|code| code != first));
    assert_eq!(CodeVersion::of_sources(root, lab), built());
}

#[test]
fn lab_gets_the_warnings_about_real_mistakes_in_the_present_code() {
    let workspace = Workspace::new();
    let print = r#"fn main() { print!("<{}>", std::env::var("LAB_COMPILER_WARNINGS").unwrap()); }"#;
    workspace.write("src/main.rs", print);
    workspace.write("raft/src/lib.rs", "pub async fn Sleep() {}\npub fn tick() { Sleep(); }\n");
    // The second build compiles nothing.
    for settings in ["", "", NEW_BUILD_LAYOUT_ENV] {
        let text = workspace.run_shell_command(0, &format!("{settings} make test-2A 2>/dev/null"));
        let is_future = text.starts_with("<raft raft/src/lib.rs:2: ") && text.contains("`.await`");
        assert!(is_future && text.matches("lib.rs").count() == 1, "{text}");
    }
    workspace.write("raft/src/lib.rs", "");
    workspace.assert_exit_code_and_output(0, "make test-2A", "<>");
}

#[test]
fn a_note_says_that_the_build_waits_for_another_cargo() {
    let workspace = learners_workspace();
    let lock = File::open(workspace.root.join("target/debug/.cargo-lock")).expect("cargo's lock");
    lock.lock().expect("files can be locked");
    let has_note = || {
        fs::read_to_string(workspace.root.join("notes")).is_ok_and(|notes| {
            notes.contains("waiting for another cargo") && notes.contains("#your-editor")
        })
    };
    thread::scope(|scope| {
        let make = scope.spawn(|| workspace.run_shell_command(0, "make next LAB=2 2>notes"));
        let deadline = Instant::now() + Duration::from_secs(60);
        while !has_note() && !make.is_finished() && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(50));
        }
        let was_noted = has_note();
        lock.unlock().expect("the lock is ours");
        assert!(was_noted, "nothing was printed while the lock was held");
    });
}

#[test]
fn a_note_names_the_earlier_labs_that_are_not_the_learners() {
    let workspace = Workspace::new();
    workspace
        .write("Cargo.toml", &format!("{WORKSPACE_MANIFEST}\n[workspace.metadata]\nlab = \"3\"\n"));
    workspace.write("tests/suites/kvraft-suite/README.md", "");
    workspace.write("src/bin/kvraft-suite.rs", "fn main() {}");
    workspace.add_raft_crate("mine", "mine");
    let has_note = |line| workspace.run_shell_command(0, line).contains("the provided raft");
    assert_eq!(["make test-3A", "make test-3A RAFT=mine"].map(has_note), [true, false]);
}

/// Each step must run the current code, in the workspace in which it is started.
#[test]
fn the_usual_settings_and_commands_of_cargo_do_no_harm() {
    let workspace = workspace_with_framework_crate();
    workspace.write("../bin/wrapper", "#!/bin/sh\nexec \"$@\"\n");
    workspace.write("../bin/linker", "#!/bin/sh\nexec cc \"$@\"\n");
    workspace.write(
        "../.cargo/config.toml",
        "build = { rustc-wrapper = 'bin/wrapper', target-dir = 'shared' }\n\
         target.'cfg(unix)'.linker = 'bin/linker'\n\
         term = { color = 'always', verbose = true }\n",
    );
    workspace.run_shell_command(0, "chmod +x ../bin/* && make test-2A");
    create_handout(&workspace, "handout");
    workspace.write("../handout/labgob/src/lib.rs", "pub const NAME: &str = \"edited\";");
    for (before, expected) in [
        ("cd ../handout", "edited in"),
        ("cargo clean", "original in"),
        ("cargo update", "original in"),
        ("cp -R ../handout ../second-computer && cd ../second-computer", "second-computer: "),
        ("export CARGO_BUILD_TARGET=$(rustc --print host-tuple)", "original in"),
        ("export CARGO_BUILD_TARGET=$(rustc --print host-tuple) && cd ../handout", "edited in"),
        ("true", "original in"),
    ] {
        workspace.assert_exit_code_and_output(0, &format!("{before} && make test-2A"), expected);
    }
}

const ADAPTER: &str = "tests/suites/raft-suite/src/interface.rs";
/// The start of the explanation for a Raft that the provided code cannot call.
const RAFT_DIFFERS: &str = "Your crate raft differs from the interface that the tests require";

/// Returns a handout with this `metadata`, whose suite uses Raft's constant `NAME` in [`ADAPTER`].
fn handout_with_adapter(metadata: &str) -> Workspace {
    let workspace = Workspace::new();
    let suite = "[[bin]]\nname = 'raft-suite'\npath = 'tests/suites/raft-suite/src/main.rs'";
    let manifest = format!("{WORKSPACE_MANIFEST}{suite}\n[workspace.metadata]\n{metadata}\n");
    workspace.write("Cargo.toml", &manifest);
    workspace.write("tests/suites/raft-suite/src/main.rs", "mod interface;\nfn main() {}\n");
    workspace.write(ADAPTER, "const _: &str = raft::NAME;\n");
    workspace.write("tests/suites/raft-tests/src/election.rs", "// a test\n");
    workspace.write("tests/suites/my-tests/src/lib.rs", "// an example\n");
    workspace.write("src/main.rs", "fn main() {}");
    workspace.run_shell_command(0, "rm src/bin/raft-suite.rs && mkdir tools/grading");
    pack_original_files(&workspace, "");
    workspace
}

fn pack_original_files(workspace: &Workspace, more: &str) {
    let pack = format!("tar czf tools/grading/given.tar.gz Cargo.toml raft tests {more}");
    workspace.run_shell_command(0, &pack);
}

/// Runs the command that the last line with `fix:` in `printed` recommends.
#[track_caller]
fn apply_fix(workspace: &Workspace, printed: &str) {
    let fix = printed.lines().rfind(|line| line.starts_with("fix: "));
    let command = fix.and_then(|line| line.split('`').nth(1));
    workspace.run_shell_command(0, command.unwrap_or_else(|| panic!("no fix in:\n{printed}")));
}

#[test]
fn only_an_error_in_provided_code_is_blamed_on_the_interface() {
    let workspace = handout_with_adapter("course = '2026'");
    workspace.write("raft/src/lib.rs", "pub const NAME: u8 = 0;");
    for line in ["make next LAB=3", &format!("{NEW_BUILD_LAYOUT_ENV} make test-3A")] {
        let printed = workspace.run_shell_command(2, line);
        let last = printed.rsplit_once("could not compile").expect("cargo has failed").1;
        for text in [RAFT_DIFFERS, ADAPTER, "raft/README.md#the-interface", "your own code", "`u8`"]
        {
            assert!(last.contains(text), "`{text}` is missing at the end of:\n{printed}");
        }
    }
    // Cargo keeps the suite's errors from above while Raft itself does not compile.
    workspace.write("raft/src/lib.rs", "pub const NAME: &str = 0;");
    let in_lab = workspace.run_shell_command(2, "make next LAB=3");
    workspace.add_raft_crate("raft", "right");
    let added_test = "mod interface;\nfn main() { raft::no_such_function() }\n";
    workspace.write("tests/suites/raft-suite/src/main.rs", added_test);
    let in_added_test = workspace.run_shell_command(2, "make next LAB=3");
    for printed in [in_lab, in_added_test] {
        assert!(printed.contains("error[E") && !printed.contains("differs"), "{printed}");
    }
}

/// Returns what follows cargo's output, with the lines that have been wrapped joined again.
fn end_of_failed_build(workspace: &Workspace) -> String {
    let printed = workspace.run_shell_command(2, "make test-2A");
    let (_, end) = printed.rsplit_once("could not compile").expect("cargo has failed");
    end.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_failed_build_ends_with_its_first_error() {
    let workspace = handout_with_adapter("lab = '2'");
    for (code, error) in [
        ("fn f() -> u8 { true }\nfn g() -> u8 { '0' }", "mismatched types: expected `u8`, found"),
        ("fn f() { let }", "expected pattern, found `}`"),
    ] {
        workspace.write("raft/src/lib.rs", &format!("use std::fs;\n{code}"));
        let end = end_of_failed_build(&workspace);
        assert!(end.contains(&format!("first error, at raft/src/lib.rs:2: {error}")), "{end}");
        assert!(!end.contains("lib.rs:3") && !end.contains("differs"), "{end}");
    }
}

/// The compiler knows the value's line only if the future is used in the same crate.
#[test]
fn a_future_that_is_not_send_is_traced_to_its_value() {
    let workspace = handout_with_adapter("lab = '2'");
    workspace.write(ADAPTER, "fn call() -> Box<dyn Send> { Box::new(raft::call()) }\n");
    pack_original_files(&workspace, "");
    let call = "#[derive(Default)] pub struct Dice(std::rc::Rc<u8>);
        pub async fn call() {
            let _held = Dice::default();
            async {}.await;
        }";
    for (more, line) in [("", 2), ("pub fn spawn() -> impl Send { call() }", 3)] {
        workspace.write("raft/src/lib.rs", &format!("{call}{more}"));
        let end = end_of_failed_build(&workspace);
        let cause = format!("raft/src/lib.rs:{line} keeps a value across an `.await`");
        assert!(end.contains(&cause) && end.contains("Dice` is not `Send`"), "{end}");
        assert!(!end.contains("differs"), "{end}");
    }
}

#[test]
fn a_provided_lab_that_does_not_compile_is_blamed_on_the_replaced_raft() {
    let workspace = handout_with_adapter("lab = '4A'");
    let program = "[[bin]]\nname = 'kvraft-suite'\npath = 'kvraft/src/lib.rs'\n";
    workspace.run_shell_command(0, &format!("printf \"{program}\" >>Cargo.toml"));
    workspace.write("kvraft/src/lib.rs", "fn main() { let _: &str = raft::NAME; }");
    workspace.write("tests/suites/kvraft-suite/README.md", "");
    pack_original_files(&workspace, "kvraft");
    workspace.add_raft_crate("mine", "mine");
    workspace.write("mine/src/lib.rs", "pub const NAME: u8 = 0;");
    workspace.assert_exit_code_and_output(2, "make test-3A RAFT=mine", RAFT_DIFFERS);
}

#[test]
fn runs_say_how_to_restore_an_adapter_but_accept_added_tests() {
    let workspace = handout_with_adapter("course = '2022'");
    workspace.write("raft/src/lib.rs", "pub const NAME: u8 = 0;");
    workspace.write(ADAPTER, "const _: u8 = raft::NAME;\n");
    let warning = format!("warning: {ADAPTER} has been changed");
    for line in ["make next LAB=2", "make test-2A", "make shrink TEST=2A SEED=1"] {
        workspace.assert_exit_code_and_output(0, line, &warning);
    }
    apply_fix(&workspace, &workspace.run_shell_command(0, "make explore-2A"));
    workspace.assert_exit_code_and_output(2, "make test-2A", RAFT_DIFFERS);

    workspace.add_raft_crate("raft", "right");
    workspace.write("tests/suites/my-tests/src/lib.rs", "// my test\n");
    workspace.write("tests/suites/raft-tests/src/election.rs", "// a test\n// my test\n");
    let printed = workspace.run_shell_command(0, "make --silent test-2A");
    let remarks = printed.lines().filter(|it| it.contains("grading") || it.contains("my-tests"));
    let note = "note: grading ignores your changes to the tests in \
                tests/suites/raft-tests/src/election.rs";
    assert_eq!(remarks.collect::<Vec<_>>(), [note], "{printed}");
}

/// Returns a handout of Lab 3, in which Raft is provided and has many files, and a function that
/// returns its warnings.
fn handout_with_provided_raft() -> (Workspace, impl Fn() -> String) {
    let workspace = handout_with_adapter("lab = '3'");
    for number in 0..9 {
        workspace.write(&format!("raft/src/part{number}.rs"), "fn f() { g(|a| a + 1, 2) }\n");
    }
    workspace.write("rustfmt.toml", "");
    pack_original_files(&workspace, "rustfmt.toml");
    let (root, lab) = (workspace.root.clone(), course::lab_named("3").expect("the lab exists"));
    (workspace, move || grading_warnings::find(&root, &[lab]).join("\n"))
}

#[test]
fn no_advice_to_restore_a_file_loses_the_learners_version() {
    let (workspace, warnings) = handout_with_provided_raft();
    let fix_again = |printed: &str| {
        let command = printed.split('`').nth(1).expect("there is a fix");
        workspace.run_shell_command(0, &format!("{command}; true"));
    };
    for version in ["my first Raft", "my second Raft"] {
        workspace.write("raft/src/lib.rs", version);
        let printed = warnings();
        apply_fix(&workspace, &printed);
        assert_eq!(warnings(), "");
        fix_again(&printed);
        workspace.run_shell_command(0, &format!("grep -r '{version}' before-restore*"));
        assert!(printed.contains("RAFT=folder"), "{printed}");
    }
    workspace.run_shell_command(0, "grep -r 'my first Raft' before-restore*");
    // The learner may put a missing file back before following the advice.
    workspace.run_shell_command(0, "rm raft/src/lib.rs");
    let printed = warnings();
    workspace.write("raft/src/lib.rs", "my third Raft");
    fix_again(&printed);
    workspace.run_shell_command(0, "grep 'my third Raft' raft/src/lib.rs");
}

#[test]
fn another_formatting_is_no_edit_and_many_edits_get_a_short_fix() {
    let (workspace, warnings) = handout_with_provided_raft();
    let formatted = "fn f() {\n  g(\n    |a| {\n      a + 1\n    },\n    2,\n  )\n}\n";
    (0..9).for_each(|number| workspace.write(&format!("raft/src/part{number}.rs"), formatted));
    let printed = warnings();
    assert!(printed.contains("given.tar.gz raft/src`"), "{printed}");
    workspace.write("rustfmt.toml", "max_width = 20");
    assert_eq!(warnings(), "");
    workspace.write("raft/src/part7.rs", &formatted.replace('1', "3"));
    assert!(warnings().starts_with("warning: raft/src/part7.rs has been"), "{}", warnings());
}

#[test]
fn a_failed_build_ends_with_the_missing_file_and_how_to_restore_it() {
    let workspace = handout_with_adapter("course = '2022'");
    // Without its library, cargo even rejects Raft's manifest.
    for file in [ADAPTER, "raft/src/lib.rs", "raft/Cargo.toml"] {
        let printed = workspace.run_shell_command(2, &format!("rm {file} && make next LAB=2"));
        let warning = printed.lines().rev().nth(2).unwrap_or_default();
        assert!(warning.contains(&format!("{file} is missing")), "{printed}");
        apply_fix(&workspace, &printed);
    }
    let printed = workspace.run_shell_command(0, "make next LAB=2");
    assert!(!printed.contains("is missing"), "{printed}");
}

#[test]
fn lab_1_may_move_a_program_into_a_folder() {
    let workspace = handout_with_adapter("lab = '1'");
    for file in ["src/lib.rs", "src/bin/mrworker.rs", "src/given/mod.rs"] {
        workspace.write(&format!("mapreduce/{file}"), "// provided\n");
    }
    pack_original_files(&workspace, "mapreduce");
    let (root, lab) = (&workspace.root, course::lab_named("1").expect("the lab exists"));
    let warnings = || grading_warnings::find(root, &[lab]).join("\n");
    workspace.run_shell_command(0, "cd mapreduce/src && rm -r bin/mrworker.rs given");
    for path in ["mapreduce/src/bin/mrworker.rs", "mapreduce/src/given"] {
        assert!(warnings().contains(&format!("{path} is missing")), "{}", warnings());
    }
    workspace.write("mapreduce/src/bin/mrworker/main.rs", "");
    workspace.write("mapreduce/src/given/mod.rs", "// provided\n");
    assert_eq!(warnings(), "");
}

#[test]
fn the_section_about_each_interface_exists() {
    for lab in &course::LABS {
        let (page, anchor) = lab.interface_section.split_once('#').expect("it has an anchor");
        let text = fs::read_to_string(repository_root().join(page)).expect("the page exists");
        let mut headings = text.lines().filter_map(|line| line.strip_prefix("## "));
        assert!(headings.any(|it| it.to_lowercase().replace(' ', "-") == anchor), "{lab:?}");
    }
}
