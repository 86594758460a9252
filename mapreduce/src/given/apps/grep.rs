use anyhow::{Context, Result};
use regex::bytes::Regex;

use crate::{Application, Border, Emit, Values};

/// Finds the lines that match a regular expression: `grep:EXPRESSION`. Writes one output line for
/// each file and distinct line, with the number of occurrences.
struct Grep {
    expression: Regex,
}

pub(super) fn make(argument: Option<&str>) -> Result<Box<dyn Application>> {
    let expression = argument.context("grep needs a regular expression: use grep:EXPRESSION")?;
    let expression = Regex::new(expression)
        .with_context(|| format!("`{expression}` is not a valid regular expression"))?;
    Ok(Box::new(Grep { expression }))
}

/// Returns the lines without their `\n` or `\r\n` endings. A final line ending does not start an
/// empty line.
fn lines(contents: &[u8]) -> impl Iterator<Item = &[u8]> {
    let lines = contents.split_inclusive(|byte| *byte == b'\n');
    lines.map(|line| {
        line.strip_suffix(b"\n").map_or(line, |line| line.strip_suffix(b"\r").unwrap_or(line))
    })
}

impl Application for Grep {
    fn map(&self, file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        for line in lines(contents).filter(|line| self.expression.is_match(line)) {
            emit(&format!("{file}: {}", String::from_utf8_lossy(line)), "1");
        }
    }

    fn reduce(&self, _line: &str, ones: &Values) -> String {
        format!("({}x)", ones.len())
    }

    fn border(&self) -> Border {
        Border::Line
    }

    fn needs_text(&self) -> bool {
        true
    }

    /// Even an ASCII expression would miss lines, because `.` and `\w` match no invalid byte.
    fn needs_valid_utf8(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_split_as_grep_splits_them() {
        let lines = |text: &'static str| {
            lines(text.as_bytes()).map(|line| str::from_utf8(line).unwrap()).collect::<Vec<_>>()
        };
        assert_eq!(lines(""), [""; 0]);
        assert_eq!(lines("a"), ["a"]);
        assert_eq!(lines("a\n"), ["a"]);
        assert_eq!(lines("\na\r\n\r\nb\r"), ["", "a", "", "b\r"]);
    }
}
