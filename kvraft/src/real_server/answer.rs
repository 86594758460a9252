//! What a Redis client is answered, and the same as text: the session table of the labs keeps answers as text.

use std::fmt::Write;

const POSTPONED: &str = "POSTPONED";

/// An answer. All text in it is the labs': see [`super::text`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    /// That it is done, in a word: `OK`, `PONG`.
    Word(&'static str),
    /// What is wrong.
    Error(String),
    /// A number.
    Number(i64),
    /// A string of any length.
    Text(String),
    /// That there is nothing.
    Nothing,
    /// Several.
    List(Vec<Answer>),
    /// Names, and what belongs to each.
    Map(Vec<(Answer, Answer)>),
}

impl Answer {
    /// Done.
    pub(super) const OK: Answer = Answer::Word("OK");

    /// The answer to steps that were left undone because of [`Step::Limits`](super::steps::Step).
    /// No client ever sees it.
    pub(super) fn postponed() -> Answer {
        Answer::Error(POSTPONED.into())
    }

    pub(super) fn is_postponed(&self) -> bool {
        matches!(self, Answer::Error(text) if text == POSTPONED)
    }

    /// Some text.
    pub(super) fn text(text: impl Into<String>) -> Answer {
        Answer::Text(text.into())
    }

    /// The text, or nothing.
    pub(super) fn maybe(text: Option<String>) -> Answer {
        text.map_or(Answer::Nothing, Answer::Text)
    }

    /// Names, and what belongs to each.
    pub(super) fn map<const N: usize>(facts: [(&str, Answer); N]) -> Answer {
        Answer::Map(facts.into_iter().map(|(name, fact)| (Answer::text(name), fact)).collect())
    }

    /// About how many bytes it takes.
    pub(super) fn size(&self) -> usize {
        size_of::<Answer>()
            + match self {
                Answer::Text(text) | Answer::Error(text) => text.len(),
                Answer::List(answers) => answers.iter().map(Answer::size).sum(),
                Answer::Map(facts) => {
                    facts.iter().map(|(name, fact)| name.size() + fact.size()).sum()
                }
                Answer::Word(_) | Answer::Number(_) | Answer::Nothing => 0,
            }
    }

    /// Appends this to a text. A state machine says nothing else than `OK` in a word, and makes no maps.
    pub(super) fn write(&self, out: &mut String) {
        let written = match self {
            Answer::Word(_) | Answer::Map(_) => write!(out, "+"),
            Answer::Nothing => write!(out, "_"),
            Answer::Number(number) => write!(out, ":{number};"),
            Answer::Error(text) => write!(out, "-{};{text}", text.len()),
            Answer::Text(text) => write!(out, "${};{text}", text.len()),
            Answer::List(answers) => write!(out, "*{};", answers.len()),
        };
        written.expect("text can be written into text");
        if let Answer::List(answers) = self {
            answers.iter().for_each(|answer| answer.write(out));
        }
    }

    /// Takes the next answer from the front of such a text; `None` if that is something else.
    pub(super) fn read(from: &mut &str) -> Option<Answer> {
        let kind = from.chars().next()?;
        *from = &from[kind.len_utf8()..];
        match kind {
            '+' => return Some(Answer::OK),
            '_' => return Some(Answer::Nothing),
            _ => {}
        }
        let (number, rest) = from.split_once(';')?;
        let number: i64 = number.parse().ok()?;
        *from = rest;
        let mut text = || {
            let (text, rest) = from.split_at_checked(number.try_into().ok()?)?;
            *from = rest;
            Some(text.to_owned())
        };
        Some(match kind {
            ':' => Answer::Number(number),
            '-' => Answer::Error(text()?),
            '$' => Answer::Text(text()?),
            '*' => Answer::List((0..number).map(|_| Answer::read(from)).collect::<Option<_>>()?),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_written_is_read_again() {
        let said = [
            Answer::OK,
            Answer::Nothing,
            Answer::Number(-7),
            Answer::Error("ERR no".into()),
            Answer::List(vec![Answer::text("é;$1;"), Answer::Nothing, Answer::text("")]),
        ];
        let mut text = String::new();
        said.iter().for_each(|answer| answer.write(&mut text));
        let mut rest = text.as_str();
        let heard: Vec<Answer> = std::iter::from_fn(|| Answer::read(&mut rest)).collect();
        assert_eq!((heard, rest), (said.to_vec(), ""));
        assert_eq!(Answer::read(&mut "$9;short"), None);
        assert_eq!(Answer::read(&mut "hello"), None);
    }
}
