//! A test with its body, as a suite's tables have it.

use std::{future::Future, pin::Pin};

use protocol::TestCase;

use crate::context::Sim;

/// A running test body.
pub type Body = Pin<Box<dyn Future<Output = ()> + Send>>;

/// One test of a suite.
#[derive(Clone, Copy, Debug)]
pub struct Case {
    /// What everybody may know of it.
    pub about: TestCase,
    /// Starts the body.
    pub start: fn(Sim) -> Body,
    /// What happens in the place of chance, as a file of a schedule has it, unless a run says otherwise.
    pub schedule: Option<&'static str>,
}

impl Case {
    /// The same test, always on the real clock.
    pub const fn on_real_clock(self) -> Self {
        Self { about: TestCase { real_clock: true, early: false, ..self.about }, ..self }
    }

    /// The same test under another name, played by a schedule: what `lab play` saves as a test.
    #[must_use]
    pub fn played(self, name: &'static str, schedule: &'static str) -> Self {
        let about = TestCase { name, early: false, ..self.about };
        Self { about, schedule: Some(schedule), ..self }
    }

    /// The same test, which takes more than a tenth of a second: it is run when it is asked for, and not after each green part.
    pub const fn slow(self) -> Self {
        Self { about: TestCase { early: false, ..self.about }, ..self }
    }
}

/// Builds a [`Case`] from an async function, so that its Rust name is written once: part, kind, official name, function, title.
#[macro_export]
macro_rules! case {
    ($part:literal, $kind:ident, $name:literal, $function:ident, $title:literal) => {
        $crate::Case {
            about: $crate::TestCase {
                part: $part,
                name: $name,
                function: stringify!($function),
                title: $title,
                kind: $crate::Kind::$kind,
                real_clock: false,
                early: matches!($crate::Kind::$kind, $crate::Kind::Extra),
            },
            start: |sim| Box::pin($function(sim)),
            schedule: None,
        }
    };
}

/// The tests of a file, one a line: part, kind, official name, function and title, as for [`case!`]. What else is to be said of a test, as in
/// [`Case::slow`], follows its kind.
#[macro_export]
macro_rules! cases {
    ($($part:literal $kind:ident $($more:ident)* $name:literal $function:ident $title:literal;)*) => {
        &[$($crate::case!($part, $kind, $name, $function, $title)$(.$more())*),*]
    };
}
