//! The rules that convert the results of a test's runs into points.

use anyhow::{Result, anyhow, bail};

/// How the results of a test's runs are converted into points.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ScoringRule {
    /// Every run must pass.
    All,
    /// At least this many runs must pass.
    AtLeast(u64),
    /// Points are proportional to the share of runs that pass.
    Fraction,
}

impl ScoringRule {
    /// Parses `all`, `fraction` or `4 of 5` for a test with `runs` runs.
    pub(super) fn parse(text: &str, runs: u64) -> Result<Self> {
        match text.trim() {
            "all" => return Ok(Self::All),
            "fraction" => return Ok(Self::Fraction),
            _ => {}
        }
        let (needed, of) = text.split_once(" of ").ok_or_else(|| unknown_rule_error(text))?;
        let number = |word: &str| word.trim().parse::<u64>().map_err(|_| unknown_rule_error(text));
        let (needed, of) = (number(needed)?, number(of)?);
        if of != runs {
            bail!(
                "rule `{text}` assumes {of} runs, but the test has {runs} runs, including those with hidden seeds"
            );
        }
        if needed == 0 || needed > of {
            bail!("rule `{text}` must require at least 1 run and at most {of}");
        }
        Ok(Self::AtLeast(needed))
    }

    /// Returns the share of a test's points, from 0 to 1, if `passed` of its `planned` runs passed
    /// and `failed` failed. Other runs, such as skipped ones, count for neither side, so a rule such
    /// as `4 of 5` requires that proportion of passes. At least one run must have passed or failed.
    pub(crate) fn share_of_points(self, passed: u64, failed: u64, planned: u64) -> f64 {
        let holds = |holds: bool| if holds { 1.0 } else { 0.0 };
        match self {
            Self::All => holds(failed == 0),
            Self::AtLeast(needed) => holds(passed * planned >= needed * (passed + failed)),
            // The conversion is exact, because counts of runs are far below 2^52.
            Self::Fraction => passed as f64 / (passed + failed) as f64,
        }
    }

    /// Like [`Self::share_of_points`], if time ran out before the rule was settled. Returns `None`
    /// if the runs so far do not suggest a verdict.
    pub(crate) fn share_after_fewer_runs(
        self,
        passed: u64,
        failed: u64,
        planned: u64,
    ) -> Option<f64> {
        let share = (passed + failed > 0).then(|| self.share_of_points(passed, failed, planned));
        share.filter(|&share| share > 0.0 || !matches!(self, Self::AtLeast(_)))
    }

    /// Returns whether the points are already certain, whatever the results of the remaining runs.
    pub(crate) fn is_settled(self, passed: u64, failed: u64, planned: u64) -> bool {
        match self {
            Self::All => failed > 0,
            Self::AtLeast(needed) => passed >= needed || failed > planned - needed,
            Self::Fraction => false,
        }
    }

    /// Formats the rule for a test with `planned` runs.
    pub(crate) fn to_policy_text(self, planned: u64) -> String {
        match self {
            Self::All => "all".to_owned(),
            Self::AtLeast(needed) => format!("{needed} of {planned}"),
            Self::Fraction => "fraction".to_owned(),
        }
    }
}

/// Returns the error for a text that is not a valid rule.
fn unknown_rule_error(text: &str) -> anyhow::Error {
    anyhow!("rule `{text}` is unknown; use `all`, `fraction`, or a rule like `4 of 5`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_parsed_and_checked_against_the_number_of_runs() {
        assert_eq!(ScoringRule::parse("all", 3).ok(), Some(ScoringRule::All));
        assert_eq!(ScoringRule::parse("fraction", 3).ok(), Some(ScoringRule::Fraction));
        assert_eq!(ScoringRule::parse("2 of 3", 3).ok(), Some(ScoringRule::AtLeast(2)));
        for (bad, part) in [
            ("2 of 4", "the test has 3"),
            ("0 of 3", "at least 1"),
            ("4 of 3", "at most 3"),
            ("x of 3", "is unknown"),
            ("some", "is unknown"),
        ] {
            let error = ScoringRule::parse(bad, 3).expect_err(bad).to_string();
            assert!(error.contains(part), "{bad}: {error}");
        }
    }

    #[test]
    fn the_share_of_points_depends_on_the_rule() {
        assert_eq!(
            [0, 2, 3].map(|passed| ScoringRule::All.share_of_points(passed, 3 - passed, 3)),
            [0.0, 0.0, 1.0]
        );
        assert_eq!(
            [1, 2, 3].map(|passed| ScoringRule::AtLeast(2).share_of_points(passed, 3 - passed, 3)),
            [0.0, 1.0, 1.0]
        );
        assert_eq!(
            [0, 1, 4].map(|passed| ScoringRule::Fraction.share_of_points(passed, 4 - passed, 4)),
            [0.0, 0.25, 1.0]
        );
    }

    #[test]
    fn runs_stop_once_the_points_are_certain() {
        assert!(ScoringRule::All.is_settled(5, 1, 20) && !ScoringRule::All.is_settled(5, 0, 20));
        assert!(
            ScoringRule::AtLeast(2).is_settled(2, 0, 3)
                && ScoringRule::AtLeast(2).is_settled(0, 2, 3)
        );
        assert!(!ScoringRule::AtLeast(2).is_settled(1, 1, 3));
        assert!(!ScoringRule::Fraction.is_settled(0, 19, 20));
    }
}
