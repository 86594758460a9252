//! Tests of how valid and invalid submissions are read.

use std::os::unix::fs::symlink;

use tempfile::TempDir;

use super::*;

/// Creates a temporary folder with these files.
fn folder(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().expect("a temporary folder can be made");
    for (path, text) in files {
        let path = dir.path().join(path);
        fs::create_dir_all(path.parent().expect("a file has a folder"))
            .expect("a folder can be made");
        fs::write(path, text).expect("a file can be written");
    }
    dir
}

/// Returns a small workspace that serves as the course's original files.
fn example_original_files() -> Files {
    let files = [
        (
            "Cargo.toml",
            "[workspace]\nmembers = [\"raft\", \"kvraft\", \"tests/framework/simulator\"]\n",
        ),
        ("raft/Cargo.toml", "[dependencies]\nbytes = \"1\"\n"),
        ("raft/src/lib.rs", "reference"),
        ("kvraft/src/lib.rs", "reference"),
        ("tests/framework/simulator/src/lib.rs", "pristine"),
    ];
    files.map(|(path, text)| (path.into(), text.into())).into()
}

/// Reads the submission in `dir` as `lab grade` does.
fn read_submission(dir: &Path) -> Result<Submission> {
    let student_files = StudentFileRules::load();
    let mut found = Submission::find(dir);
    let labs = found.default_labs();
    found
        .read_graded_files(&labs, &student_files, &example_original_files(), Path::new("/nowhere"))
        .map(|()| found)
}

/// Returns the message with which the submission in `dir` is refused.
fn refusal_message(dir: &Path) -> String {
    read_submission(dir).expect_err("it must be refused").to_string()
}

#[test]
fn only_sources_are_graded_and_ignored_files_are_reported() {
    let dir = folder(&[
        ("raft/src/lib.rs", "mine"),
        ("raft/src/more/deep.rs", "mine too"),
        ("raft/src/data.txt", "no"),
        ("raft/build.rs", "no"),
        ("tests/framework/simulator/src/lib.rs", "edited"),
        (".cargo/config.toml", "no"),
    ]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.default_labs(), [Lab::RAFT]);
    let names: Vec<_> = found.files.keys().map(|path| path.display().to_string()).collect();
    assert_eq!(names, ["raft/src/lib.rs", "raft/src/more/deep.rs"]);
    let notes = found.notes.join("\n");
    for part in [
        "data.txt: ignored",
        "raft/build.rs: ignored",
        "tests/framework/simulator/src/lib.rs: edited",
        ".cargo/config.toml: ignored",
    ] {
        assert!(notes.contains(part), "`{part}` is missing in\n{notes}");
    }
    assert_eq!(found.notes.len(), 4, "{notes}");
}

#[test]
fn the_reference_solutions_are_accepted_without_notes() {
    let workspace = handout::find_workspace_root().expect("the tests run in the workspace");
    let pristine =
        crate::scratch::read_original_files(&workspace).expect("the workspace is readable");
    let mut found = Submission::find(&workspace);
    let taken =
        found.read_graded_files(&Lab::ALL, &StudentFileRules::load(), &pristine, &workspace);
    taken.expect("the reference can be graded");
    assert_eq!(found.notes, [""; 0]);
}

#[test]
fn the_folders_or_the_manifest_decide_the_edition() {
    let default_labs = |folders: &[&str], manifest: &str| {
        let files: Vec<String> = folders.iter().map(|name| format!("{name}/src/lib.rs")).collect();
        let files = files.iter().map(|path| (path.as_str(), "")).chain([("Cargo.toml", manifest)]);
        let dir = folder(&files.collect::<Vec<_>>());
        Submission::find(dir.path()).default_labs().into_iter().map(Lab::name).join(" ")
    };
    assert_eq!(default_labs(&["mapreduce", "raft", "kvraft"], ""), "1 2 3");
    assert_eq!(default_labs(&["raft"], "[workspace]\nmetadata = { lab = \"raft1\" }"), "raft1");
    assert_eq!(default_labs(&["spring-2026/kvsrv1"], ""), "kvsrv1");
    assert_eq!(default_labs(&["raft", "kvraft", "spring-2026/shardkv1"], ""), "raft1 shardkv1");
    // A copy of the whole repository is graded as it was before Spring 2026 was added.
    assert_eq!(default_labs(&Lab::ALL.map(Lab::folder), ""), "1 2 3 4A 4B");
}

#[test]
fn our_solution_is_used_for_a_lab_that_is_not_graded() {
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("kvraft/src/lib.rs", "mine")]);
    let student_files = StudentFileRules::load();
    let mut found = Submission::find(dir.path());
    found
        .read_graded_files(
            &[Lab::KVRAFT],
            &student_files,
            &example_original_files(),
            Path::new("/nowhere"),
        )
        .expect("it is good");
    assert_eq!(found.files.len(), 1);
    assert_eq!(found.notes, ["raft/src: not graded, so our solution is used"]);
}

#[test]
fn a_workspace_in_a_subfolder_is_found() {
    let dir = folder(&[("ada-main/raft/src/lib.rs", "mine"), ("__MACOSX/junk", "")]);
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files.len(), 1);
    assert_eq!(found.root, dir.path().join("ada-main"));
    assert!(found.notes.is_empty(), "staff need not review such a submission: {:?}", found.notes);
}

/// An archive inside a folder is found, because learning platforms export a folder for each
/// student.
#[test]
fn an_archive_in_a_folder_is_found() {
    // Each archive contains one file. The result tells whether the chosen archive has the lab.
    let found = |files: &[(&str, &str)], archives: &[(&str, &str)]| {
        let dir = folder(&[files, archives].concat());
        for (name, file) in archives {
            let mut tar = tar::Builder::new(fs::File::create(dir.path().join(name)).expect("made"));
            tar.append_dir_all(".", folder(&[(file, "")]).path()).expect("packed");
            tar.finish().expect("packed");
        }
        let unpacked = unpack_inner_archive(dir.path()).expect("the archives are valid");
        unpacked.map(|inner| !Submission::find(inner.path()).present.is_empty())
    };
    let (code, report) = (("1_file/labs.TAR", "kvsrv1/src/lib.rs"), ("report.tar", "report.pdf"));
    assert_eq!(found(&[("notes.txt", "")], &[code]), Some(true));
    assert_eq!(found(&[], &[code, report]), Some(true));
    assert_eq!(found(&[], &[report]), Some(false));
    assert_eq!(found(&[], &[code, ("old.tar", "src/lib.rs")]), None);
    assert_eq!(found(&[("raft/src/lib.rs", "")], &[code]), None);
    assert_eq!(found(&[("src/lib.rs", "")], &[report]), None);
    assert_eq!(found(&[], &[]), None);
}

/// Neither the sources nor an archive beside them is preferred, because either may be the newer.
#[test]
fn an_archive_with_other_sources_is_a_conflict() {
    let conflict = |sources: &str, archive: &str, packed: (&str, &str)| {
        let dir = folder(&[(sources, "old\r\n"), (archive, "")]);
        let mut tar = tar::Builder::new(fs::File::create(dir.path().join(archive)).expect("made"));
        tar.append_dir_all(".", folder(&[packed]).path()).expect("packed");
        tar.finish().expect("packed");
        unpack_inner_archive(dir.path()).err().map(|why| why.to_string())
    };
    let (library, new) = ("raft/src/lib.rs", ("raft/src/lib.rs", "new"));
    for sources in [library, "labs/raft/src/lib.rs", "src/lib.rs"] {
        let why = conflict(sources, "lab-2A.tar", new).expect(sources);
        assert!(why.ends_with("hand in only one of them: lab-2A.tar"), "{why}");
    }
    assert_eq!(conflict(library, "lab-2A.tar", (library, "old\n")), None);
    assert_eq!(conflict(library, "report.tar", ("report.pdf", "")), None);
    assert_eq!(conflict(library, "hand-in/lab-2A.tar", new), None);
    assert_eq!(conflict(library, "tools/grading/given.tar", new), None);
    let damaged = folder(&[new, ("logs.zip", "PK")]);
    assert!(unpack_inner_archive(damaged.path()).is_ok_and(|inner| inner.is_none()));
    let notes = Submission::find(damaged.path()).unopened_archives;
    assert!(notes[0].starts_with("logs.zip: ignored, because it cannot be opened"), "{notes:?}");
    let notes = Submission::find(folder(&[new, ("new.7z", "")]).path()).unopened_archives;
    assert_eq!(notes, ["new.7z: ignored, because only zip and tar archives can be opened"]);
    // The only archive that can be opened may be the older one.
    let both = folder(&[("new.7z", ""), ("log.rs", ""), ("._log.rs", ""), ("report.pdf", "")]);
    let mut tar = tar::Builder::new(fs::File::create(both.path().join("old.tar")).expect("made"));
    tar.append_dir_all(".", folder(&[new]).path()).and_then(|()| tar.finish()).expect("packed");
    let old = unpack_inner_archive(both.path()).expect("it can be opened").expect("it has code");
    assert_eq!(
        old.unopened_neighbours,
        [&notes[0], "log.rs: ignored, because it is outside the archive"]
    );
}

#[test]
fn a_refusal_lists_the_found_and_the_expected_folders() {
    assert!(refusal_message(folder(&[("a.pdf", "")]).path()).contains("it contains no Rust files"));
    let text = refusal_message(folder(&[("paper/raft.tex", "")]).path());
    assert!(text.contains("its folders are: paper") && text.contains("raft/src"), "{text}");
    let text = refusal_message(folder(&[("raft/log.rs", "")]).path());
    assert!(text.contains("there is no src in raft."), "{text}");
    assert!(
        refusal_message(folder(&[("raft/src/notes.txt", "")]).path()).contains("no Rust files")
    );
}

#[test]
fn links_are_not_followed() {
    let secret = folder(&[("lib.rs", "secret"), ("raft/src/lib.rs", "secret")]);
    let dir = folder(&[("raft/src/lib.rs", "mine")]);
    symlink(secret.path().join("lib.rs"), dir.path().join("raft/src/file.rs"))
        .expect("a link can be made");
    symlink(secret.path(), dir.path().join("raft/src/folder")).expect("a link can be made");
    let found = read_submission(dir.path()).expect("it is good");
    assert_eq!(found.files.len(), 1);
    assert_eq!(
        found.notes,
        [
            "raft/src/file.rs: ignored, because it is a symbolic link",
            "raft/src/folder: ignored, because it is a symbolic link"
        ]
    );
    // A link is not followed even if it replaces a whole folder.
    let dir = folder(&[]);
    symlink(secret.path().join("raft"), dir.path().join("raft")).expect("a link can be made");
    assert!(refusal_message(dir.path()).contains("none of the folders"));
}

#[test]
fn oversized_submissions_are_refused() {
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("raft/src/big.rs", "")]);
    let big = fs::File::options()
        .write(true)
        .open(dir.path().join("raft/src/big.rs"))
        .expect("it is there");
    big.set_len(2 << 30).expect("a file may have holes");
    assert!(refusal_message(dir.path()).contains("raft/src/big.rs has 2097152 KB"));
    let many: Vec<String> = (0..600).map(|number| format!("raft/src/f{number}.rs")).collect();
    let files: Vec<(&str, &str)> = many.iter().map(|name| (name.as_str(), "")).collect();
    assert!(refusal_message(folder(&files).path()).contains("more than 500 files"));
}

/// An oddly packaged submission is either graded, or refused with an explanation.
#[test]
fn oddly_packaged_submissions_are_graded_or_refused_with_a_reason() {
    let student_files = StudentFileRules::load();
    for (file, output) in [
        ("raft/src/lib.rs", ""),
        ("ada/lab2/raft/src/lib.rs", ""),
        ("Raft/src/log.rs", "the folder Raft must be called raft"),
        ("raft/log.rs", "there is no src in raft"),
        ("log.rs", "there are Rust files outside of any lab's folder"),
        ("homework/notes.txt", "its folders are: homework"),
    ] {
        let dir = folder(&[(file, "fn f() {}")]);
        let mut found = Submission::find(dir.path());
        let taken = found.read_graded_files(
            &[Lab::RAFT],
            &student_files,
            &example_original_files(),
            dir.path(),
        );
        match taken {
            Ok(()) => assert_eq!((output, found.files.len()), ("", 1), "{file}"),
            Err(reason) => {
                let reason = reason.to_string();
                assert!(!output.is_empty() && reason.contains(output), "{file}: {reason}");
                assert!(
                    reason.ends_with("with raft/src"),
                    "the message must ask for raft/src only: {reason}"
                );
            }
        }
    }
    let dir = folder(&[("old/raft/src/lib.rs", ""), ("new/raft/src/lib.rs", "")]);
    let text = refusal_message(dir.path());
    assert!(
        text.contains("several of its folders contain labs, so hand in only one of them: new, old"),
        "{text}"
    );
}

/// Changes made by an archiver or an editor are not reported as edits. The test submits the same
/// text as Windows writes it.
#[test]
fn windows_line_endings_are_not_reported_as_edits() {
    let crlf = "\u{feff}[dependencies]\r\nbytes = \"1\"\r\n";
    let dir = folder(&[("raft/src/lib.rs", "mine"), ("raft/Cargo.toml", crlf)]);
    assert_eq!(read_submission(dir.path()).expect("it is good").notes, [""; 0]);
}

#[test]
fn a_src_folder_copied_into_itself_is_accepted() {
    let dir = folder(&[("raft/src/src/lib.rs", "mine"), ("raft/src/src/log.rs", "mine")]);
    let found = read_submission(dir.path()).expect("it is good");
    let names: Vec<_> = found.files.keys().map(|path| path.display().to_string()).collect();
    assert_eq!(names, ["raft/src/lib.rs", "raft/src/log.rs"]);
    assert_eq!(found.notes, ["raft/src/src was used as raft/src"]);
    assert!(
        refusal_message(folder(&[("raft/src/log.rs", "mine")]).path())
            .contains("raft/src has no lib.rs")
    );
}

#[test]
fn a_refusal_lists_the_archives_that_were_not_unpacked() {
    let text = refusal_message(folder(&[("new.zip", ""), ("old.tar.gz", "")]).path());
    assert!(
        text.contains("several archives, so hand in only one of them: new.zip, old.tar.gz"),
        "{text}"
    );
    let text = refusal_message(folder(&[("labs.rar", "")]).path());
    assert!(
        text.contains("labs.rar has an unsupported format, so hand in a zip or tar.gz"),
        "{text}"
    );
}

/// For every lab, the same files are graded whether the student packs the workspace, the lab's
/// folder, its `src`, or the contents of one of those folders.
#[test]
fn every_lab_is_found_however_it_is_packed() {
    let (rules, pristine) = (StudentFileRules::load(), example_original_files());
    for lab in Lab::ALL {
        let name = lab.solution_crate_name();
        for sources in [
            format!("{}/src", lab.folder()),
            format!("{name}/src"),
            format!("ada/{}/src", name.to_uppercase()),
            name.to_owned(),
            "my lab/src".to_owned(),
            "src".to_owned(),
            ".".to_owned(),
        ] {
            let files = ["lib.rs", "more/deep.rs"];
            let [lib, deep] = files.map(|file| format!("{sources}/{file}"));
            let dir = folder(&[(&lib, "mine"), (&deep, "mine")]);
            let mut found = Submission::find(dir.path());
            let taken = found.read_graded_files(&[lab], &rules, &pristine, dir.path());
            taken.unwrap_or_else(|why| panic!("{sources}: {why}"));
            let expected = files.map(|file| (source_folder(lab).join(file), b"mine".to_vec()));
            assert_eq!(found.files, Files::from(expected), "{sources}");
            assert!(found.present.contains(&lab), "{sources}");
        }
    }
}

#[test]
fn the_name_of_a_folder_or_a_package_identifies_its_lab() {
    let dir = folder(&[("raft/src/lib.rs", ""), ("kvraft1/src/lib.rs", "")]);
    let labs = Submission::find(dir.path()).default_labs();
    assert_eq!(labs.into_iter().map(Lab::name).collect_vec(), ["raft1", "kvraft1"]);
    let manifest = "[package]\nname = \"raft\"\n[dependencies]\nrayon = \"1\"\n";
    let dir = folder(&[("Cargo.toml", manifest), ("src/lib.rs", "use rayon::join;")]);
    let text = &read_submission(dir.path()).expect("good").build_risks[0].message;
    assert!(text.contains("raft/src/lib.rs:1 uses the crate rayon"), "{text}");
    let dir = folder(&[("Cargo.toml", "[package]\nname = \"raft\""), ("src/lib.rs", "")]);
    assert_eq!(
        read_submission(dir.path()).expect("good").notes,
        ["src was used as raft/src", "raft/Cargo.toml: edited, but the original is used"]
    );
}

#[test]
fn sources_are_not_graded_if_their_lab_is_uncertain() {
    let (rules, pristine) = (StudentFileRules::load(), example_original_files());
    for (files, labs) in [
        (&["src/lib.rs"][..], &[Lab::RAFT, Lab::KVRAFT][..]),
        (&["old/src/lib.rs", "new/src/lib.rs"], &[Lab::RAFT]),
        (&["old/Raft/src/lib.rs", "new/Raft/src/lib.rs"], &[Lab::RAFT]),
        (&["kvsrv1/src/lib.rs"], &[Lab::RAFT]),
        (&["labrpc/Cargo.toml", "labrpc/src/lib.rs"], &[Lab::RAFT]),
    ] {
        let dir = folder(&files.iter().map(|file| (*file, "")).collect_vec());
        let mut found = Submission::find(dir.path());
        assert!(found.read_graded_files(labs, &rules, &pristine, dir.path()).is_err(), "{files:?}");
    }
}

/// The packed folder of a reference solution of Spring 2026 gives the same files as the workspace.
#[test]
fn a_packed_lab_folder_of_2026_is_read_like_the_workspace() {
    let workspace = handout::find_workspace_root().expect("the tests run in the workspace");
    let pristine = crate::scratch::read_original_files(&workspace).expect("it is readable");
    for lab in Lab::ALL.into_iter().filter(|lab| lab.folder() != lab.solution_crate_name()) {
        let (name, dir) = (lab.solution_crate_name(), folder(&[]));
        let packed = dir.path().join("archerada_501.tar.gz");
        let file = fs::File::create(&packed).expect("a file can be made");
        let mut tar =
            tar::Builder::new(flate2::write::GzEncoder::new(file, flate2::Compression::fast()));
        tar.append_dir_all(name, workspace.join(lab.folder())).expect("packed");
        tar.into_inner().expect("packed").finish().expect("packed");
        let unpacked = archive::unpack(&packed).expect("it is valid");
        let [theirs, ours] = [unpacked.path(), &workspace].map(|dir| {
            let mut found = Submission::find(dir);
            found
                .read_graded_files(&[lab], &StudentFileRules::load(), &pristine, &workspace)
                .expect("it is good");
            found
        });
        assert!(theirs.files == ours.files && theirs.given == ours.given, "{name}");
        assert_eq!(theirs.notes, [format!("{name}/src was used as {}/src", lab.folder())]);
    }
}

/// The student's earlier labs are built only if the submission comes from a workspace for a whole
/// course. Other labs are never read, so they cannot get it refused.
#[test]
fn a_submission_from_a_whole_course_is_built_on_its_earlier_labs() {
    let (label_file, label) = course::label(&[Lab::KVRAFT]);
    let (label_file, label) = (label_file.to_string_lossy(), String::from_utf8_lossy(&label));
    let both = ["kvraft/src/lib.rs", "raft/src/lib.rs"];
    for (marker, built, default_labs) in [
        ((&*label_file, &*label), &both[..], "3"),
        (("Cargo.toml", "[workspace]\nmetadata = { course = \"2022\" }"), &both, "1 2 3 4B"),
        (("Cargo.toml", "[workspace]\nmetadata = { lab = \"3\" }"), &both[..1], "1 2 3 4B"),
    ] {
        let sources = [both[0], both[1], "mapreduce/src/lib.rs", "shardkv/src/no_lib.rs"];
        let dir = folder(&[&sources.map(|path| (path, "mine"))[..], &[marker]].concat());
        let mut found = Submission::find(dir.path());
        assert_eq!(found.default_labs().into_iter().map(Lab::name).join(" "), default_labs);
        let (rules, pristine) = (StudentFileRules::load(), example_original_files());
        found.read_graded_files(&[Lab::KVRAFT], &rules, &pristine, dir.path()).expect("good");
        assert_eq!(found.files.keys().filter_map(|path| path.to_str()).collect_vec(), built);
        let uses_our_raft =
            found.notes.iter().any(|note| note.ends_with("so our solution is used"));
        assert_eq!(uses_our_raft, built.len() == 1, "{:?}", found.notes);
    }
}

/// The same files are built however an editor or Git has saved them.
#[test]
fn line_endings_and_encodings_do_not_change_the_graded_files() {
    let wide = "\u{feff}mod a;\r\nmod b;\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let narrow = ["mod a;\r\nmod b;\r\n", "\u{feff}mod a;\r\nmod b;\n"].map(Vec::from);
    for bytes in narrow.into_iter().chain([wide]) {
        let label = ("hand-in.toml", "# A comment\r\nlabs = [\"raft1\"]\r\n");
        let dir = folder(&[("raft/src/lib.rs", ""), label]);
        fs::write(dir.path().join("raft/src/lib.rs"), bytes).expect("written");
        let found = read_submission(dir.path()).expect("it is good");
        assert_eq!(found.files[Path::new("raft/src/lib.rs")], b"mod a;\nmod b;\n");
        assert_eq!(found.default_labs().into_iter().map(Lab::name).collect_vec(), ["raft1"]);
    }
}

#[test]
fn earlier_labs_that_are_missing_or_unused_count_as_replaced() {
    let (rules, pristine) = (StudentFileRules::load(), example_original_files());
    let course = ("Cargo.toml", "[workspace]\nmetadata = { course = \"2022\" }");
    let missing = "raft/src: not in the submission, so our solution is used";
    for (others, expected) in [
        (&[][..], missing),
        (&[course], missing),
        (&[("raft/src/lib.rs", "mine")], "raft/src: not graded, so our solution is used"),
        (&[("raft/src/lib.rs", "reference")], ""),
        (&[("raft/src/lib.rs", "mine"), course], ""),
    ] {
        let dir = folder(&[&[("kvraft/src/lib.rs", "mine")], others].concat());
        let mut found = Submission::find(dir.path());
        found.read_graded_files(&[Lab::KVRAFT], &rules, &pristine, dir.path()).expect("good");
        assert_eq!(found.replaced_labs.iter().map(ReplacedLab::note).join("\n"), expected);
    }
}

/// All these modules are found on a Mac. The last three are found on Linux too.
#[test]
fn letter_case_in_file_names_matters_as_little_as_on_a_mac() {
    let library = "mod log; pub mod rpc; mod outer { mod inner; } #[path = \"vote.rs\"] mod x;
        #[path = \"Kept.rs\"] mod kept; mod Size; mod size;";
    let dir = folder(&[
        ("raft/src/lib.rs", library),
        ("raft/src/Log.rs", "mod entry;"),
        ("raft/src/LOG/entry.rs", ""),
        ("raft/src/rpc/Mod.rs", ""),
        ("raft/src/outer/Inner.rs", ""),
        ("raft/src/Vote.rs", ""),
        ("raft/src/Kept.rs", ""),
        ("raft/src/Size.rs", ""),
        ("raft/src/size/mod.rs", ""),
    ]);
    let found = read_submission(dir.path()).expect("it is accepted");
    let names = found.files.keys().filter_map(|path| path.strip_prefix("raft/src").ok()?.to_str());
    let expected =
        "Kept.rs Size.rs lib.rs log/entry.rs log.rs outer/inner.rs rpc/mod.rs size/mod.rs vote.rs";
    assert_eq!(names.collect_vec().join(" "), expected);
    let note = "raft/src/Log.rs was used as raft/src/log.rs".to_owned();
    assert!(found.notes.contains(&note), "{:?}", found.notes);
}

#[test]
fn deeply_nested_brackets_are_refused() {
    let nested = |depth| {
        folder(&[("raft/src/lib.rs", &format!("\n{}{}", "(".repeat(depth), ")".repeat(depth)))])
    };
    assert!(read_submission(nested(256).path()).is_ok());
    for depth in [257, 100_000] {
        let text = refusal_message(nested(depth).path());
        assert!(text.contains("raft/src/lib.rs") && text.contains("256 levels"), "{text}");
    }
}
