//! Computes a statistical upper bound on a test's failure rate, from how many of its runs failed.

use indicatif::HumanCount;

/// The confidence level. There is at most a 5 % chance that the true failure rate is above the
/// computed bound.
const CONFIDENCE: f64 = 0.95;
/// The number of bisection steps. More steps would not help, because an `f64` is not more precise.
const BISECTION_STEPS: usize = 60;

/// Returns the highest failure rate (0 to 1) that is consistent with `failed` failures in `runs`
/// runs, at 95 % confidence. This is the exact one-sided Clopper-Pearson bound. Returns 1 if there
/// were no runs.
pub(crate) fn failure_rate_upper_bound(failed: u64, runs: u64) -> f64 {
    if failed >= runs {
        return 1.0;
    }
    let (mut low, mut high) = (0.0_f64, 1.0_f64);
    for _ in 0..BISECTION_STEPS {
        let middle = low.midpoint(high);
        // The higher the rate, the less likely it is to see so few failures.
        if probability_of_at_most(failed, runs, middle) > 1.0 - CONFIDENCE {
            low = middle;
        } else {
            high = middle;
        }
    }
    high
}

/// Returns the probability of at most `failed` failures in `runs`, if each fails with probability
/// `rate`.
fn probability_of_at_most(failed: u64, runs: u64, rate: f64) -> f64 {
    // Add up the binomial terms as logarithms, because an early term may be too small for an `f64`
    // although later terms are not.
    let odds = rate.ln() - (-rate).ln_1p();
    let mut term = runs as f64 * (-rate).ln_1p();
    let (mut largest, mut sum) = (term, 1.0);
    for failures in 1..=failed {
        term += ((runs - failures + 1) as f64 / failures as f64).ln() + odds;
        if term > largest {
            sum = sum * (largest - term).exp() + 1.0;
            largest = term;
        } else {
            sum += (term - largest).exp();
        }
    }
    largest.exp() * sum
}

/// Returns the sentence that states the number of failed runs and the bound on the failure rate. It
/// is printed after many runs, and has no line break.
pub(crate) fn failure_rate_sentence(failed: u64, runs: u64) -> String {
    let found = format!("{} of {} failed", HumanCount(failed), HumanCount(runs));
    if failed >= runs {
        return format!("{found}: the failure rate may be as high as 100 %");
    }
    format!(
        "{found}: failure rate below {} with 95 % confidence",
        format_percentage(failure_rate_upper_bound(failed, runs))
    )
}

/// Formats a rate as a percentage with two significant digits. It rounds up, so that the statement
/// "failure rate below X" stays true.
pub(crate) fn format_percentage(rate: f64) -> String {
    let percent = 100.0 * rate;
    let exponent = percent.log10().floor();
    let unit = 10_f64.powf(exponent - 1.0);
    // Subtract 1e-9, so that a floating-point error does not round 12.0000000001 up to 13.
    let rounded = (percent / unit - 1e-9).ceil() * unit;
    let places = if exponent >= 1.0 { 0 } else { (1.0 - exponent) as usize };
    let text = format!("{rounded:.places$}");
    let text = if places > 0 { text.trim_end_matches('0').trim_end_matches('.') } else { &text };
    format!("{text} %")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The bound is exact. Without failures it is 1 - 0.05^(1/n). With failures it is compared with
    /// values that were computed to sixty decimal digits.
    #[test]
    fn the_bound_matches_the_exact_clopper_pearson_value() {
        for runs in [1_u64, 2, 10, 59, 1000, 3000, 1_000_000] {
            let exact = -(0.05_f64.ln() / runs as f64).exp_m1();
            assert!(
                (failure_rate_upper_bound(0, runs) - exact).abs() < 1e-12 + 1e-9 * exact,
                "{runs}"
            );
        }
        for (failed, runs, exact) in REFERENCE_BOUNDS {
            let bound = failure_rate_upper_bound(failed, runs);
            assert!((bound - exact).abs() < 1e-9, "{failed} of {runs}: {bound}, not {exact}");
        }
    }

    /// Each row holds the number of failed runs, the number of runs, and the expected bound.
    const REFERENCE_BOUNDS: [(u64, u64, f64); 9] = [
        (1, 2, 0.974_679_434_481),
        (1, 10, 0.394_163_302_437),
        (2, 20, 0.282_618_524_886),
        (1, 100, 0.046_559_811_454),
        (3, 100, 0.075_710_793_750),
        (10, 1000, 0.016_903_175_121),
        (1, 3000, 0.001_580_301_827),
        (50, 100, 0.586_378_285_369),
        (990, 1000, 0.994_564_859_855),
    ];

    #[test]
    fn the_bound_is_one_if_every_run_fails() {
        assert_eq!(failure_rate_upper_bound(0, 0), 1.0);
        assert_eq!(failure_rate_upper_bound(7, 7), 1.0);
        assert_eq!(
            failure_rate_sentence(7, 7),
            "7 of 7 failed: the failure rate may be as high as 100 %"
        );
    }

    #[test]
    fn the_bound_falls_with_more_runs_and_rises_with_more_failures() {
        for runs in [10, 100, 5000] {
            assert!(failure_rate_upper_bound(0, 2 * runs) < failure_rate_upper_bound(0, runs));
            assert!(failure_rate_upper_bound(1, runs) > failure_rate_upper_bound(0, runs));
        }
    }

    #[test]
    fn rates_are_rounded_up() {
        for (rate, text) in [(1.0, "100 %"), (0.5, "50 %"), (0.1234, "13 %"), (0.012_01, "1.3 %")] {
            assert_eq!(format_percentage(rate), text);
        }
        for (rate, text) in [(0.000_998, "0.1 %"), (0.001, "0.1 %"), (0.000_020_1, "0.0021 %")] {
            assert_eq!(format_percentage(rate), text);
        }
    }
}
