//! The list of tests that a suite prints.

use std::{error::Error, fmt};

use serde::{Deserialize, Serialize};

use crate::{TestCase, TestKind};

/// The protocol version. A suite with a different version is rejected instead of being misread.
const PROTOCOL_VERSION: u32 = 1;

/// The list of a suite's tests, which the suite prints when it is started with `LIST_ARGUMENT`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct TestListing {
    protocol: u32,
    /// Whether the seed determines all randomness that the code under test gets from the system,
    /// such as hash map order and `rand::rng()`.
    pub seedable: bool,
    /// The suite's tests, in the course's order.
    pub tests: Vec<TestCase>,
}

/// Why a suite's output is not a usable [`TestListing`].
#[derive(Debug)]
pub enum ListingError {
    /// The output is not a listing.
    Malformed(serde_json::Error),
    /// The suite uses this other version of the protocol.
    Version(u32),
}

impl fmt::Display for ListingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Malformed(error) => {
                write!(f, "the suite printed no valid list of tests: {error}")
            }
            Self::Version(other) => {
                write!(
                    f,
                    "the suite uses version {other} of the protocol, but this program requires version {PROTOCOL_VERSION}"
                )
            }
        }
    }
}

impl Error for ListingError {}

/// A `TestListing` with owned strings, for deserialization.
#[derive(Deserialize)]
struct OwnedListing {
    protocol: u32,
    seedable: bool,
    tests: Vec<OwnedTestCase>,
}

#[derive(Deserialize)]
struct OwnedTestCase {
    part: String,
    name: String,
    function: String,
    title: String,
    kind: TestKind,
    real_clock: bool,
    early: bool,
    white_box: bool,
    seed: Option<u64>,
}

impl TestListing {
    /// Creates the listing of a suite with these tests.
    pub fn new(seedable: bool, tests: Vec<TestCase>) -> TestListing {
        TestListing { protocol: PROTOCOL_VERSION, seedable, tests }
    }

    /// Serializes the listing.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("plain strings always encode")
    }

    /// Parses a listing. The tests' strings are leaked, because a catalogue is read once and kept
    /// until the process exits.
    ///
    /// # Errors
    /// Fails if the text is not a listing or has a different protocol version.
    pub fn from_json(text: &str) -> Result<TestListing, ListingError> {
        let listing: OwnedListing = serde_json::from_str(text).map_err(ListingError::Malformed)?;
        if listing.protocol != PROTOCOL_VERSION {
            return Err(ListingError::Version(listing.protocol));
        }
        Ok(TestListing::new(
            listing.seedable,
            listing.tests.into_iter().map(OwnedTestCase::leak).collect(),
        ))
    }
}

impl OwnedTestCase {
    /// Converts this test to a [`TestCase`], whose strings are `'static`, by leaking them.
    fn leak(self) -> TestCase {
        let OwnedTestCase { part, name, function, title, kind, real_clock, early, white_box, seed } =
            self;
        TestCase {
            part: part.leak(),
            name: name.leak(),
            function: function.leak(),
            title: title.leak(),
            kind,
            real_clock,
            early,
            white_box,
            seed,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Clock;

    #[test]
    fn a_listing_round_trips() {
        let case = TestCase {
            part: "2A",
            name: "TestX",
            function: "part_2a::x",
            title: "Test (2A): \"x\"",
            kind: TestKind::Extra,
            real_clock: true,
            early: false,
            white_box: true,
            seed: Some(u64::MAX),
        };
        let listing = TestListing::new(true, vec![case]);
        assert_eq!(TestListing::from_json(&listing.to_json()).ok(), Some(listing));
        assert_eq!(case.function_name(), "x");
        let virtual_case = TestCase { real_clock: false, ..case };
        assert_eq!(
            [case, virtual_case].map(|case| case.effective_clock(Clock::Virtual)),
            [Clock::Real, Clock::Virtual]
        );
    }

    #[test]
    fn malformed_listings_and_other_versions_are_rejected() {
        assert!(matches!(TestListing::from_json("PASS"), Err(ListingError::Malformed(_))));
        let other = TestListing::new(true, Vec::new()).to_json().replace(":1,", ":2,");
        assert!(matches!(TestListing::from_json(&other), Err(ListingError::Version(2))));
    }
}
