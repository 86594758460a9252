//! Checks that commands can be pasted into zsh, the shell of macOS, and that the repository can be
//! checked out on Windows.

use std::{path::Path, sync::LazyLock};

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use regex_lite::Regex;
use run_protocol::{course::Edition, shell::quote_word};
use staff::handout::{Handout, HandoutScope, Lab};
use test_support::output_to_string;

use super::pages::{all_file_paths, all_files_and_links, read, regex, workspace};

/// The programs by which a line is recognised as a command.
const PROGRAMS: &str = "make|cargo|lab|git|gh|rustup|sudo|export|curl|docker|kill|echo|cd|mkdir|cp|\
    rm|cat|grep|head|jq|sort|redis-cli|kvctl|kvserver|mrcoordinator|mrworker|mrsequential|\
    target/\\S+|\\.ci/\\S+";

/// What an interactive zsh with its default options reads differently from bash. Each pattern
/// applies to a command in which [`without_quoted_text`] has hidden what is quoted.
const DIFFERENCES: [(&str, &str); 9] = [
    (r"(^|[\s;&|])#", "zsh does not treat # as a comment"),
    (r"[?\[]|\*\*", "zsh stops if a pattern matches no file, so quote it"),
    // A plain `*` is meant for the shell if the program takes files.
    (r"(^|[;&|] |/)(make|cargo|lab|git) [^;&|]*\*|=\S*\*", "zsh stops if * matches no file"),
    (r"[^\s$<]\(", "zsh reads parentheses as part of a pattern"),
    (r"![^\s=]", "the shells expand ! from the history in different ways"),
    (r"\s=[^\s]", "zsh replaces =word with the path of a program"),
    (r" .*=~", "zsh does not expand ~ after = in an argument, so write $HOME"),
    (r"\$\w+:[aAcehlPqQrstu]", "zsh reads a letter after $NAME: as a modifier"),
    (r"(^|[;&|] )echo .*\\", "the echo of zsh interprets backslashes"),
];

/// Replaces each quoted character with `_`, except for those that keep a meaning: `\`, and in double
/// quotes also `!` and variables.
fn without_quoted_text(command: &str) -> String {
    static QUOTED: LazyLock<Regex> = LazyLock::new(|| regex(r#"'[^']*'|"(\\.|[^"])*"|\\."#));
    static ACTIVE: LazyLock<Regex> = LazyLock::new(|| regex(r"\\.?|!|\$\w+(:\w|\[)?"));
    let hide = |quoted: &regex_lite::Captures<'_>| {
        let active = ACTIVE.find_iter(&quoted[0]).map(|found| found.as_str());
        let active = active.filter(|text| quoted[0].starts_with('"') || text.starts_with('\\'));
        let kept: String =
            active.map(|text| if text.starts_with('\\') { "\\" } else { text }).collect();
        format!("_{kept}_")
    };
    QUOTED.replace_all(command, hide).into_owned()
}

/// Returns why zsh reads the command differently from bash, if it does.
fn difference(command: &str) -> Option<&'static str> {
    static PATTERNS: LazyLock<[Regex; 9]> =
        LazyLock::new(|| DIFFERENCES.map(|(pattern, _)| regex(pattern)));
    let command = without_quoted_text(command);
    let index = PATTERNS.iter().position(|pattern| pattern.is_match(&command))?;
    Some(DIFFERENCES[index].1)
}

/// Returns the command in a line, without a prompt or a label such as `replay:`.
fn command_in(line: &str) -> Option<&str> {
    static COMMAND: LazyLock<Regex> = LazyLock::new(|| {
        regex(&format!(r"^\s*(?:\$ |[\w ]+: +)?((?:[A-Z_]+=(?:'[^']*'|\S*) )*(?:{PROGRAMS}) .*)"))
    });
    Some(COMMAND.captures(line)?.get(1)?.as_str())
}

/// Returns the commands in a page or a message. If a code block begins with a command that has no
/// prompt, all its lines are commands.
fn commands_in(text: &str) -> Vec<&str> {
    let mut commands = Vec::new();
    for (index, piece) in text.split("```").enumerate() {
        let (mut lines, is_block) = (piece.lines(), index % 2 == 1);
        if is_block && lines.next().is_some_and(|language| ["rust", "toml"].contains(&language)) {
            continue;
        }
        let first = lines.clone().find(|line| !line.starts_with('#'));
        if is_block && first.is_some_and(|line| command_in(line) == Some(line)) {
            commands.extend(lines);
        } else if is_block {
            commands.extend(lines.filter_map(command_in));
        } else {
            let spans = lines.flat_map(|line| line.split('`').skip(1).step_by(2));
            commands.extend(spans.filter_map(command_in));
        }
    }
    commands
}

/// Returns the commands in a text that a program prints. They may also stand on lines of their own,
/// and be followed by a description.
fn printed_commands_in(text: &str) -> Vec<String> {
    // A synopsis such as `[SEED=1]` is not meant to be pasted.
    static NOT_PASTED: LazyLock<Regex> =
        LazyLock::new(|| regex(r" \[[A-Z-][^\]]*\]|  +[^# ].*|[,;] [a-z].*"));
    let plain = text.lines().filter(|line| !line.contains('`')).filter_map(command_in);
    let all = plain.chain(commands_in(text));
    all.map(|command| NOT_PASTED.replace_all(command, "").into_owned()).collect()
}

/// Appends the text of every string literal, with `X` in place of each formatted value.
fn append_strings(tokens: TokenStream, strings: &mut Vec<String>) {
    static CONTINUATION: LazyLock<Regex> = LazyLock::new(|| regex(r"\\\n\s*"));
    static VALUE: LazyLock<Regex> = LazyLock::new(|| regex(r"\{[^{}\s]*\}"));
    for token in tokens {
        match token {
            // A doc comment becomes the attribute `#[doc = "…"]`.
            TokenTree::Group(group)
                if group.delimiter() == Delimiter::Bracket
                    && group.to_string().starts_with("[doc") => {}
            TokenTree::Group(group) => append_strings(group.stream(), strings),
            TokenTree::Literal(literal) => {
                let literal = literal.to_string();
                let quoted = literal.split_once('"').and_then(|(_, rest)| rest.rsplit_once('"'));
                let text = CONTINUATION.replace_all(quoted.map_or("", |(text, _)| text), "");
                strings
                    .push(VALUE.replace_all(&text, "X").replace("\\n", "\n").replace("\\\"", "\""));
            }
            _ => {}
        }
    }
}

/// Returns whether the file has text that a program prints. Unit tests have none.
fn has_printed_text(path: &str) -> bool {
    let inside = path.split_once("/src/").map(|(_, inside)| inside);
    inside.is_some_and(|inside| !inside.contains("tests"))
        && [".rs", ".txt"].iter().any(|extension| path.ends_with(extension))
}

#[track_caller]
fn assert_no_differences(commands: &[(String, String)], count_min: usize) {
    assert!(commands.len() >= count_min, "only these commands were found: {commands:#?}");
    let describe = |(place, command): &(String, String)| {
        Some(format!("{place}: {command}\n    {}\n", difference(command)?))
    };
    let found: String = commands.iter().filter_map(describe).collect();
    assert!(found.is_empty(), "these commands do not work in zsh:\n{found}");
}

#[test]
fn only_commands_that_zsh_reads_differently_are_rejected() {
    for (command, is_different) in [
        ("make test-2A # Raft's election", true),
        ("make test-2A TEST=Test.*2A", true),
        ("target/debug/lab test Test*", true),
        ("make test-2A TEST=Test2[AB]", true),
        ("curl http://localhost/?x", true),
        ("make test-1 TEST=job(s)", true),
        ("redis-cli SET greeting \"hello!\"", true),
        ("cargo add itertools =0.13", true),
        ("make handout OUT=~/labs", true),
        ("docker run -v \"$PWD:rw\"", true),
        ("echo 'a\\nb'", true),
        ("make test-2A TEST='Test.*(2A|#)!' RUN=\"-run [AB]*\" OUT=$HOME/a#b", false),
        ("CORPUS=~/books make test-1", false),
        ("cp ~/books/*.txt . && (cd zip && sort mr-out-*)", false),
        ("export PATH=\"$PWD/target/debug:$PATH\"", false),
    ] {
        assert_eq!(difference(command).is_some(), is_different, "{command}");
        let quoted = format!("make view FILE={}", quote_word(command));
        assert_eq!(difference(&quoted), None, "{quoted}");
    }
    let page =
        "`make a` or `b`\n```\n# one\nmake c\nd\n```\n```text\n$ lab e\nf\nreplay: make g\n```";
    assert_eq!(commands_in(page), ["make a", "# one", "make c", "d", "lab e", "make g"]);
}

#[test]
fn the_commands_on_all_pages_work_in_zsh() {
    let is_page = |path: &String| path.ends_with(".md") && !path.starts_with("docs/book/");
    let pages = all_file_paths().into_iter().filter(is_page);
    let mut pages: Vec<_> = pages.map(|path| (read(&path), path)).collect();
    let guided = HandoutScope::guided(Lab::RAFT, None).expect("Raft has a guided handout");
    for scope in Edition::ALL.map(HandoutScope::course).into_iter().chain([guided]) {
        let handout = Handout::new(&workspace(), &scope).expect("a handout");
        let own = handout.files().filter(|(path, _)| path.extension() == Some("md".as_ref()));
        let name = |path: &Path| format!("{} in a handout", path.display());
        pages.extend(own.map(|(path, bytes)| (output_to_string(bytes), name(path))));
    }
    let mut commands = Vec::new();
    for (text, place) in &pages {
        commands.extend(commands_in(text).into_iter().map(|one| (place.clone(), one.to_owned())));
    }
    assert_no_differences(&commands, 500);
}

/// The values in these commands pass through [`quote_word`], which the first test covers.
#[test]
fn the_commands_that_programs_print_work_in_zsh() {
    let mut commands = Vec::new();
    for path in all_file_paths().into_iter().filter(|path| has_printed_text(path)) {
        let (source, mut texts) = (read(&path), Vec::new());
        if path.ends_with(".txt") {
            texts.push(source);
        } else if ["make ", "lab ", "cargo ", "sudo "].iter().any(|word| source.contains(word)) {
            let code = source.split("\n#[cfg(test)]\nmod tests {").next().unwrap_or_default();
            append_strings(code.parse().expect("the file is valid Rust"), &mut texts);
        }
        let found = texts.iter().flat_map(|text| printed_commands_in(text));
        commands.extend(found.map(|command| (path.clone(), command)));
    }
    assert_no_differences(&commands, 100);
}

/// Git for Windows checks a symbolic link out as a text file, which handouts would then copy.
#[test]
fn the_repository_has_no_symbolic_links() {
    let (root, mut links) = (workspace(), all_files_and_links());
    links.retain(|path| root.join(path).is_symlink());
    assert_eq!(links, [""; 0]);
}
