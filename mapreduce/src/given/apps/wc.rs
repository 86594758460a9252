use crate::{Application, Border, Combiner, Emit, Values, for_each_word};

/// Counts how often each word occurs.
pub(super) struct WordCount;

impl Application for WordCount {
    fn map(&self, _file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        for_each_word(contents, |word| emit(word, "1"));
    }

    /// Without the combiner every value is a 1, and the sum is the number of values.
    fn reduce(&self, _word: &str, counts: &Values) -> String {
        counts.iter().map(parse_count).sum::<u64>().to_string()
    }

    fn combiner(&self) -> Option<Combiner> {
        Some(add_count_to_total)
    }

    fn border(&self) -> Border {
        Border::Space
    }

    fn needs_text(&self) -> bool {
        true
    }

    fn splits_words(&self) -> bool {
        true
    }
}

/// Parses a count, with a fast path for "1".
fn parse_count(count: &str) -> u64 {
    if count == "1" { 1 } else { count.parse().expect("counts are numbers") }
}

/// Adds `count` to the decimal number in `total`, `times` times.
fn add_count_to_total(total: &mut String, count: &str, times: u64) {
    *total = (parse_count(total) + parse_count(count) * times).to_string();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_combiner_adds_counts() {
        let mut total = "99".to_owned();
        add_count_to_total(&mut total, "1", 1);
        assert_eq!(total, "100");
        add_count_to_total(&mut total, "70", 3);
        assert_eq!(total, "310");
    }
}
