//! Programs written against the first release, commit d9b76f1. They must keep compiling unchanged,
//! and behave the same.

mod labs;
mod signatures;
mod stored;
mod traces;
