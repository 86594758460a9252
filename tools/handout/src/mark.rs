//! Marks: the comment above a function's documentation that says in which part students write it.

use std::sync::LazyLock;

use regex_lite::Regex;
use syn::{Attribute, Expr, Lit, Meta};

use crate::Lab;

/// The prefix of every comment that marks a function for students to write.
const LAB_COMMENT_PREFIX: &str = "// lab:";

/// A parsed comment that marks a function for students to write: `// lab: 2A`, `// lab: 2A, helper`
/// or `// lab: 2C, until then: None`.
pub(crate) struct LabComment<'a> {
    /// The part in which the student writes the function, such as `2A`.
    pub(crate) part: &'a str,
    pub(crate) body: BodyReplacement<'a>,
}

/// What replaces a marked function's body in a handout.
pub(crate) enum BodyReplacement<'a> {
    /// A `todo!` that says what to do.
    Todo,
    /// Nothing. The whole function is removed, because only our solution needs it.
    Helper,
    /// The given placeholder code. It is used instead of a `todo!` if the tests of earlier parts
    /// also call the function.
    UntilThen(&'a str),
}

impl<'a> LabComment<'a> {
    /// Returns whether this line starts like a `// lab:` comment. It may still be malformed.
    pub(crate) fn looks_like_lab_comment(line: &str) -> bool {
        line.trim_start().starts_with(LAB_COMMENT_PREFIX)
    }

    /// Parses a `// lab:` comment, or returns `None` if the line is not a valid one.
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        let rest = line.trim().strip_prefix(LAB_COMMENT_PREFIX)?.trim_start();
        let (part, body) = match rest.split_once(", ") {
            None => (rest, BodyReplacement::Todo),
            Some((part, "helper")) => (part, BodyReplacement::Helper),
            Some((part, more)) => {
                (part, BodyReplacement::UntilThen(more.strip_prefix("until then: ")?))
            }
        };
        Lab::of_part(part).is_some_and(Lab::has_guided_style).then_some(LabComment { part, body })
    }
}

/// Returns the student's task: the first paragraph of a function's documentation as one line,
/// without links and emphasis.
pub(crate) fn task_description(attributes: &[Attribute]) -> String {
    static LINK: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r"\[(`?[^\]]*`?)\](\([^)]*\))?").expect("a valid expression"));
    let lines = attributes.iter().filter_map(documentation).take_while(|line| !line.is_empty());
    LINK.replace_all(&lines.collect::<Vec<_>>().join(" "), "$1").replace('*', "")
}

/// Returns the text of an attribute if it is a line of a doc comment.
fn documentation(attribute: &Attribute) -> Option<String> {
    let Meta::NameValue(pair) = &attribute.meta else { return None };
    let Expr::Lit(literal) = &pair.value else { return None };
    match &literal.lit {
        Lit::Str(text) if pair.path.is_ident("doc") => Some(text.value().trim().to_owned()),
        _ => None,
    }
}
