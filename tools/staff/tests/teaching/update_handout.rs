//! `lab handout --update` replaces what the course provides, and keeps the student's work.

use std::{fs, path::Path, process::Command};

use staff::handout::{HandoutScope, Lab, ORIGINAL_FILES_ARCHIVE, recorded_scope};
use tempfile::TempDir;
use test_support::{assert_contains_all, run_lab_expecting_code, run_lab_expecting_refusal};

use super::handout::handout_of;

/// Runs a script that must succeed, and returns its output.
#[track_caller]
pub(super) fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-exc", script]).current_dir(folder).output();
    let output = output.expect("there is a shell");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Returns a handout from an imaginary release, which `script` derives from today's.
fn earlier_handout(scope: HandoutScope, script: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    handout_of(scope).write(folder.path()).expect("it is empty");
    let pack = format!("tar -czf {ORIGINAL_FILES_ARCHIVE} $(git ls-files --others)");
    shell(folder.path(), &format!("rm {ORIGINAL_FILES_ARCHIVE}\n{script}\ngit init -q\n{pack}"));
    folder
}

fn arguments(folder: &Path) -> [&str; 3] {
    ["handout", "--update", folder.to_str().expect("the path is UTF-8")]
}

#[test]
fn the_work_survives_an_update_that_stops_and_is_repeated() {
    let folder = earlier_handout(
        HandoutScope::blank(Lab::KVRAFT),
        "for file in raft/src/lib.rs kvraft/src/lib.rs labrpc/src/lib.rs labrpc/src/gone.rs \
            kvraft/tests/lab.rs tests/suites/my-tests/src/main.rs; do
            echo '// old' >> $file
        done
        echo '# old' | tee -a Cargo.toml kvraft/Cargo.toml policy.toml Makefile
        rm -r tools/watch",
    );
    let folder = folder.path();
    let own_files = "kvraft/src/lib.rs kvraft/src/mine.rs kvraft/tests/mine.rs tests/notes.txt \
                     tests/suites/my-tests/src/lab_2.rs labgob/src/lib.rs";
    shell(
        folder,
        &format!(
            r#"echo '// mine' | tee -a {own_files} labrpc/src/lib.rs
        sed 's/^dependencies = {{/& slab = "0.4",/' Cargo.toml > manifest; mv manifest Cargo.toml
        printf '[dependencies.slab]\nworkspace = true\n' >> kvraft/Cargo.toml
        awk '{{ printf "%s\r\n", $0 }}' raft/src/lib.rs > crlf; mv crlf raft/src/lib.rs"#
        ),
    );
    let work = || shell(folder, &format!("cat {own_files} policy.toml"));
    let before = work();

    // A file in the place of a folder stops the update when most files have been replaced.
    fs::write(folder.join("tools/watch"), "").expect("it can be written");
    assert_contains_all(&run_lab_expecting_refusal(2, &arguments(folder)), &["tools/watch"]);
    fs::remove_file(folder.join("tools/watch")).expect("it can be removed");
    // The first attempt has already replaced the edited file.
    let expected = ["work in kvraft", "before-update/:\n  labrpc/src/lib.rs\n"];
    assert_contains_all(&run_lab_expecting_code(0, &arguments(folder)), &expected);

    assert_eq!(work(), before);
    assert_eq!(
        shell(folder, "grep -rlE '^(//|#) old' raft labrpc kvraft/tests tests Makefile || true"),
        ""
    );
    assert_eq!(shell(folder, "find before-update -type f"), "before-update/labrpc/src/lib.rs\n");
    shell(folder, "grep mine before-update/labrpc/src/lib.rs");
    shell(folder, "cargo tree --locked --offline --depth 1 | grep slab");
    assert_contains_all(&run_lab_expecting_code(0, &arguments(folder)), &["already up to date"]);
}

#[test]
fn a_handout_without_its_original_files_is_refused_and_left_unchanged() {
    let folder =
        earlier_handout(HandoutScope::blank(Lab::RAFT), "echo '// old' > labrpc/src/lib.rs");
    let folder = folder.path();
    fs::remove_file(folder.join(ORIGINAL_FILES_ARCHIVE)).expect("it can be removed");
    let refusal = run_lab_expecting_refusal(2, &arguments(folder));
    assert_contains_all(&refusal, &[ORIGINAL_FILES_ARCHIVE, "make a new handout"]);
    assert_eq!(shell(folder, "cat labrpc/src/lib.rs"), "// old\n");
}

#[test]
fn a_lab_that_would_no_longer_compile_is_refused_once_it_is_started() {
    let scope = HandoutScope::guided(Lab::SHARDKV, None).expect("Lab 4B has a guided handout");
    let script = "echo '// old' > labrpc/src/lib.rs
        echo 'fn call(command: &Command) -> Option<(ClientId, Serial)>' >> shardkv/src/machine.rs";
    let folder = earlier_handout(scope, script);
    let folder = folder.path();
    let checksums = || shell(folder, "git ls-files --others --exclude=target | xargs cksum");
    shell(folder, "echo '// mine' > shardkv/src/mine.rs");
    let before = checksums();
    let refusal = run_lab_expecting_refusal(2, &arguments(folder));
    assert_contains_all(&refusal, &["shardkv/src/machine.rs", "nothing was changed"]);
    assert_eq!(checksums(), before);

    // An update replaces a lab that is not started.
    shell(folder, "rm shardkv/src/mine.rs");
    run_lab_expecting_code(0, &arguments(folder));
}

#[test]
fn a_started_guided_handout_keeps_its_part_and_loses_renamed_pages() {
    let scope = HandoutScope::guided(Lab::RAFT, Some("2B")).expect("Lab 2 has that part");
    let script = "mv docs/src/raft-log.md docs/src/lab-2b.md; echo Outdated > HANDOUT.md
        rm docs/src/img/view-election.png";
    let folder = earlier_handout(scope, script);
    let folder = folder.path();
    shell(folder, "echo '// mine' >> raft/src/append_entries.rs");
    // Pictures are not among the packed files, so an outdated one looks like an edited one.
    shell(folder, "echo Outdated > docs/src/img/view-election.png");
    let work = shell(folder, "cat raft/src/*.rs");
    assert_contains_all(&run_lab_expecting_code(0, &arguments(folder)), &["work in raft"]);

    assert_eq!(shell(folder, "cat raft/src/*.rs"), work);
    assert!(!folder.join("docs/src/lab-2b.md").exists() && !folder.join("before-update").exists());
    let read = |path: &Path| fs::read(folder.join(path)).expect("it can be read");
    for (path, bytes) in handout_of(scope).files() {
        let is_page = path.extension().is_some_and(|extension| extension == "md");
        assert!(!is_page || read(path) == bytes, "{}", path.display());
    }
    assert_eq!(recorded_scope(&read(Path::new("Cargo.toml"))), Some(scope));
}

#[test]
fn an_update_adds_the_editor_files_that_the_student_has_not_written() {
    let script = "rm -r .helix .zed .vscode/launch.json; echo '// old' >> .vscode/settings.json";
    let folder = earlier_handout(HandoutScope::blank(Lab::RAFT), script);
    let folder = folder.path();
    let own_files = ".helix/languages.toml .vscode/launch.json .vscode/settings.json";
    shell(folder, &format!("mkdir .helix; echo mine | tee {own_files}"));
    run_lab_expecting_code(0, &arguments(folder));
    assert_eq!(shell(folder, &format!("cat {own_files}")), "mine\n".repeat(3));
    shell(folder, "grep targetDir .zed/settings.json");
}
