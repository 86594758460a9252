//! Parses the names that learning platforms give to downloaded submissions, and the lateness in
//! their exports.
//!
//! | platform | name |
//! | --- | --- |
//! | Canvas | `lastfirst_USER_FILE_original`, with `_LATE` before the user's ID if it was late |
//! | Moodle | `First Last_PARTICIPANT_assignsubmission_file`, and possibly `_original` |
//! | Blackboard | `Assignment_USERNAME_attempt_DATE_original` |
//! | Gradescope | `submission_ID` |
//!
//! Canvas has one such name for each uploaded file, and appends `-1`, `-2` and so on to the
//! original name of a file that is uploaded again. For a link or a text, `link.html` or `text.html`
//! takes the place of `FILE_original`.

use std::ops::RangeInclusive;

use itertools::Itertools;

use crate::text::is_digits;

/// The possible late days of an upload that a platform marks as late without saying how late.
pub(super) const UNKNOWN_LATE_DAYS: RangeInclusive<u32> = 1..=u32::MAX;

/// A platform that names a submission after the user who uploaded it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Platform {
    Canvas,
    Moodle,
}

impl Platform {
    /// Returns the platform's name, for messages.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Canvas => "Canvas",
            Self::Moodle => "Moodle",
        }
    }
}

/// The user who uploaded a file, according to the platform.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Uploader<'a> {
    pub(super) platform: Platform,
    /// The name of the user or the group. Empty if Canvas hides it for anonymous grading.
    pub(super) name: &'a str,
    /// The platform's own ID, which is usually not the student number.
    pub(super) id: &'a str,
}

/// Splits a name from Canvas or Moodle into the uploader and the file name that the student chose.
pub(super) fn parse_upload(name: &str) -> Option<(Uploader<'_>, &str)> {
    // The student's own file name may resemble either layout, so use the prefix that ends first.
    parse_canvas(name).into_iter().chain(parse_moodle(name)).max_by_key(|(_, file)| file.len())
}

/// Returns the uploader in a name from Canvas or Moodle.
pub(super) fn uploader_of(name: &str) -> Option<Uploader<'_>> {
    parse_upload(name).map(|(uploader, _)| uploader)
}

fn parse_canvas(text: &str) -> Option<(Uploader<'_>, &str)> {
    text.match_indices('_').find_map(|(index, _)| {
        let (name, (id, rest)) = (&text[..index], text[index + 1..].split_once('_')?);
        let is_entry = ["link.html", "text.html"].contains(&rest);
        let file = rest.split_once('_').filter(|(file_id, _)| is_digits(file_id));
        let file = file.map(|(_, file)| file).or(is_entry.then_some(rest))?;
        let name = match name {
            "anon" | "LATE_anon" => "",
            _ if is_digits(id) => {
                name.strip_suffix("_LATE").or(name.strip_suffix("_late")).unwrap_or(name)
            }
            _ => return None,
        };
        (!name.contains([' ', '@']) && !file.starts_with("assignsubmission_"))
            .then_some((Uploader { platform: Platform::Canvas, name, id }, file))
    })
}

fn parse_moodle(text: &str) -> Option<(Uploader<'_>, &str)> {
    let (user, file) = text.split_once("_assignsubmission_")?;
    let (name, id) = user.rsplit_once('_').filter(|(_, id)| is_digits(id)).unwrap_or((user, ""));
    Some((Uploader { platform: Platform::Moodle, name, id }, file))
}

/// Returns the submission ID in a name from Gradescope.
pub(super) fn parse_gradescope(name: &str) -> Option<&str> {
    name.strip_prefix("submission_").filter(|id| is_digits(id))
}

/// Returns whether Canvas has marked an upload as late.
pub(super) fn is_marked_late(name: &str) -> bool {
    let is_mark =
        |rest: &str| ["LATE_", "_LATE_", "_late_"].iter().any(|mark| rest.starts_with(mark));
    let user = uploader_of(name).filter(|user| user.platform == Platform::Canvas);
    user.and_then(|user| name.strip_prefix(user.name)).is_some_and(is_mark)
}

/// Returns the numbers of late days that agree with Moodle's `status`, such as `2 days 3 hours
/// late`, or with Gradescope's `lateness`, such as `51:00:00`. A course may count a started day or
/// not.
pub(super) fn parse_late_days(status: &str, lateness: &str) -> Option<RangeInclusive<u32>> {
    let status = status.to_lowercase();
    let words = status.split([' ', '-']).collect_vec();
    let whole_days: Option<u16> = if let Some(end) = words.iter().position(|word| *word == "late") {
        let mut amounts = words[..end].iter().tuple_windows().filter(|(one, _)| is_digits(one));
        amounts
            .next()
            .and_then(|(n, unit)| if unit.starts_with("day") { n.parse().ok() } else { Some(0) })
    } else if lateness.contains(|digit| ('1'..='9').contains(&digit)) {
        lateness.split_once(':').and_then(|(hours, _)| Some(hours.parse::<u16>().ok()? / 24))
    } else {
        let is_on_time = status.starts_with("submitted for grading") || lateness.contains('0');
        return is_on_time.then_some(0..=0);
    };
    Some(whole_days.map(u32::from).map_or(UNKNOWN_LATE_DAYS, |days| days.max(1)..=days + 1))
}

/// Returns the start of a name from Blackboard, which ends with the username.
pub(super) fn parse_blackboard(name: &str) -> Option<&str> {
    const SHAPE: &str = "_attempt_0000-00-00-00-00-00";
    let has_shape =
        |text: &str| text.replace(|one: char| one.is_ascii_digit(), "0").starts_with(SHAPE);
    let mut splits = name.match_indices('_').map(|(index, _)| name.split_at(index));
    splits.find(|(_, rest)| has_shape(rest)).map(|(start, _)| start)
}
