//! `lab handout --update` replaces what the course provides, and keeps the student's work.

use std::{fs, path::Path, process::Command};

use run_protocol::course::Edition;
use staff::handout::{HandoutScope, Lab, ORIGINAL_FILES_ARCHIVE, recorded_scope};
use tempfile::TempDir;
use test_support::{assert_contains_all, run_lab_expecting_code, run_lab_expecting_refusal};
use toml_edit::{DocumentMut, Item};

use super::handout::handout_of;

/// Runs a script that must succeed, and returns its output.
#[track_caller]
pub(super) fn shell(folder: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-exc", script]).current_dir(folder).output();
    let output = output.expect("there is a shell");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Gives the root manifest the tables with headings that the releases had.
fn expand_inline_tables(folder: &Path) {
    let path = folder.join("Cargo.toml");
    let text = fs::read_to_string(&path).expect("it can be read");
    let mut manifest: DocumentMut = text.parse().expect("a valid manifest");
    let expand = |parent: &mut Item, key: &str| {
        let inline = parent.as_table_mut().and_then(|parent| parent.remove(key));
        parent[key] = Item::Table(inline.expect("it exists").into_table().expect("a table"));
    };
    expand(&mut manifest["workspace"], "dependencies");
    expand(&mut manifest["profile"]["dev"], "package");
    fs::write(path, manifest.to_string()).expect("it can be written");
}

/// Returns a handout from an imaginary release, which `script` derives from today's.
fn earlier_handout(scope: HandoutScope, script: &str) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    handout_of(scope).write(folder.path()).expect("it is empty");
    expand_inline_tables(folder.path());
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
            kvraft/tests/lab.rs; do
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
        printf '[workspace.dependencies.slab]\nversion = "0.4"\n' >> Cargo.toml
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
        shell(folder, "grep -rlE '^(//|#) old' raft labrpc kvraft/tests Makefile || true"),
        ""
    );
    assert_eq!(shell(folder, "find before-update -type f"), "before-update/labrpc/src/lib.rs\n");
    shell(folder, "grep mine before-update/labrpc/src/lib.rs");
    shell(folder, "cargo tree --locked --offline --depth 1 | grep slab");
    assert_contains_all(&run_lab_expecting_code(0, &arguments(folder)), &["already up to date"]);
}

#[test]
fn a_handout_without_an_archive_keeps_its_raft_and_its_tests() {
    let folder =
        earlier_handout(HandoutScope::blank(Lab::RAFT), "mv tests/suites/my-tests tests/own-suite");
    let folder = folder.path();
    shell(
        folder,
        "rm -r tools support
        grep -v '^metadata' Cargo.toml > manifest; mv manifest Cargo.toml
        echo '# Lab 2: to be written' > HANDOUT.md
        echo 'mod persister;' > raft/src/lib.rs
        echo 'mod lab_1;' >> tests/own-suite/src/lib.rs
        echo '// old' > raft/src/persister.rs
        echo '// mine' >> tests/own-suite/src/lab_2.rs",
    );
    run_lab_expecting_code(0, &arguments(folder));
    assert_eq!(shell(folder, "cat raft/src/lib.rs"), "mod persister;\n");
    shell(folder, "! grep lab_1 tests/suites/my-tests/src/lib.rs");
    shell(
        folder,
        "grep raft_storage raft/src/persister.rs
        grep old before-update/raft/src/persister.rs
        grep '// mine' tests/suites/my-tests/src/lab_2.rs",
    );
}

/// Releases did not record the style and the first part. The second and third release kept their
/// archive in another place, and no pages in it.
#[test]
fn a_started_guided_handout_keeps_its_part_and_loses_renamed_pages() {
    let scope = HandoutScope::guided(Lab::RAFT, Some("2B")).expect("Lab 2 has that part");
    let forget_scope = r#"sed 's/^metadata.*/metadata = { lab = "2" }/' Cargo.toml > manifest
        mv manifest Cargo.toml"#;
    let move_archive = format!(
        "mkdir tests/teaching
        tar -czf tests/teaching/given.tar.gz $(tar -tzf {ORIGINAL_FILES_ARCHIVE} | grep -v ^docs)
        rm {ORIGINAL_FILES_ARCHIVE}"
    );
    // In the first case, the scope can come only from the manifest.
    for (before, after) in
        [("echo Outdated > HANDOUT.md", ""), (forget_scope, ""), (forget_scope, &move_archive)]
    {
        let script = format!("mv docs/src/raft-log.md docs/src/lab-2b.md\n{before}");
        let folder = earlier_handout(scope, &script);
        let folder = folder.path();
        shell(folder, &format!("{after}\necho '// mine' >> raft/src/append_entries.rs"));
        let work = shell(folder, "cat raft/src/*.rs");
        assert_contains_all(&run_lab_expecting_code(0, &arguments(folder)), &["work in raft"]);

        assert_eq!(shell(folder, "cat raft/src/*.rs"), work);
        assert!(!folder.join("docs/src/lab-2b.md").exists(), "{after}");
        let read = |path: &Path| fs::read(folder.join(path)).expect("it can be read");
        for (path, bytes) in handout_of(scope).files() {
            let is_page = path.extension().is_some_and(|extension| extension == "md");
            assert!(!is_page || read(path) == bytes, "{}", path.display());
        }
        assert_eq!(recorded_scope(&read(Path::new("Cargo.toml"))), Some(scope));
    }
}

#[test]
fn an_update_restores_what_cargo_remove_has_deleted() {
    let scope = HandoutScope::blank(Lab::RAFT);
    let folder = earlier_handout(scope, "");
    let folder = folder.path();
    shell(folder, "cargo add --offline -p raft slab; cargo remove --offline -p raft slab");
    shell(folder, "! grep -q chacha20 Cargo.toml");
    run_lab_expecting_code(0, &arguments(folder));
    let ours = handout_of(scope).files().find(|(path, _)| *path == Path::new("Cargo.toml"));
    let ours = String::from_utf8_lossy(ours.expect("it has a manifest").1);
    assert_eq!(shell(folder, "cat Cargo.toml"), ours);
}

#[test]
fn a_started_lab_gets_the_new_lints_unless_the_student_has_changed_the_old_line() {
    const OLD_LINE: &str = r#"unused = { level = "allow", priority = -1 }"#;
    let old_lints = format!(
        r#"for lab in raft kvraft shardctrler; do
            sed -e '/^unused_/d' -e 's/^dead_code.*/{OLD_LINE}/' \
                -e '/^let_underscore/s/allow/warn/' $lab/Cargo.toml > manifest
            mv manifest $lab/Cargo.toml
        done"#
    );
    let folder = earlier_handout(HandoutScope::course(Edition::default()), &old_lints);
    let folder = folder.path();
    shell(
        folder,
        r#"echo '// mine' | tee -a raft/src/lib.rs kvraft/src/lib.rs shardctrler/src/lib.rs
        sed '/^unused/d' kvraft/Cargo.toml > manifest; mv manifest kvraft/Cargo.toml
        sed '/^unused/s/-1/-2/' shardctrler/Cargo.toml > manifest; mv manifest shardctrler/Cargo.toml"#,
    );
    run_lab_expecting_code(0, &arguments(folder));
    let lints = |lab| shell(folder, &format!("grep -E '^(dead|unused|let_)' {lab}/Cargo.toml"));
    let discarding = "let_underscore_must_use = \"allow\"\n";
    assert_eq!(lints("raft"), lints("shardkv"));
    assert_eq!(lints("kvraft"), discarding);
    assert_eq!(lints("shardctrler"), format!("{}\n{discarding}", OLD_LINE.replace("-1", "-2")));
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
