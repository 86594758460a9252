//! Text for reports. All untrusted text is sanitized and truncated here.

use std::ops::RangeInclusive;

use console::strip_ansi_codes;
use itertools::Itertools;

/// The size limit of one text in a report. A student's panic message can be megabytes long.
const BYTES_MAX: usize = 64 << 10;

/// Characters that change the direction of text, and could make a verdict read backwards.
const TEXT_DIRECTION_CHARACTERS: [RangeInclusive<char>; 4] = [
    '\u{61c}'..='\u{61c}',
    '\u{200e}'..='\u{200f}',
    '\u{2028}'..='\u{202e}',
    '\u{2066}'..='\u{2069}',
];

/// XML forbids these characters although they are not control characters.
const FORBIDDEN_IN_XML: [char; 2] = ['\u{FFFE}', '\u{FFFF}'];

/// Removes escape sequences and control characters other than line breaks and tabs, which makes the
/// text safe for a terminal and for every report.
pub(crate) fn strip_control_characters(raw: &str) -> String {
    let lines = strip_ansi_codes(raw).replace("\r\n", "\n").replace(FORBIDDEN_IN_XML, "\u{FFFD}");
    let turns =
        |letter: &char| TEXT_DIRECTION_CHARACTERS.iter().any(|range| range.contains(letter));
    let kept =
        |letter: &char| !letter.is_control() && !turns(letter) || matches!(letter, '\n' | '\t');
    shorten(&lines.chars().filter(kept).collect::<String>(), PartToKeep::Page(BYTES_MAX))
}

/// Which part of a long text [`shorten`] keeps.
#[derive(Clone, Copy)]
pub(crate) enum PartToKeep {
    /// This many bytes from the start, with the truncation marker on the same line.
    Start(usize),
    /// This many bytes from the start, with the truncation marker on its own line.
    Page(usize),
    /// This many bytes from the end.
    End(usize),
    /// This many lines from the start.
    Lines(usize),
}

/// Truncates `text` as `keep` specifies, and adds a marker if anything was removed.
pub(crate) fn shorten(text: &str, keep: PartToKeep) -> String {
    let start = |bytes| text.split_at(text.floor_char_boundary(bytes));
    match keep {
        PartToKeep::Start(most) if text.len() > most => {
            let (kept, rest) = start(most);
            format!("{kept}… [{} more bytes]", rest.len())
        }
        PartToKeep::Page(most) if text.len() > most => {
            format!("{}\n[the rest is not shown]", start(most).0)
        }
        PartToKeep::End(most) if text.len() > most => {
            let dropped = text.ceil_char_boundary(text.len() - most);
            format!("[{dropped} earlier bytes dropped]…{}", &text[dropped..])
        }
        PartToKeep::Lines(most) if text.lines().count() > most => {
            let (kept, more) = (text.lines().take(most).join("\n"), text.lines().count() - most);
            format!("{kept}\n[{more} further lines not shown]\n")
        }
        _ => text.to_owned(),
    }
}

/// The first line of `text`.
pub(crate) fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

/// Formats a number of points with at most two decimals.
pub(crate) fn format_points(points: f64) -> String {
    format!("{points:.2}").trim_end_matches('0').trim_end_matches('.').to_owned()
}

/// Formats a number of points with its noun, such as `1 point` or `2.5 points`.
pub(crate) fn format_points_with_noun(points: f64) -> String {
    let number = format_points(points);
    format!("{number} point{}", if number == "1" { "" } else { "s" })
}

/// Formats a number of days, such as `1 day` or `2 days`.
pub(crate) fn format_days(days: u32) -> String {
    format!("{days} day{}", if days == 1 { "" } else { "s" })
}

/// Escapes a cell so that no spreadsheet treats it as a formula. This matters because students
/// choose the names of their submissions.
pub(crate) fn escape_formula(cell: &str) -> String {
    if cell.starts_with(['=', '+', '-', '@']) { format!("'{cell}") } else { cell.to_owned() }
}

/// Returns whether `text` consists of one or more ASCII digits.
pub(crate) fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_and_control_characters_are_removed() {
        assert_eq!(
            strip_control_characters("\u{1b}[31mred\u{1b}[0m\u{7}\u{0}\tand\r\nnext\u{9b}"),
            "red\tand\nnext"
        );
        assert_eq!(
            strip_control_characters("\u{1b}]8;;http://x\u{7}link\u{1b}]8;;\u{7} ü"),
            "link ü"
        );
        assert_eq!(strip_control_characters("a\u{fffe}b\u{ffff}"), "a\u{fffd}b\u{fffd}");
        assert_eq!(strip_control_characters("\u{202e}dessap\u{202c} \u{2067}x"), "dessap x");
    }

    #[test]
    fn only_one_point_is_singular() {
        let texts = [0.0, 1.0, 1.001, 1.5, 10.0].map(format_points_with_noun);
        assert_eq!(texts, ["0 points", "1 point", "1 point", "1.5 points", "10 points"]);
    }

    #[test]
    fn long_text_is_truncated_at_a_character_boundary() {
        for (keep, expected) in [
            (PartToKeep::Start(1), "… [7 more bytes]"),
            (PartToKeep::Page(4), "ü\nb\n[the rest is not shown]"),
            (PartToKeep::End(1), "[7 earlier bytes dropped]…"),
            (PartToKeep::Lines(2), "ü\nb\n[1 further lines not shown]\n"),
            (PartToKeep::Start(7), "ü\nb\nü"),
            (PartToKeep::Lines(3), "ü\nb\nü"),
        ] {
            assert_eq!(shorten("ü\nb\nü", keep), expected);
        }
    }
}
