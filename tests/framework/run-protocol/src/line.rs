//! Messages that programs exchange as single lines of JSON. The serialization code is generic, so
//! it is instantiated here once for all programs.

use crate::{RunMessage, RunSpec, SearchReport};

/// A value that is serialized as one line of JSON.
pub trait JsonLine: Sized {
    /// Returns the line, including its newline.
    fn to_line(&self) -> Vec<u8>;

    /// Parses a line.
    ///
    /// # Errors
    /// Fails if the line does not encode a value of this type.
    fn from_line(line: &[u8]) -> serde_json::Result<Self>;
}

macro_rules! lines {
    ($($what:ty),*) => {$(
        impl JsonLine for $what {
            fn to_line(&self) -> Vec<u8> {
                let mut line = serde_json::to_vec(self).expect("plain data always encodes");
                line.push(b'\n');
                line
            }

            fn from_line(line: &[u8]) -> serde_json::Result<Self> {
                serde_json::from_slice(line)
            }
        }
    )*};
}

lines!(RunSpec, RunMessage, SearchReport);
