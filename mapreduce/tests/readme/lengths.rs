use crate::{Application, Emit, Values, for_each_word};

pub(super) struct Lengths;

impl Application for Lengths {
    fn map(&self, _file: &str, contents: &[u8], emit: &mut Emit<'_>) {
        for_each_word(contents, |word| emit(&word.len().to_string(), "1"));
    }
    fn reduce(&self, _length: &str, ones: &Values) -> String {
        ones.len().to_string()
    }
    fn splits_words(&self) -> bool {
        true
    }
}
