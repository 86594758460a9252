//! Lays out text for a terminal.

/// The width of the smallest terminal for which output is laid out.
pub const TERMINAL_COLUMNS: usize = 80;

/// Wraps a paragraph into lines of at most `width` characters, unless one word is longer. The first
/// line begins with `first_prefix`, and the others with `prefix`.
pub fn wrap(paragraph: &str, first_prefix: &str, prefix: &str, width: usize) -> String {
    let mut words = paragraph.split_whitespace();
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
