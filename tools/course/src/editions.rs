//! The editions of the course, and every way in which they differ apart from their labs.

use crate::{LABS, Lab};

/// One year's version of the course.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Edition {
    /// 6.824, Spring 2022. If both editions have a test of the same name, the name selects the test
    /// of this edition.
    #[default]
    Spring2022,
    /// 6.5840, Spring 2026.
    Spring2026,
}

/// What the tools need to know about an edition. There are no defaults, so a new edition does not
/// compile until it has answered each question.
#[derive(Debug)]
pub struct EditionProperties {
    /// The year, which is also the pattern for all tests of the edition: `lab test 2026`.
    pub year: &'static str,
    /// The edition's name in a sentence, such as `Spring 2026`.
    pub name: &'static str,
    /// Whether each part is one step with a name such as `2A`. Otherwise the parts are the course's
    /// Go packages, and the end of a test's name tells its step.
    pub has_numbered_parts: bool,
    /// Whether the labs have guided handouts as well as blank ones.
    pub has_guided_handouts: bool,
    /// Whether the course runs its tests with a Makefile, whose targets work here too.
    pub has_course_makefile: bool,
    /// Whether the course's commands pass `-v` to `go test`.
    pub is_verbose_by_default: bool,
    /// Whether the course's tester draws a time line of a failed run.
    pub draws_failed_runs: bool,
    /// Whether the services offer a Put with a version, rather than Put and Append.
    pub has_versioned_puts: bool,
}

impl Edition {
    /// All editions, the default first.
    pub const ALL: [Edition; 2] = [Edition::Spring2022, Edition::Spring2026];

    /// Returns the edition's row of the table.
    pub const fn properties(self) -> &'static EditionProperties {
        match self {
            Edition::Spring2022 => &EditionProperties {
                year: "2022",
                name: "Spring 2022",
                has_numbered_parts: true,
                has_guided_handouts: true,
                has_course_makefile: false,
                is_verbose_by_default: false,
                draws_failed_runs: false,
                has_versioned_puts: false,
            },
            Edition::Spring2026 => &EditionProperties {
                year: "2026",
                name: "Spring 2026",
                has_numbered_parts: false,
                has_guided_handouts: false,
                has_course_makefile: true,
                is_verbose_by_default: true,
                draws_failed_runs: true,
                has_versioned_puts: true,
            },
        }
    }

    /// Returns the year, which is also the pattern for all tests of the edition: `lab test 2026`.
    pub fn year(self) -> &'static str {
        self.properties().year
    }

    /// Returns the edition of this year.
    pub fn of_year(year: &str) -> Option<Edition> {
        Edition::ALL.into_iter().find(|edition| edition.year() == year)
    }

    /// Returns the edition's labs, in the course's order.
    pub fn labs(self) -> impl Iterator<Item = &'static Lab> {
        LABS.iter().filter(move |lab| lab.edition == self)
    }

    /// Returns the edition's lab whose solution is the crate `solution`, such as `raft`.
    pub fn lab_with_solution(self, solution: &str) -> Option<&'static Lab> {
        self.labs().find(|lab| lab.solution == solution)
    }
}
