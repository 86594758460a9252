//! Tries every `make` and `lab` command on the pages of a workspace, in a dry run. A command then
//! builds its programs, checks its arguments and selects its tests, but runs nothing.

use std::{collections::BTreeMap, env, fs, process::Output};

use regex_lite::Regex;
use run_protocol::course::{Edition, Step};
use staff::handout::{Handout, HandoutScope, Lab, Mention, mentions};
use test_support::{one_of_each_kind, output_to_string};

use crate::workspace::Workspace;

/// Takes the place of the schedules that a page asks the reader to write.
const EMPTY_SCHEDULE: &str = "target/empty.schedule";

/// Asserts that no command is refused, and that each selects a test if it is meant to. This
/// includes the commands on the pages without guidance, whose workspace has the same tests and tools.
pub(super) fn check_commands_on_pages(
    workspace: &Workspace,
    handout: &Handout,
    scope: &HandoutScope,
) {
    let raft = scope.steps().into_iter().find(|step| step.lab().solution == Lab::RAFT.folder());
    let raft = raft.expect("every course has Raft");
    fs::create_dir_all(workspace.folder.join("target")).expect("it can be made");
    fs::write(workspace.folder.join(EMPTY_SCHEDULE), "").expect("it can be written");
    let planted = format!("make test-{} TEST=TestThatIsMissing", raft.name);
    assert!(refusal(workspace, &planted).is_some(), "a dry run accepts anything");

    let unguided = Handout::new(&workspace.reference, &scope.without_guidance());
    let mut commands = commands_with_places(&unguided.expect("a handout"), raft);
    commands.extend(commands_with_places(handout, raft));
    assert!(commands.len() > 50, "only these commands were found: {commands:#?}");
    let describe = |(command, place): (&String, &String)| {
        Some(format!("{place}: {command}\n{}", refusal(workspace, command)?))
    };
    // A later edition's pages mostly repeat the first edition's commands. So group its commands by
    // their first two words, such as `make hint`.
    let words = if raft.lab().edition == Edition::default() { usize::MAX } else { 2 };
    let commands = one_of_each_kind(&commands, |(command, _)| {
        command.split(' ').take(words).collect::<Vec<_>>()
    });
    let refused: Vec<String> = commands.into_iter().filter_map(describe).collect();
    assert!(refused.is_empty(), "these commands do not work:\n{}", refused.join("\n"));
}

/// Returns each command with the page and line where it first occurs. `step` replaces `PART`.
fn commands_with_places(handout: &Handout, step: &Step) -> BTreeMap<String, String> {
    // A command may follow a prompt, a label in a report, or settings of the environment. It ends
    // before a comment, a redirection or the next command.
    let start = r"^\s*(?:\$ |\w+: +)?((?:[A-Z_]+=(?:'[^']*'|\S*) )*)(?:target/debug/)?";
    let command = regex(&format!(r"{start}((?:make|lab) .*?)(?: +[#|>&].*)?$"));
    let replacements = [
        // A value that the reader must choose is left out, or becomes an example.
        ("FILE=…", "FILE=trace.jsonl".to_owned()),
        (r" [A-Z0-9]+=(?:folder|\S*…\S*|\$HOME\S*)| …", String::new()),
        (r"-PART\b", format!("-{}", step.name)),
        (r"TEST=NAME\b", format!("TEST=TestInitialElection{}", step.name)),
        (r"([ =])[\w-]+\.schedule\b", format!("${{1}}{EMPTY_SCHEDULE}")),
    ];
    let replacements = replacements.map(|(pattern, text)| (regex(pattern), text));
    let mut commands = BTreeMap::new();
    for (path, bytes) in handout.files() {
        if path.extension().is_none_or(|extension| extension != "md") {
            continue;
        }
        for (line, mention) in mentions(&output_to_string(bytes)) {
            let Mention::Code(code) = mention else { continue };
            // `make -C` runs in another workspace.
            let found = command.captures(&code).filter(|found| !found[2].starts_with("make -C "));
            let Some(found) = found else { continue };
            let text = replacements.iter().fold(found[2].to_owned(), |text, (pattern, new)| {
                pattern.replace_all(&text, new.as_str()).into_owned()
            });
            let place = format!("{}:{line}", path.display());
            commands.entry(found[1].to_owned() + &text).or_insert(place);
        }
    }
    commands
}

/// Returns the error message if the command is refused.
fn refusal(workspace: &Workspace, command: &str) -> Option<String> {
    // A command without arguments may be only a name.
    let is_name = command.split_whitespace().count() == 2;
    let output = match command.strip_prefix("lab ") {
        Some(name) if is_name && !name.starts_with('-') => {
            run_dry(workspace, &format!("{command} --help"))
        }
        _ => run_dry(workspace, command),
    };
    let message = output_to_string(&output.stderr);
    let lacks_only_a_value = is_name && message.contains(" is required");
    (!output.status.success() && !lacks_only_a_value).then_some(message)
}

/// Runs a command. If `lab` says how to build a missing program, does that and tries again.
fn run_dry(workspace: &Workspace, command: &str) -> Output {
    let inherited = env::var_os("PATH").unwrap_or_default();
    let folders = [workspace.programs_folder()].into_iter().chain(env::split_paths(&inherited));
    let path = env::join_paths(folders).expect("no folder has a colon in its name");
    let run = |line: &str| {
        let mut shell = workspace.command("sh");
        shell.args(["-c", line]).env("PATH", &path).env("LAB_DRY_RUN", "1");
        shell.output().expect("there is a shell")
    };
    let output = run(command);
    match regex("to build it: (cargo .*)").captures(&output_to_string(&output.stderr)) {
        Some(advice) => run(&format!("{} && {command}", &advice[1])),
        None => output,
    }
}

fn regex(pattern: &str) -> Regex {
    Regex::new(pattern).expect("a valid expression")
}
