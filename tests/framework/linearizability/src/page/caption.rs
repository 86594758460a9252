//! The page's description of the run that produced the history. The checker does not use it.

/// The text for the page's header, and the time of each stamp. Everything except the title is
/// optional.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caption {
    /// The heading, which describes what was tested.
    pub title: String,
    /// Which run it was, in one line, such as `TestBasic3A (3A) · seed 4711 · virtual clock`.
    pub run: String,
    /// The command that replays the run. The page offers it for copying.
    pub replay: String,
    /// The time of each stamp in microseconds since the start of the run, beginning with stamp 1.
    /// With these times the page shows seconds; without them it shows the stamps themselves.
    pub micros: Vec<u64>,
    /// The relative path of another page that shows the same run and jumps to a time given as
    /// `#t=SECONDS`.
    pub view: Option<String>,
}

impl Caption {
    /// Creates a caption with only a title.
    pub fn titled(title: &str) -> Self {
        Self { title: title.to_owned(), ..Self::default() }
    }

    /// Returns the time of a stamp in microseconds, if it is known. Stamps start at 1.
    pub(super) fn micros_of_stamp(&self, stamp: u64) -> Option<u64> {
        let place = usize::try_from(stamp.checked_sub(1)?).ok()?;
        self.micros.get(place).copied()
    }
}
