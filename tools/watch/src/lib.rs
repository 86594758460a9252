//! Detects that a source file was saved. `lab watch` and `lab play` use this.

mod files;

pub use files::SourceWatcher;
