//! Edits a source file by byte position, so that the rest keeps its layout and comments.

use std::ops::Range;

/// A set of changes to one text. Positions refer to the original text.
pub(crate) struct Edits<'a> {
    text: &'a str,
    /// Each range with its replacement. `None` means that whole lines are removed.
    edits: Vec<(Range<usize>, Option<String>)>,
}

impl<'a> Edits<'a> {
    pub(crate) fn new(text: &'a str) -> Self {
        Self { text, edits: Vec::new() }
    }

    pub(crate) fn replace(&mut self, range: Range<usize>, replacement: String) {
        self.edits.push((range, Some(replacement)));
    }

    /// Removes whole lines. At most one empty line is left in their place, and none at the start or
    /// end of a block or of the file.
    pub(crate) fn remove_lines(&mut self, range: Range<usize>) {
        let start = self.text[..range.start].rfind('\n').map_or(0, |newline| newline + 1);
        let end = self.text[range.end..]
            .find('\n')
            .map_or(self.text.len(), |newline| range.end + newline + 1);
        self.edits.push((start..end, None));
    }

    /// Returns the indentation of the line at `position`.
    pub(crate) fn indentation(&self, position: usize) -> &'a str {
        let start = self.text[..position].rfind('\n').map_or(0, |newline| newline + 1);
        let line = &self.text[start..];
        &line[..line.len() - line.trim_start_matches(' ').len()]
    }

    /// Returns the text with all changes applied. If changes are nested, the outer one wins.
    pub(crate) fn apply(mut self) -> String {
        self.edits.sort_by_key(|(range, _)| (range.start, usize::MAX - range.end));
        let (mut text, mut position, mut is_cut) =
            (String::with_capacity(self.text.len()), 0, false);
        for (range, replacement) in self.edits {
            if range.start < position {
                continue;
            }
            append_merging_blank_lines(&mut text, &self.text[position..range.start], is_cut);
            position = range.end;
            is_cut = replacement.is_none();
            text += &replacement.unwrap_or_default();
        }
        append_merging_blank_lines(&mut text, &self.text[position..], is_cut);
        if is_cut { text.trim_end().to_owned() + "\n" } else { text }
    }
}

/// Appends `rest` to `text`. `is_cut` means that lines between the two were removed.
fn append_merging_blank_lines(text: &mut String, rest: &str, is_cut: bool) {
    let code = rest.trim_start_matches('\n');
    if !is_cut || code.is_empty() {
        return text.push_str(rest);
    }
    let above = text.trim_end_matches('\n').len();
    let had_blank_line = text.len() > above + 1 || rest.len() > code.len();
    text.truncate(above);
    if !text.is_empty() {
        let is_block_edge = text.ends_with('{') || code.trim_start().starts_with('}');
        text.push_str(if had_blank_line && !is_block_edge { "\n\n" } else { "\n" });
    }
    text.push_str(code);
}
