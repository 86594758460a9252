//! Finds the first difference between two long strings.

/// Strings up to this length are easy to compare by eye, so they get no explanation.
const SHORT_STRING_LENGTH_MAX: usize = 40;

/// How many characters are shown, starting at the first difference.
const SHOWN_CHARACTERS: usize = 20;

/// Returns a line that says where `got` first differs from `wanted`, or an empty string if both are
/// short.
pub fn describe_first_difference(wanted: &str, got: &str) -> String {
    let (wanted, got): (Vec<char>, Vec<char>) = (wanted.chars().collect(), got.chars().collect());
    if wanted.len().max(got.len()) <= SHORT_STRING_LENGTH_MAX {
        return String::new();
    }
    let same = wanted.iter().zip(&got).take_while(|(one, other)| one == other).count();
    let from_there = |text: &[char]| match text.get(same..) {
        Some([]) | None => "nothing".to_owned(),
        Some(rest) => {
            let dots = if rest.len() > SHOWN_CHARACTERS { "…" } else { "" };
            format!("\"{}{dots}\"", rest.iter().take(SHOWN_CHARACTERS).collect::<String>())
        }
    };
    let (wanted, got) = (from_there(&wanted), from_there(&got));
    format!(
        "the first {same} characters of both values are equal; after them, expected {wanted}, received {got}\n"
    )
}

#[cfg(test)]
mod tests {
    use super::describe_first_difference;

    #[test]
    fn the_first_difference_is_reported() {
        let long = "abcdefghij".repeat(5);
        assert_eq!(describe_first_difference("short", "other"), "");
        let message = "the first 50 characters of both values are equal; after them, expected \"x\", received nothing\n";
        assert_eq!(describe_first_difference(&format!("{long}x"), &long), message);
        let message = describe_first_difference(&format!("é{long}"), &long);
        assert!(
            message.starts_with(
                "the first 0 characters of both values are equal; after them, expected \"éabc"
            ),
            "{message}"
        );
    }
}
