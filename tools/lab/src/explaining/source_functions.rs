//! Finds the function that contains a line of the learner's source, and whether a guided handout
//! came with that line.

use runner::workspace::{read_guided_original, read_source};

/// Returns the name of the last function that begins at or before `line`, which counts from 1.
pub(crate) fn function_at(source: &str, line: u32) -> Option<&str> {
    source.lines().take(line as usize).filter_map(declared_function).last()
}

/// Returns whether a guided handout came with this line of a file.
pub(crate) fn is_given_code(file: &str, line: u32) -> bool {
    read_guided_original(file).is_some_and(|it| is_given_line(&read_source(file), line, &it))
}

/// Returns whether `original` has this line of `source` in a function of the same name, which is
/// not marked as one that learners write.
fn is_given_line(source: &str, line: u32, original: &str) -> bool {
    let function = function_at(source, line);
    let code = source.lines().take(line as usize).last().map(str::trim);
    let (mut given_function, mut is_marked) = (None, false);
    original.lines().map(str::trim).any(|text| {
        is_marked |= text.starts_with("// lab:");
        if let Some(name) = declared_function(text) {
            given_function = (!is_marked).then_some(name);
            is_marked = false;
        }
        given_function.is_some() && (given_function, Some(text)) == (function, code)
    })
}

/// Returns the name of the function whose declaration begins in this line.
fn declared_function(line: &str) -> Option<&str> {
    let is_qualifier =
        |word: &&str| word.starts_with("pub") || ["async", "const", "unsafe"].contains(word);
    let mut words = line.split_whitespace().skip_while(is_qualifier);
    words.next().filter(|word| *word == "fn")?;
    words.next()?.split(['(', '<']).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORIGINAL: &str = "\
// lab: 3A
/// Calls the fn below.
#[inline]
pub(crate) async fn ask<T>() {
    pause().await;
}
async fn apply_forever() {
    pause().await;
}
";

    #[test]
    fn a_line_belongs_to_the_function_that_begins_above_it() {
        let names = [2, 4, 5, 8].map(|line| function_at(ORIGINAL, line));
        assert_eq!(names, [None, Some("ask"), Some("ask"), Some("apply_forever")]);
    }

    #[test]
    fn only_unchanged_lines_of_unmarked_functions_are_given() {
        let is_given = |source: &str, line| is_given_line(source, line, ORIGINAL);
        assert!(is_given(ORIGINAL, 8));
        assert!(is_given(&format!("\n\n{ORIGINAL}").replace('\n', "\r\n"), 10));
        assert!(!is_given(ORIGINAL, 5), "a placeholder is the learner's");
        assert!(!is_given(&ORIGINAL.replace("// lab: 3A", ""), 5));
        assert!(!is_given(&ORIGINAL.replace("pause", "wait"), 8));
        assert!(!is_given(&ORIGINAL.replace("apply_forever", "own_helper"), 8));
    }
}
