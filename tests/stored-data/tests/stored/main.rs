//! Opens the files that earlier releases have written, and checks their contents.

mod tags;
