//! Events that affected the servers while the clients were running.

/// An event other than an operation. The page draws annotations in a separate lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Annotation {
    /// When the event began, as a stamp from the same [`Stamps`](super::Stamps) as the operations.
    pub at: u64,
    /// When the event ended, or `None` if it was instantaneous.
    pub until: Option<u64>,
    /// One line for the reader, such as `partition {0, 1} | {2, 3, 4}`.
    pub text: String,
    /// The kind of event, which determines the colour.
    pub kind: AnnotationKind,
}

/// The sorts of event that the page distinguishes by colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnnotationKind {
    /// Servers could not reach each other.
    Partition,
    /// A server died.
    Crash,
    /// A server came back.
    Restart,
    /// A server became leader.
    Leader,
    /// Any other event that is worth showing.
    Note,
}

impl AnnotationKind {
    /// Returns the name that the page's style sheet uses.
    pub(super) fn css_name(self) -> &'static str {
        match self {
            Self::Partition => "partition",
            Self::Crash => "crash",
            Self::Restart => "restart",
            Self::Leader => "leader",
            Self::Note => "note",
        }
    }
}
