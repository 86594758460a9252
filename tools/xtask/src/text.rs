//! Lays out text for a terminal.

use std::iter;

/// The width of the smallest terminal for which output is laid out.
pub const TERMINAL_COLUMNS: usize = 80;

/// Wraps a paragraph into lines of at most `width` characters, unless one word is longer. The first
/// line begins with `first_prefix`, and the others with `prefix`.
///
/// Tabs and runs of spaces inside a line are kept, because they may be the mistake in quoted output.
pub fn wrap(paragraph: &str, first_prefix: &str, prefix: &str, width: usize) -> String {
    let mut words = paragraph.lines().flat_map(|line| split_at_single_spaces(line.trim()));
    let mut line = first_prefix.to_owned() + words.next().unwrap_or_default();
    let mut text = String::new();
    for word in words {
        if line.chars().count() + 1 + word.chars().count() > width {
            text += &(std::mem::replace(&mut line, prefix.to_owned() + word) + "\n");
        } else {
            line = line + " " + word;
        }
    }
    text + &line + "\n"
}

/// Splits a line at each space that has no other whitespace next to it.
fn split_at_single_spaces(mut line: &str) -> impl Iterator<Item = &str> {
    iter::from_fn(move || {
        let is_single = |at: &usize| {
            !line[..*at].ends_with(char::is_whitespace)
                && !line[at + 1..].starts_with(char::is_whitespace)
        };
        let end = line.match_indices(' ').map(|(at, _)| at).find(is_single).unwrap_or(line.len());
        let word = &line[..end];
        line = line.get(end + 1..).unwrap_or_default();
        (!word.is_empty()).then_some(word)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_joined_and_broken_between_words() {
        assert_eq!(wrap(" one twö\n\n  three four\n", "> ", "  ", 12), "> one twö\n  three four\n");
        assert_eq!(wrap("", "> ", "  ", 12), "> \n");
    }

    #[test]
    fn quoted_whitespace_is_kept() {
        assert_eq!(wrap("not `A  1` or `A\t1` here", "", "", 8), "not\n`A  1`\nor `A\t1`\nhere\n");
    }
}
