//! Type-checks the page's scripts with TypeScript.
//!
//! This finds undefined names, missing fields and wrong types before a user does. It runs a fixed
//! version of `tsc --checkJs`, installed with npm. Without npm, the test prints a note and passes.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use test_support::output_to_string;

const TYPESCRIPT_NPM_PACKAGE: &str = "typescript@5.9.3";

/// The folders of the scripts, which together form one program: first the diagram's scripts, then
/// those of `lab play`.
const SCRIPT_FOLDERS: [&str; 2] = ["../../tests/framework/trace/src/diagram", "src/page"];

#[test]
fn the_scripts_pass_the_type_check() {
    let Some(compiler) = find_or_install_typescript_compiler() else { return };
    let mut check = Command::new(compiler);
    check.args(["--noEmit", "--allowJs", "--checkJs", "--pretty", "false"]);
    check.args(["--target", "es2023", "--lib", "es2023,dom,dom.iterable"]);
    for folder in SCRIPT_FOLDERS {
        let files =
            fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).expect("it is there");
        let files = files.map(|file| file.expect("it is there").path());
        check.args(files.filter(|file| file.extension().is_some_and(|kind| kind == "js")));
    }
    let output = check.output().expect("node should be installed, because npm is");
    assert!(
        output.status.success(),
        "{}{}",
        output_to_string(&output.stdout),
        output_to_string(&output.stderr)
    );
}

/// Returns the path of the TypeScript compiler, which npm installs once into cargo's temporary
/// folder for tests. Returns `None` if it cannot be installed.
fn find_or_install_typescript_compiler() -> Option<PathBuf> {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(TYPESCRIPT_NPM_PACKAGE);
    let program = folder.join("node_modules/.bin/tsc");
    if program.exists() {
        return Some(program);
    }
    fs::create_dir_all(&folder).expect("cargo's temporary folder should be writable");
    let mut npm = Command::new("npm");
    npm.args(["install", "--no-audit", "--no-fund", "--ignore-scripts", TYPESCRIPT_NPM_PACKAGE])
        .current_dir(&folder);
    let missing = match npm.output() {
        Ok(output) if output.status.success() => return Some(program),
        Ok(output) => output_to_string(&output.stderr),
        Err(error) => error.to_string(),
    };
    test_support::skip(format_args!("no {TYPESCRIPT_NPM_PACKAGE} from npm: {missing}"));
    None
}
