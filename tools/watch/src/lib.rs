//! Detecting that a source file was saved: for `lab watch`, and for `lab play`.

mod files;

pub use files::Saved;
