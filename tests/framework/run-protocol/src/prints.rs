//! Shortens the output of the code under test, so that a few lines of a report can show it.

/// The start of the line that a run prints to standard error for a panic.
pub const PANIC_PREFIX: &str = "panic at ";

/// The maximum number of characters that are shown of one printed line.
const LINE_CHARS_MAX: usize = 100;

/// Returns the last `count` different lines of `printed`, in the order of their last occurrence.
/// Blank lines are left out.
///
/// A line that was repeated among them appears once, with the number of its occurrences. The
/// repeats need not be adjacent, because a loop may print several lines, and servers take turns.
pub fn last_lines(printed: &str, count: usize) -> Vec<String> {
    let mut folded: Vec<(&str, usize)> = Vec::new();
    for line in printed.lines().rev().map(str::trim_end).filter(|line| !line.is_empty()) {
        match folded.iter().position(|(known, _)| *known == line) {
            Some(index) => folded[index].1 += 1,
            None if folded.len() < count => folded.push((line, 1)),
            None => break,
        }
    }
    folded.into_iter().rev().map(|(line, times)| with_count(line, times)).collect()
}

/// Shortens a line, and appends how often it was printed if that was more than once.
pub fn with_count(line: &str, times: usize) -> String {
    let mut text: String = line.chars().take(LINE_CHARS_MAX).collect();
    if text.len() < line.len() {
        text.push('…');
    }
    if times > 1 { format!("{text} ({times} times)") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeats_are_folded_even_if_other_lines_come_between_them() {
        let printed = "first\nsecond\n".to_owned() + &"tick\r\n\ntock\n".repeat(500) + "tick";
        assert_eq!(last_lines(&printed, 3), ["second", "tock (500 times)", "tick (501 times)"]);
        assert_eq!(last_lines("\n \n", 3), [""; 0]);
    }

    #[test]
    fn a_long_line_is_shortened() {
        let expected = "ä".repeat(LINE_CHARS_MAX) + "…";
        assert_eq!(last_lines(&"ä".repeat(1000), 1), [expected]);
    }
}
