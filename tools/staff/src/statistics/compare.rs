//! Finds figures that differ from the course's by more than half, and checks that each is
//! explained.

use std::collections::BTreeMap;

use run_protocol::RunRecord;
use serde::Deserialize;

/// The metrics of one section of a test, in the order in which the official testers print them.
pub(super) const METRICS: [Metric; 4] =
    [Metric::Seconds, Metric::Rpcs, Metric::Bytes, Metric::Operations];

/// One of the numbers that a test prints after `... Passed --`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Metric {
    Seconds,
    Rpcs,
    /// The number of bytes sent in RPCs. Printed in Lab 2 only.
    Bytes,
    /// Committed commands in Lab 2, or client calls in Lab 3.
    Operations,
}

/// The contents of `course.toml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PublishedCourseStatistics {
    /// The explanations of our differences, by short name.
    pub(super) reason: BTreeMap<String, ReasonForDifference>,
    section: Vec<PublishedSection>,
    /// The total duration of each part's tests, in seconds.
    pub(super) part: BTreeMap<String, f64>,
}

/// An explanation of why one figure differs, which applies to every section that refers to it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ReasonForDifference {
    figure: Metric,
    pub(super) text: String,
}

/// One section of the published output.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct PublishedSection {
    title: String,
    seconds: f64,
    rpcs: f64,
    bytes: Option<f64>,
    operations: f64,
    #[serde(default)]
    why: Vec<String>,
}

/// Our figures from all runs, grouped by section in the course's order.
#[derive(Debug, Default)]
pub(super) struct MeasuredStatistics {
    sections: Vec<(String, Vec<[f64; 4]>)>,
    /// The total seconds of each part, summed over all sections and runs.
    parts: BTreeMap<String, f64>,
    runs: BTreeMap<String, u64>,
}

/// One section of a test, with the course's figures and ours.
#[derive(Debug)]
pub(super) struct SectionComparison {
    pub(super) title: String,
    /// For each published figure, the course's value and our median.
    pub(super) pairs: BTreeMap<Metric, (f64, f64)>,
    /// The names of the explanations that `course.toml` gives for this section, each with the
    /// figure that it explains.
    pub(super) why: Vec<(String, Metric)>,
}

impl PublishedCourseStatistics {
    /// Parses the statistics in `course.toml`, which is embedded in this program.
    pub(super) fn load_embedded() -> Self {
        toml::from_str(include_str!("course.toml")).expect("the embedded course.toml is valid")
    }

    /// Pairs each published section with our measurements for the same title.
    pub(super) fn compared_with(&self, measured: &MeasuredStatistics) -> Vec<SectionComparison> {
        self.section.iter().map(|section| self.compare_section(section, measured)).collect()
    }

    fn compare_section(
        &self,
        section: &PublishedSection,
        measured: &MeasuredStatistics,
    ) -> SectionComparison {
        let theirs =
            [Some(section.seconds), Some(section.rpcs), section.bytes, Some(section.operations)];
        let pairs = METRICS.into_iter().zip(theirs).filter_map(|(figure, theirs)| {
            Some((figure, (theirs?, measured.median(&section.title, figure)?)))
        });
        let why = section.why.iter().map(|name| (name.clone(), self.reason[name].figure));
        SectionComparison {
            title: section.title.clone(),
            pairs: pairs.collect(),
            why: why.collect(),
        }
    }
}

impl MeasuredStatistics {
    /// Records the figures of one run.
    pub(super) fn add(&mut self, record: &RunRecord) {
        for section in &record.sections {
            let figures = [
                section.seconds,
                section.rpcs as f64,
                section.bytes as f64,
                section.operations as f64,
            ];
            match self.sections.iter_mut().find(|(title, _)| *title == section.title) {
                Some((_, all)) => all.push(figures),
                None => self.sections.push((section.title.clone(), vec![figures])),
            }
            *self.parts.entry(record.part.clone()).or_default() += section.seconds;
        }
        let runs = self.runs.entry(format!("{}/{}", record.part, record.test)).or_default();
        *runs += 1;
    }

    /// Returns the median of a figure. For an even count, it is the lower of the two middle values.
    fn median(&self, title: &str, figure: Metric) -> Option<f64> {
        let (_, all) = self.sections.iter().find(|(name, _)| name == title)?;
        let mut values: Vec<f64> = all.iter().map(|figures| figures[figure as usize]).collect();
        values.sort_by(f64::total_cmp);
        values.get((values.len() - 1) / 2).copied()
    }

    /// Returns the average time, in seconds, that one run of all of a part's tests takes.
    pub(super) fn average_seconds_of_part(&self, part: &str) -> f64 {
        let runs = self.runs.values().max().copied().unwrap_or(1);
        self.parts.get(part).copied().unwrap_or_default() / runs as f64
    }
}

/// Returns whether our value differs from the course's by more than half.
pub(super) fn differs_by_more_than_half((theirs, ours): (f64, f64)) -> bool {
    (ours - theirs).abs() > theirs / 2.0
}

/// Returns whether our value differs from the course's by less than 25 %. Between 25 % and 50 %, a
/// reason is optional, because other seeds give other medians.
fn differs_by_less_than_25_percent((theirs, ours): (f64, f64)) -> bool {
    (ours - theirs).abs() < theirs / 4.0
}

impl SectionComparison {
    /// Returns a message for each difference that has no reason, and for each reason that explains
    /// no difference.
    pub(super) fn missing_or_unneeded_reasons(&self) -> Vec<String> {
        let title = &self.title;
        if self.pairs.is_empty() {
            return vec![format!(
                "{title}: course.toml lists this title, but none of the tests \
                that ran printed it; check that the title in course.toml matches the title in the \
                test"
            )];
        }
        let unexplained = self.pairs.iter().filter(|(figure, pair)| {
            differs_by_more_than_half(**pair)
                && !self.why.iter().any(|(_, explained)| explained == *figure)
        });
        let unnecessary = self.why.iter().filter(|(_, figure)| {
            self.pairs.get(figure).copied().is_none_or(differs_by_less_than_25_percent)
        });
        let unexplained = unexplained.map(|(figure, (theirs, ours))| {
            format!(
                "{title}: our {figure:?} differ from the course's by more than half ({ours} here, {theirs} in the course); \
                 add a reason to course.toml"
            )
        });
        let unnecessary = unnecessary.map(|(name, figure)| {
            format!(
                "{title}: remove the reason `{name}` from course.toml, because our {figure:?} \
                 and the course's do not differ enough to need a reason"
            )
        });
        unexplained.chain(unnecessary).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn example_comparison(ours: f64, why: &[Metric]) -> SectionComparison {
        SectionComparison {
            title: "Test (2A): initial election".into(),
            pairs: BTreeMap::from([(Metric::Rpcs, (100.0, ours))]),
            why: why.iter().map(|figure| ("batches".to_owned(), *figure)).collect(),
        }
    }

    /// A figure needs an explanation exactly if it differs by more than half. The test tries a row
    /// on each side of the threshold, with and without a reason.
    #[test]
    fn a_difference_of_more_than_half_needs_a_reason() {
        assert!(
            example_comparison(150.0, &[]).missing_or_unneeded_reasons().is_empty()
                && example_comparison(50.0, &[]).missing_or_unneeded_reasons().is_empty()
        );
        assert!(
            example_comparison(151.0, &[Metric::Rpcs]).missing_or_unneeded_reasons().is_empty()
        );
        assert!(
            example_comparison(151.0, &[]).missing_or_unneeded_reasons()[0]
                .contains("add a reason")
        );
        assert!(
            example_comparison(49.0, &[Metric::Bytes]).missing_or_unneeded_reasons().len() == 2,
            "expected two problems: a missing reason and an unnecessary one"
        );
        assert!(
            example_comparison(140.0, &[Metric::Rpcs]).missing_or_unneeded_reasons().is_empty(),
            "a reason must be allowed here, because with other seeds the difference may exceed half"
        );
        assert!(
            example_comparison(120.0, &[Metric::Rpcs]).missing_or_unneeded_reasons()[0]
                .contains("do not differ")
        );
    }

    /// The stored figures belong to tests that exist. The test checks that every test with an
    /// official title is listed, and that every reason is defined.
    #[test]
    fn published_statistics_cover_the_official_tests() {
        let course = PublishedCourseStatistics::load_embedded();
        let cited: Vec<&String> = course.section.iter().flat_map(|section| &section.why).collect();
        assert!(cited.iter().all(|name| course.reason.contains_key(*name)), "{cited:?}");
        assert!(
            course.reason.keys().all(|name| cited.contains(&name)),
            "a reason is defined but never used"
        );
        let official = |case: &&run_protocol::TestCase| {
            case.kind == run_protocol::TestKind::Official && case.part.starts_with(['2', '3'])
        };
        for case in test_support::all_test_cases().iter().filter(official) {
            let is_listed = course.section.iter().any(|section| section.title == case.title);
            assert!(is_listed, "{}: {} is missing from course.toml", case.name, case.title);
        }
    }
}
