//! Removes the passages of a page that refer to files that are not handed out.

use std::{
    path::{Component, Path, PathBuf},
    sync::LazyLock,
};

use regex_lite::Regex;

/// Matches the part or lab in a `make` target.
static TARGET_PART: LazyLock<Regex> =
    LazyLock::new(|| regex(r"\b(?:test|soak|watch|explore|play)-(\w+)"));
/// Matches the part at the end of a test name.
static TEST_PART: LazyLock<Regex> = LazyLock::new(|| regex(r"\bTest\w*?([1-4][A-D])\b"));
/// Matches a test name, or `make` with a target.
static WORD: LazyLock<Regex> = LazyLock::new(|| regex(r"\bTest[A-Z]\w+|\bmake [a-z][\w-]*"));
static CODE: LazyLock<Regex> = LazyLock::new(|| regex("`[^`]*`"));
static LINK: LazyLock<Regex> = LazyLock::new(|| regex(r"\]\(([^)\s]+)\)"));

pub(crate) fn regex(text: &str) -> Regex {
    Regex::new(text).expect("a valid expression")
}

/// Describes what a handout omits.
pub(crate) struct OmittedContent<'a> {
    /// Returns whether a file exists only in the full workspace.
    pub(crate) file: &'a dyn Fn(&Path) -> bool,
    /// The names of the omitted parts and labs, as they appear in targets such as `make test-3A`.
    pub(crate) names: &'a [String],
    /// Whether a test name that ends in `3A`, for example, belongs to the part `3A`.
    pub(crate) tests_end_in_part: bool,
    /// Returns whether a test name or a `make` command is missing from the handout.
    pub(crate) word: &'a dyn Fn(&str) -> bool,
}

/// Removes everything from a page that names something omitted. Table rows and commands are removed
/// individually, and anything else as a whole paragraph, along with the text that only introduced
/// it. `page` is the page's path.
pub(crate) fn remove_omitted_passages(
    text: &str,
    page: &Path,
    omitted: &OmittedContent<'_>,
) -> String {
    let mentions_omitted = |text: &str| {
        let in_tests = TEST_PART.captures_iter(text).filter(|_| omitted.tests_end_in_part);
        let mut parts = TARGET_PART.captures_iter(text).chain(in_tests);
        mentioned_paths(text, page).iter().any(|path| (omitted.file)(path))
            || parts.any(|part| omitted.names.iter().any(|name| *name == part[1]))
            || mentioned_tests_and_make_targets(text).iter().any(|word| (omitted.word)(word))
    };
    let is_row =
        |line: &str| ["|", "make ", "less ", "* "].iter().any(|start| line.starts_with(start));
    let mut kept: Vec<String> = Vec::new();
    let mut previous_was_removed = false;
    for block in split_markdown_blocks(text) {
        // Also remove a picture that follows a removed paragraph, since it is meaningless alone.
        previous_was_removed &= block.is_empty() || block.starts_with("![");
        let stays = |item: &&String| !is_row(item) || !mentions_omitted(item);
        let all = split_lines_or_list_items(&block);
        let others: Vec<&str> =
            all.iter().filter(|item| !is_row(item)).map(String::as_str).collect();
        let left: Vec<&str> = all.iter().filter(stays).map(String::as_str).collect();
        let has_table = all.iter().any(|item| item.starts_with("| --- "));
        let is_empty =
            left.iter().all(|item| item.starts_with("```")) || has_table && left.len() == 2;
        if !block.is_empty()
            && (mentions_omitted(&others.join("\n")) || is_empty || previous_was_removed)
        {
            previous_was_removed = true;
            // Also remove a paragraph that ends in a colon, which introduced the removed block.
            if kept.last().is_some_and(|last| last.ends_with(':')) {
                kept.pop();
            }
            continue;
        }
        kept.push(left.join("\n"));
    }
    without_empty_sections(kept).join("\n\n").trim_end().to_owned() + "\n"
}

/// Splits a page into paragraphs, tables, lists, and whole code blocks.
fn split_markdown_blocks(text: &str) -> Vec<String> {
    let mut blocks = vec![String::new()];
    let mut is_code = false;
    for line in text.lines() {
        is_code ^= line.starts_with("```");
        if line.is_empty() && !is_code {
            blocks.push(String::new());
            continue;
        }
        let block = blocks.last_mut().expect("blocks is never empty");
        if !block.is_empty() {
            block.push('\n');
        }
        block.push_str(line);
    }
    blocks
}

/// Splits a block into lines, or a list into its items.
fn split_lines_or_list_items(block: &str) -> Vec<String> {
    let mut items: Vec<String> = Vec::new();
    for line in block.lines() {
        match items.last_mut() {
            Some(last) if last.starts_with("* ") && line.starts_with("  ") => {
                *last += &format!("\n{line}");
            }
            _ => items.push(line.to_owned()),
        }
    }
    items
}

/// Returns the level of a heading, or 0 for any other line.
fn heading_level(line: &str) -> usize {
    let marks = line.len() - line.trim_start_matches('#').len();
    if line[marks..].starts_with(' ') { marks } else { 0 }
}

/// Removes headings whose sections are empty.
fn without_empty_sections(mut blocks: Vec<String>) -> Vec<String> {
    let is_heading = |block: &str| heading_level(block) > 0 && !block.contains('\n');
    for at in (1..blocks.len()).rev() {
        let next = blocks
            .get(at + 1)
            .map_or(1, |next| if is_heading(next) { heading_level(next) } else { usize::MAX });
        if is_heading(&blocks[at]) && next <= heading_level(&blocks[at]) {
            blocks.remove(at);
        }
    }
    blocks
}

/// Returns the test names and `make` commands in a text, except words that only look like tests.
pub(crate) fn mentioned_tests_and_make_targets(text: &str) -> Vec<String> {
    const NON_TEST_PREFIXES: [&str; 3] = ["TestMine", "TestCase", "TestName"];
    let found = WORD.captures_iter(text).map(|captures| captures[0].to_owned());
    found.filter(|word| !NON_TEST_PREFIXES.iter().any(|prefix| word.starts_with(prefix))).collect()
}

/// Returns the possible paths in a text. Link targets are resolved relative to the page, and words
/// in code relative to both the page and the root.
fn mentioned_paths(text: &str, page: &Path) -> Vec<PathBuf> {
    let folder = page.parent().unwrap_or(Path::new(""));
    let commands = text.lines().filter(|line| line.trim_start_matches("$ ").starts_with("make "));
    let code = CODE.find_iter(text).map(|found| found.as_str()).chain(commands);
    let words = code.flat_map(|code| code.split(['`', ' ', '=', '\n', '\'']));
    // A word that starts with `//` is a comment, not a path.
    let words = words.filter(|word| word.contains('/') && !word.starts_with("//"));
    let in_code = words.flat_map(|word| {
        [resolve_link_target(folder, word), resolve_link_target(Path::new(""), word)]
    });
    link_targets(text).map(|target| resolve_link_target(folder, target)).chain(in_code).collect()
}

/// Returns the targets of a page's links, except for web addresses and anchors.
pub fn link_targets(text: &str) -> impl Iterator<Item = &str> {
    let found: Vec<&str> = LINK
        .captures_iter(text)
        .filter_map(|captures| captures.get(1))
        .map(|group| group.as_str())
        .collect();
    let own =
        found.into_iter().filter(|target| !target.contains("://") && !target.starts_with('#'));
    own.map(|target| target.split('#').next().unwrap_or(target))
}

/// Joins `target` to `folder`, and resolves `.` and `..`.
pub fn resolve_link_target(folder: &Path, target: &str) -> PathBuf {
    let mut path = PathBuf::new();
    for component in folder.join(target).components() {
        match component {
            Component::ParentDir => drop(path.pop()),
            Component::CurDir => {}
            other => path.push(other),
        }
    }
    path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passages_about_omitted_files_and_labs_are_removed() {
        let text = "\
# Title

See [this](../there/README.md), and `b/there`.

![This](this.png)

See [that](../gone/README.md#part)
in two lines.

![That](that.png)

| a | b |
| --- | --- |
| `../gone/x` | no |
| [yes](x.md) | yes |

Call `make it DIR=gone/x`.

Not [here](https://gone/x), nor gone/x.

```rust
/// A comment of `code`.
```

```
make test-2A      # one
make test-3A      # the other
make test-2A ARGS='--schedule gone/x'
```

```
make soak-3 TEST=x
make hint TEST=TestBasic3A
```

$ make watch-3A
";
        let omitted = OmittedContent {
            file: &|path| path.starts_with("gone"),
            names: &["3A".into(), "3".into()],
            tests_end_in_part: true,
            word: &|word| word == "TestGone",
        };
        let kept = remove_omitted_passages(text, Path::new("a/README.md"), &omitted);
        let expected = "\
# Title

See [this](../there/README.md), and `b/there`.

![This](this.png)

| a | b |
| --- | --- |
| [yes](x.md) | yes |

Not [here](https://gone/x), nor gone/x.

```rust
/// A comment of `code`.
```

```
make test-2A      # one
```
";
        assert_eq!(kept, expected);
    }
}
