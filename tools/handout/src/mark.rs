//! Marks: the comment above a function's documentation that says in which part students write it.

use crate::Lab;

/// The prefix of every comment that marks a function for students to write.
const LAB_COMMENT_PREFIX: &str = "// lab:";

/// A parsed comment that marks a function for students to write: `// lab: 2A` or
/// `// lab: 2A, helper`.
pub(crate) struct LabComment<'a> {
    /// The part in which the student writes the function, such as `2A`.
    pub(crate) part: &'a str,
    /// Whether only our solution needs the function, so that a handout lacks it.
    pub(crate) is_helper: bool,
}

impl<'a> LabComment<'a> {
    /// Returns whether this line starts like a `// lab:` comment. It may still be malformed.
    pub(crate) fn looks_like_lab_comment(line: &str) -> bool {
        line.trim_start().starts_with(LAB_COMMENT_PREFIX)
    }

    /// Parses a `// lab:` comment, or returns `None` if the line is not a valid one.
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        let rest = line.trim().strip_prefix(LAB_COMMENT_PREFIX)?.trim_start();
        let part = rest.strip_suffix(", helper").unwrap_or(rest);
        let is_helper = part != rest;
        Lab::of_part(part).is_some_and(Lab::has_guided_style).then_some(Self { part, is_helper })
    }
}
