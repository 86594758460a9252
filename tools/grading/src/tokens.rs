//! Splits a student's source code into tokens, ignoring comments and the contents of strings.

use std::{
    fmt,
    path::{Path, PathBuf},
    str::FromStr,
};

use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};

/// The maximum depth of nested brackets in a source file.
const NESTING_MAX: usize = 256;
/// The tokens that consist of two punctuation marks. Scans need no others, and `*;` or `::<` must
/// not become one token.
const DOUBLE_MARKS: [&str; 3] = ["::", "->", "=>"];
/// The keywords that can precede a path which starts with `::`.
const KEYWORDS_BEFORE_PATH: [&str; 17] = [
    "as", "break", "const", "dyn", "else", "for", "if", "impl", "in", "let", "match", "mut", "pub",
    "return", "use", "where", "while",
];

/// A word, a literal, a lifetime, a punctuation mark, or one of `DOUBLE_MARKS`.
pub(super) struct Token {
    pub(super) text: String,
    pub(super) line: usize,
    /// Whether the token is part of a `use` declaration.
    pub(super) is_imported: bool,
    /// Whether the token is inside braces that continue a path, as `b` is in `use a::{b}`.
    has_prefix: bool,
}

impl Token {
    /// Returns the text without the prefix of a raw identifier.
    pub(super) fn name(&self) -> &str {
        self.text.strip_prefix("r#").unwrap_or(&self.text)
    }
}

/// A file whose tokens are unknown, so that it may contain anything. The compiler may still accept
/// the submission, for example because no module uses the file.
#[derive(Debug)]
pub(super) struct ScanError {
    file: PathBuf,
    pub(super) cause: ScanErrorCause,
}

/// The reason why a file could not be scanned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ScanErrorCause {
    Encoding,
    Syntax { line: usize },
    Nesting { line: usize },
}

impl fmt::Display for ScanError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} could not be scanned ", self.file.display())?;
        match self.cause {
            ScanErrorCause::Encoding => write!(f, "(it is not UTF-8)"),
            ScanErrorCause::Syntax { line } => write!(f, "(unrecognised syntax in line {line})"),
            ScanErrorCause::Nesting { line } => {
                write!(f, "(line {line} nests brackets more than {NESTING_MAX} levels deep)")
            }
        }
    }
}

/// Returns the tokens of `source` in order. `file` is its path.
pub(super) fn tokenize(file: &Path, source: &[u8]) -> Result<Vec<Token>, ScanError> {
    let scan = || {
        let text = str::from_utf8(source).map_err(|_| ScanErrorCause::Encoding)?;
        let stream = TokenStream::from_str(without_shebang(text)?)
            .map_err(|error| ScanErrorCause::Syntax { line: error.span().start().line })?;
        let mut tokens = Vec::new();
        append_tokens(stream, Context::default(), &mut tokens).map(|()| tokens)
    };
    scan().map_err(|cause| ScanError { file: file.to_owned(), cause })
}

/// Returns `text` with an empty first line if that is a shebang, which the compiler ignores.
fn without_shebang(text: &str) -> Result<&str, ScanErrorCause> {
    let Some(rest) = text.strip_prefix('\u{feff}').unwrap_or(text).strip_prefix("#!") else {
        return Ok(text);
    };
    match rest.trim_ascii_start().as_bytes() {
        [b'[', ..] => Ok(text),
        // After a comment or unusual white space, the `[` of an attribute may still follow.
        [b'/', b'/' | b'*', ..] | [..b' ' | 0x80.., ..] => Err(ScanErrorCause::Syntax { line: 1 }),
        _ => Ok(rest.trim_start_matches(|letter| letter != '\n')),
    }
}

/// What the tokens inside a pair of brackets inherit from the code around them.
#[derive(Clone, Copy, Default)]
struct Context {
    depth: usize,
    is_imported: bool,
    has_prefix: bool,
}

/// Appends the tokens of `stream` to `tokens`, including those inside brackets.
fn append_tokens(
    stream: TokenStream,
    context: Context,
    tokens: &mut Vec<Token>,
) -> Result<(), ScanErrorCause> {
    let Context { depth, mut is_imported, has_prefix } = context;
    let mut stream = stream.into_iter().peekable();
    while let Some(tree) = stream.next() {
        let line = tree.span().start().line;
        let token = |text, is_imported| Token { text, line, is_imported, has_prefix };
        if let TokenTree::Group(group) = &tree {
            if depth == NESTING_MAX {
                return Err(ScanErrorCause::Nesting { line });
            }
            let (open, close) = match group.delimiter() {
                Delimiter::Brace => ("{", "}"),
                Delimiter::Bracket => ("[", "]"),
                Delimiter::Parenthesis | Delimiter::None => ("(", ")"),
            };
            let has_prefix = has_prefix || continues_path(tokens, tokens.len());
            tokens.push(token(open.to_owned(), is_imported));
            let inner = Context { depth: depth + 1, is_imported, has_prefix };
            append_tokens(group.stream(), inner, tokens)?;
            tokens.push(token(close.to_owned(), is_imported));
            continue;
        }
        let mut text = tree.to_string();
        if matches!(&tree, TokenTree::Punct(mark) if mark.spacing() == Spacing::Joint) {
            let belongs = |next: &TokenTree| {
                text == "'" || DOUBLE_MARKS.contains(&format!("{text}{next}").as_str())
            };
            text.extend(stream.next_if(belongs).map(|next| next.to_string()));
        }
        // In `impl Trait + use<'a>`, the keyword imports nothing.
        let starts_import = text == "use"
            && !matches!(stream.peek(), Some(TokenTree::Punct(mark)) if mark.as_char() == '<');
        is_imported = (is_imported || starts_import) && text != ";";
        tokens.push(token(text, is_imported));
    }
    Ok(())
}

/// Returns whether index `at` follows the start of a path, as in `tokio::`.
fn continues_path(tokens: &[Token], at: usize) -> bool {
    let [.., name, mark] = &tokens[..at] else { return false };
    mark.text == "::"
        && name.text.starts_with(|first: char| first.is_alphabetic() || first == '_')
        && !KEYWORDS_BEFORE_PATH.contains(&name.text.as_str())
}

/// Returns the crate name that starts a path at index `at`, if a path starts there.
pub(super) fn path_root_at(tokens: &[Token], at: usize) -> Option<&str> {
    let text = |offset: isize| {
        let token = at.checked_add_signed(offset).and_then(|place| tokens.get(place));
        token.map_or("", |token| &token.text)
    };
    let token = &tokens[at];
    let is_path = text(1) == "::" && text(2) != "<"
        || token.is_imported && matches!(text(-1), "use" | "::" | "{" | ",");
    let begins = is_path && !token.has_prefix && !continues_path(tokens, at);
    (begins || (text(-2), text(-1)) == ("extern", "crate")).then(|| token.name())
}
