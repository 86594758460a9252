//! Programs written against the first release, commit d9b76f1. They must keep compiling unchanged,
//! and behave the same.

#![allow(deprecated, reason = "these tests use the names of earlier releases")]

mod labs;
mod signatures;
mod spring_2026;
mod stored;
mod traces;
