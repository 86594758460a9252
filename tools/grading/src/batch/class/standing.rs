//! Computes a student's final points.

use super::Student;
use crate::final_score::{FinalScore, round_to_hundredths};

impl FinalScore {
    /// Computes the final points. A manual correction is final, so no late penalty applies to it.
    pub(super) fn new(student: &Student, tests: Option<f64>, late_percent: f64) -> Self {
        let granted = student.late.min(student.extension);
        let (corrected, reason) = student.corrected.clone().unzip();
        let points =
            corrected.or(tests.map(|tests| Self::after_penalty(student, tests, late_percent)));
        let [tests, points] = [tests, points].map(|exact| exact.map(round_to_hundredths));
        // Subtract the rounded figures, so that the figures on a page add up.
        let deducted = tests.zip(points).filter(|_| corrected.is_none());
        Self {
            name: student.unique_name(),
            tests,
            late: student.late,
            granted,
            late_points: deducted.map_or(0.0, |(tests, left)| round_to_hundredths(tests - left)),
            reason: reason.unwrap_or_default(),
            points,
            ..Self::default()
        }
    }

    /// Returns the rounded points that the late penalty leaves of those from the tests.
    pub(super) fn after_penalty(student: &Student, tests: f64, late_percent: f64) -> f64 {
        let days = f64::from(student.late.saturating_sub(student.extension));
        round_to_hundredths(tests - tests * (days * late_percent / 100.0).min(1.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unexcused_late_day_deducts_a_percentage() {
        for (late, extension, percent, points) in [
            (0, 0, 10.0, 30.0),
            (2, 0, 10.0, 24.0),
            (2, 1, 10.0, 27.0),
            (2, 5, 10.0, 30.0),
            (20, 0, 10.0, 0.0),
            (3, 0, 0.0, 30.0),
        ] {
            let student = Student { late, extension, ..Student::default() };
            let standing = FinalScore::new(&student, Some(30.0), percent);
            assert_eq!(standing.points, Some(points), "{late} days late, {extension} granted");
            assert_eq!(standing.late_points, 30.0 - points);
        }
    }

    #[test]
    fn manually_corrected_points_get_no_late_penalty() {
        let corrected = Some((28.0, "accepted at home".to_owned()));
        let student = Student { late: 3, corrected, ..Student::default() };
        for tests in [None, Some(10.0)] {
            let standing = FinalScore::new(&student, tests, 10.0);
            assert_eq!(
                (standing.points, standing.tests, standing.late_points),
                (Some(28.0), tests, 0.0)
            );
        }
        assert_eq!(
            FinalScore::new(&Student::default(), None, 10.0).points,
            None,
            "nothing was handed in"
        );
    }
}
