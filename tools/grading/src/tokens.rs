//! Splits a student's source code into tokens, ignoring comments and the contents of strings.

use std::str::FromStr;

use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};

/// A word, or adjacent punctuation such as `::`. A lifetime is one token.
pub(super) struct Token {
    pub(super) text: String,
    pub(super) line: usize,
    /// Whether the token is part of a `use` declaration.
    pub(super) is_imported: bool,
}

/// Returns a file's tokens in order. Returns none for invalid Rust, which the compiler will report.
pub(super) fn tokenize(source: &[u8]) -> Vec<Token> {
    let mut tokens = Vec::new();
    let stream = str::from_utf8(source).ok().and_then(|text| TokenStream::from_str(text).ok());
    stream.into_iter().for_each(|stream| append_tokens(stream, false, &mut tokens));
    tokens
}

/// Appends the tokens of `stream` to `tokens`, including those inside brackets.
fn append_tokens(stream: TokenStream, is_within_use: bool, tokens: &mut Vec<Token>) {
    let (mut marks, mut is_imported) = (String::new(), is_within_use);
    for token in stream {
        let line = token.span().start().line;
        let mut push = |text, is_imported| tokens.push(Token { text, line, is_imported });
        match token {
            TokenTree::Punct(mark) if mark.spacing() == Spacing::Joint => {
                marks.push(mark.as_char());
                continue;
            }
            TokenTree::Group(group) => {
                let (open, close) = match group.delimiter() {
                    Delimiter::Brace => ("{", "}"),
                    Delimiter::Bracket => ("[", "]"),
                    Delimiter::Parenthesis | Delimiter::None => ("(", ")"),
                };
                push(open.to_owned(), is_imported);
                append_tokens(group.stream(), is_imported, tokens);
                tokens.push(Token { text: close.to_owned(), line, is_imported });
            }
            other => {
                let text = std::mem::take(&mut marks) + &other.to_string();
                is_imported = (is_imported || text == "use") && text != ";";
                push(text, is_imported);
            }
        }
    }
}

/// Returns the crate name that starts a path at index `at`, if a path starts there.
pub(super) fn path_root_at(tokens: &[Token], at: usize) -> Option<&str> {
    let text = |place: Option<usize>| {
        place.and_then(|place| tokens.get(place)).map_or("", |token| &token.text)
    };
    let before = |back: usize| text(at.checked_sub(back));
    let is_absolute = before(1) == "::"
        && !before(2).ends_with(|last: char| last.is_alphanumeric() || last == '_');
    let begins = match tokens[at].is_imported {
        true => before(1) == "use" || before(1) == "::" && before(2) == "use",
        false => {
            text(Some(at + 1)).starts_with("::") && (is_absolute || !before(1).ends_with("::"))
        }
    };
    (begins || (before(2), before(1)) == ("extern", "crate")).then(|| text(Some(at)))
}
