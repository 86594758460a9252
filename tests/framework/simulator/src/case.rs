//! A test and its body, as listed in a suite's tables.

use std::{future::Future, pin::Pin};

use run_protocol::{TestCase, TestKind};

use crate::context::Sim;

/// The future that runs the body of a test.
pub type TestBodyFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

/// One test of a suite.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// The test's name, title and other metadata, which the suite lists for other programs.
    pub about: TestCase,
    /// Starts the body.
    pub start: fn(Sim) -> TestBodyFuture,
    /// The text of a schedule that replaces random faults, unless the run requests another schedule
    /// or a search.
    pub schedule: Option<&'static str>,
    /// The name of the test whose run this one repeats. Random streams depend on a test's name, so
    /// they use this one.
    pub played_test: Option<&'static str>,
}

impl Case {
    /// Makes the test always run on the real clock.
    pub const fn on_real_clock(self) -> Self {
        Self { about: TestCase { real_clock: true, early: false, ..self.about }, ..self }
    }

    /// Returns the test under another name, with a fixed schedule. With the same seed, it repeats
    /// the run that `lab play` shows for that schedule. Tests that `lab play` saves use this.
    #[must_use]
    pub fn played(self, name: &'static str, schedule: &'static str) -> Self {
        // A copy of an official test is not official. Like a played run, it fails on a warning.
        let kind = if self.about.kind.is_strict() { self.about.kind } else { TestKind::Extra };
        Self {
            about: TestCase { name, kind, early: false, ..self.about },
            schedule: Some(schedule),
            played_test: self.played_test.or(Some(self.about.name)),
            ..self
        }
    }

    /// Makes `lab test` and `lab play` run the test with this seed, whichever seed is requested.
    #[must_use]
    pub const fn with_seed(self, seed: u64) -> Self {
        Self { about: TestCase { seed: Some(seed), ..self.about }, ..self }
    }

    /// Marks the test as taking more than a tenth of a second. It then runs only on request, and
    /// not automatically after its part has passed.
    pub const fn slow(self) -> Self {
        Self { about: TestCase { early: false, ..self.about }, ..self }
    }

    /// Marks the test as needing the internals of a reference solution. A grading policy then
    /// includes it only by name.
    pub const fn white_box(self) -> Self {
        Self { about: TestCase { white_box: true, ..self.about }, ..self }
    }
}

/// Builds a [`Case`] from an async function, so that the function's name is written only once. The
/// arguments are the part, the kind, the official name, the function and the title.
#[macro_export]
macro_rules! case {
    ($part:literal, $kind:ident, $name:literal, $function:ident, $title:literal) => {
        $crate::Case {
            about: $crate::TestCase {
                part: $part,
                name: $name,
                function: stringify!($function),
                title: $title,
                kind: $crate::TestKind::$kind,
                real_clock: false,
                early: matches!($crate::TestKind::$kind, $crate::TestKind::Extra),
                white_box: false,
                seed: None,
            },
            start: |sim| Box::pin($function(sim)),
            schedule: None,
            played_test: None,
        }
    };
}

/// Lists the tests of a file, one per line: part, kind, official name, function and title, as for
/// [`case!`]. Modifiers such as [`Case::slow`] follow the kind.
#[macro_export]
macro_rules! cases {
    ($($part:literal $kind:ident $($more:ident)* $name:literal $function:ident $title:literal;)*) => {
        &[$($crate::case!($part, $kind, $name, $function, $title)$(.$more())*),*]
    };
}

/// Joins what a check has found with its remedy, which says what a solution must do. A workspace
/// without guidance has no `remedy` fields, so a finding must not give the design away.
#[macro_export]
macro_rules! finding {
    ($finding:literal $(, remedy: $remedy:literal)? $(,)?) => {
        concat!($finding $(, " ", $remedy)?)
    };
}
