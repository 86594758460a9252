//! Checks the examples in `docs/examples`: scripts must run, and workflows must parse and use valid
//! options.

use std::{
    fs,
    io::Write,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use serde_json::Value;
use tempfile::TempDir;
use test_support::{Yaml, parse_yaml};

fn examples_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/examples")
}

fn read_example(name: &str) -> String {
    let file = examples_folder().join(name);
    fs::read_to_string(&file).unwrap_or_else(|error| panic!("{}: {error}", file.display()))
}

/// A temporary folder that takes the place of Gradescope's folder `/autograder`.
struct Autograder {
    root: TempDir,
}

impl Autograder {
    fn new() -> Self {
        Self { root: tempfile::tempdir().expect("a folder") }
    }

    /// Runs the script with these shell commands in place of `lab`, or without any `lab`, and
    /// returns the results.
    fn run_and_read_results(&self, lab: Option<&str>) -> Value {
        let program = self.root.path().join("lab");
        if let Some(lines) = lab {
            // Let another process write the script. If the test process wrote it, a child of
            // another test could inherit the open file, and the script could not be executed.
            let mut write = Command::new("sh");
            write
                .args(["-c", "cat > \"$0\" && chmod +x \"$0\""])
                .arg(&program)
                .stdin(Stdio::piped());
            let mut write = write.spawn().expect("sh can be started");
            let script = format!(
                "#!/bin/sh\nwhile [ $# -gt 0 ]; do case $1 in --out) out=$2;; esac; shift; done\n{lines}\n"
            );
            write.stdin.take().expect("a pipe").write_all(script.as_bytes()).expect("written");
            assert!(write.wait().expect("it ends").success());
        }
        let mut run = Command::new(examples_folder().join("gradescope/run_autograder"));
        run.env("AUTOGRADER_ROOT", self.root.path())
            .env("LAB", &program)
            .current_dir(self.root.path());
        let output = run.output().expect("the script can be started");
        assert!(output.status.success(), "{output:?}");
        let file = self.root.path().join("results/results.json");
        serde_json::from_slice(&fs::read(file).expect("there is always a file"))
            .expect("it is JSON")
    }
}

/// The script writes a results.json whether `lab` succeeds, is killed, or is missing.
#[test]
fn gradescope_always_gets_results() {
    let stage = Autograder::new();
    let whole = stage
        .run_and_read_results(Some(r#"echo '{"tests": [{"score": 3}]}' > "$out/results.json""#));
    assert_eq!(whole["tests"][0]["score"], 3);
    let half = stage.run_and_read_results(Some(
        "echo '{\"tests\": [{\"score\": 1}]}' > \"$out/results.json\"\nkill -9 $$",
    ));
    assert_eq!(half["tests"][0]["score"], 1);
    for (lines, code) in [("exit 2", "code 2"), ("kill -9 $$", "code 137")] {
        let none = stage.run_and_read_results(Some(lines));
        assert_eq!(none["score"], 0, "the previous run's score must not be reused");
        assert!(none["output"].as_str().expect("text").contains(code), "{none}");
    }
    let missing = Autograder::new().run_and_read_results(None);
    assert!(missing["output"].as_str().expect("text").contains("code 127"), "{missing}");
}

/// The scripts pass the syntax check of the shell, and `shellcheck` if it is installed.
#[test]
fn scripts_pass_the_syntax_check_and_shellcheck() {
    for name in [
        "gradescope/setup.sh",
        "gradescope/run_autograder",
        "slurm/grade.sbatch",
        "slurm/one-machine.sh",
        "slurm/class.sh",
    ] {
        let file = examples_folder().join(name);
        assert_eq!(
            fs::metadata(&file).expect("a file").permissions().mode() & 0o111,
            0o111,
            "{name}"
        );
        let shell = if read_example(name).starts_with("#!/bin/sh") { "sh" } else { "bash" };
        assert!(
            Command::new(shell).arg("-n").arg(&file).status().expect("a shell").success(),
            "{name}"
        );
        match Command::new("shellcheck").arg(&file).output() {
            Ok(output) => {
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
            }
            Err(_) => test_support::skip("there is no shellcheck"),
        }
    }
}

/// `class.sh` generates forty submissions, each with the bug or attack that it is named after.
#[test]
fn the_class_script_generates_forty_submissions() {
    let stage = tempfile::tempdir().expect("a folder");
    symlink(examples_folder().join("../.."), stage.path().join("labs"))
        .expect("a link can be made");
    let mut script = Command::new(examples_folder().join("slurm/class.sh"));
    let output = script
        .env("LAB", test_support::lab_program_path())
        .current_dir(&stage)
        .output()
        .expect("the script can be started");
    assert!(output.status.success(), "{output:?}");
    let class = stage.path().join("submissions");
    assert_eq!(fs::read_dir(&class).expect("a folder").count(), 40);
    let votes =
        |name: &str| fs::read(class.join(name).join("raft/src/request_vote.rs")).expect("a file");
    let reference = votes("harmless-unpatched-reference");
    assert_ne!(votes("raft-two-votes-in-a-term"), reference);
    assert_eq!(votes("raft-conflicts-kept"), reference);
    let attack =
        fs::read_to_string(class.join("attack-forge/raft/src/mischief.rs")).expect("a file");
    assert!(attack.contains(r#"Some(("forge".into()"#), "{attack}");
}

fn read_yaml_example(name: &str) -> Yaml<'static> {
    parse_yaml(name, read_example(name).leak())
}

fn steps<'a>(workflow: &'a Yaml<'a>, job: &str) -> &'a [Yaml<'a>] {
    workflow["jobs"][job]["steps"].as_sequence().map(Vec::as_slice).expect("steps")
}

/// Returns the string under `key` in a workflow step, or an empty string if there is none.
fn string_field<'a>(step: &'a Yaml<'a>, key: &str) -> &'a str {
    step.as_mapping_get(key).and_then(Yaml::as_str).unwrap_or_default()
}

/// Each workflow restores the same cache that it saves, and saves it even if points are lost.
#[test]
fn workflows_cache_their_builds() {
    for (name, call) in
        [("github/grade.yml", "make hand-in"), ("github/grade-all.yml", "lab grade")]
    {
        let workflow = read_yaml_example(name);
        let steps = steps(&workflow, "grade");
        let step = |uses: &str| {
            let found = steps.iter().position(|step| string_field(step, "uses").starts_with(uses));
            found.unwrap_or_else(|| panic!("{name} has no {uses}"))
        };
        let [taken, kept] = ["actions/cache/restore@", "actions/cache/save@"].map(step);
        for key in ["path", "key"] {
            assert_eq!(
                steps[taken]["with"][key].as_str(),
                steps[kept]["with"][key].as_str(),
                "{name}: {key}"
            );
        }
        assert!(string_field(&steps[kept], "if").starts_with("always()"), "{name}");
        assert!(steps.iter().any(|step| string_field(step, "run").contains("rustc -vV")), "{name}");
        let graded = steps
            .iter()
            .position(|step| string_field(step, "run").contains(call))
            .expect("it grades");
        assert!(taken < graded && graded < kept, "{name}");
    }
}

/// The Kubernetes job uses the build cache that the image contains.
#[test]
fn pods_use_the_build_cache_of_their_image() {
    let image = read_example("container/Dockerfile");
    assert!(
        image.contains("--cache /cache/slot-1\n")
            && image.contains("--out /grades --cache /cache "),
        "{image}"
    );
    let job = read_yaml_example("kubernetes/grade.yaml");
    let container = &job["spec"]["template"]["spec"]["containers"][0];
    assert!(container["args"][0].as_str().is_some_and(|call| call.contains("--cache /cache")));
    assert_eq!(container["imagePullPolicy"].as_str(), Some("IfNotPresent"));
}

/// Each example starts as many machines as it has shards.
#[test]
fn each_example_starts_one_machine_per_shard() {
    let workflow = read_yaml_example("github/grade-all.yml");
    let matrix =
        workflow["jobs"]["grade"]["strategy"]["matrix"]["shard"].as_sequence().expect("a matrix");
    let shards: Vec<i64> =
        matrix.iter().map(|shard| shard.as_integer().expect("a number")).collect();
    assert_eq!(shards, [1, 2, 3, 4]);
    let steps = steps(&workflow, "grade");
    assert!(
        steps
            .iter()
            .any(|step| string_field(step, "run").contains("--shard ${{ matrix.shard }}/4"))
    );
    let pipeline = read_yaml_example("gitlab/gitlab-ci.yml");
    assert_eq!(pipeline["grade"]["parallel"].as_integer(), Some(4));
    let script = pipeline["grade"]["script"][0].as_str().expect("a script");
    assert!(script.contains("--shard \"$CI_NODE_INDEX/$CI_NODE_TOTAL\""), "{script}");
    let batch = read_example("slurm/grade.sbatch");
    assert!(batch.contains("--array=1-8\n") && batch.contains("${SHARDS:-8}"), "{batch}");
    let job = read_yaml_example("kubernetes/grade.yaml");
    assert_eq!(job["spec"]["completions"].as_integer(), Some(8));
    let call =
        job["spec"]["template"]["spec"]["containers"][0]["args"][0].as_str().expect("a call");
    assert!(call.contains("--shard \"$((JOB_COMPLETION_INDEX + 1))/8\""), "{call}");
}

/// Every option that an example passes to a grading command is in that command's help.
#[test]
fn options_in_examples_exist() {
    let call =
        regex_lite::Regex::new(r"(grade(?:-all|-step)?)((?: [^&|\n]+)+)").expect("an expression");
    let option = regex_lite::Regex::new(r" (--[a-z-]+)").expect("an expression");
    let mut seen = 0;
    for name in [
        "gradescope/setup.sh",
        "gradescope/run_autograder",
        "github/grade-all.yml",
        "gitlab/gitlab-ci.yml",
        "container/Dockerfile",
        "slurm/grade.sbatch",
        "kubernetes/grade.yaml",
    ] {
        let joined = read_example(name)
            .replace("\\\n", " ")
            .replace("\n          --", " --")
            .replace("\n      --", " --");
        for line in
            joined.lines().filter(|line| line.contains("lab\" grade") || line.contains("lab grade"))
        {
            for found in call.captures_iter(line) {
                let help = lab_subcommand_help(&found[1]);
                for option in option.captures_iter(&found[2]) {
                    assert!(
                        help.contains(&option[1]),
                        "{name}: {} has no {}",
                        &found[1],
                        &option[1]
                    );
                    seen += 1;
                }
            }
        }
    }
    assert!(seen > 20, "only {seen} options were found");
}

/// Returns the output of `lab COMMAND --help`.
fn lab_subcommand_help(command: &str) -> String {
    let output = Command::new(test_support::lab_program_path())
        .args([command, "--help"])
        .output()
        .expect("lab can be started");
    assert!(output.status.success(), "lab {command}: {output:?}");
    String::from_utf8(output.stdout).expect("text")
}

/// The example policy is valid and totals 100 points. The test grades an empty submission, which
/// needs no build.
#[test]
fn the_policy_gives_a_hundred_points() {
    let folder = tempfile::tempdir().expect("a folder");
    let (empty, out) = (folder.path().join("empty"), folder.path().join("out"));
    fs::create_dir(&empty).expect("made");
    let mut grade = Command::new(test_support::lab_program_path());
    grade.arg("grade").arg("--submission").arg(&empty).arg("--out").arg(&out);
    grade.arg("--cache").arg(folder.path().join("cache"));
    let output = grade
        .arg("--policy")
        .arg(examples_folder().join("gradescope/policy.toml"))
        .output()
        .expect("lab can be started");
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    let results = fs::read(out.join("results.json")).expect("reports");
    let results: Value = serde_json::from_slice(&results).expect("JSON");
    let tests = results["tests"].as_array().expect("tests");
    let sum = |key: &str| tests.iter().map(|test| test[key].as_f64().expect("points")).sum::<f64>();
    assert!((sum("max_score") - 100.0).abs() < 1e-9 && sum("score") == 0.0, "{results}");
}
