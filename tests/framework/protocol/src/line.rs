//! What goes from one program to another as one line of JSON. The code for that is generic: here it is compiled once for all of them.

use crate::{Message, RunSpec, Searched};

/// Anything that is written as one line.
pub trait Line: Sized {
    /// The line, with its end.
    fn to_line(&self) -> Vec<u8>;

    /// Reads it back.
    ///
    /// # Errors
    /// If that is no such line.
    fn from_line(line: &[u8]) -> serde_json::Result<Self>;
}

macro_rules! lines {
    ($($what:ty),*) => {$(
        impl Line for $what {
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

lines!(RunSpec, Message, Searched);
