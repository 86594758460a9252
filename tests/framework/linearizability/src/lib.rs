//! A linearizability checker, which decides whether the history that clients observed was possible.
//!
//! # The question
//!
//! A history is a list of operations, each with its input, its output, and the two moments between
//! which it took effect ([`Operation`]). It is *linearizable* if there is an order of all
//! operations that puts A before B whenever A returned before B was called, and in which a
//! sequential specification ([`Model`]) produces the same outputs from its initial state (Herlihy
//! and Wing, 1990). Two operations whose intervals touch count as concurrent, because otherwise a
//! clock that does not advance between events would make correct systems fail. Take the stamps from
//! [`Stamps`] so that ties cannot hide a violation either.
//!
//! # The answer
//!
//! [`check()`] returns [`Verdict::Ok`], [`Verdict::Illegal`] or [`Verdict::Unknown`]. The last
//! means that the [`Budget`] was spent, and never counts as a pass. For an illegal history, the
//! [`Report`] shows how far a legal order extends and names the first operation that fits into
//! none. [`explain()`] looks for more such orders, and [`write_html`] draws them.
//!
//! # Inference from answers
//!
//! A read of a value built by appends reveals the order of those appends. If the written values are
//! distinct, that is enough to decide a history of any length without a search ([`inference`],
//! `blocks`, `spelling`). Otherwise the checker searches for an order.
//!
//! # How the order is searched
//!
//! The search follows Wing and Gong (1993). As the next operation, it tries each one that was
//! called before any unplaced operation returned, and it backtracks when none fits ([`list`],
//! [`search`]). Following Lowe (2017), it remembers every pair of *set of placed operations* and
//! *state*, because two prefixes with the same pair have the same future ([`cache`], [`bitset`]). A
//! read that fits is placed at once and never moved, because it does not affect later operations
//! ([`Model::only_reads`]). [`search`] lists the other pruning rules. A key/value history is
//! linearizable if every key's history is (Herlihy and Wing's locality; Horn and Kroening, 2015),
//! so keys are searched separately ([`Model::partition`]). The searches take turns, and the first
//! illegal key ends the check ([`mod@check`]), so a key whose search is very long cannot hide a
//! violation on another key.
//!
//! # Models
//!
//! There are models for keys with string values ([`kv`]), for keys with versioned puts
//! ([`versioned`]), for registers and sets ([`register`]) and for accounts ([`bank`]). For another
//! store, write a [`Model`], as `examples/queue.rs` does in fifty lines.
//!
//! This crate must stay independent of the system under test. It depends on no other crate of this
//! workspace, and any store can use it. Start reading at [`mod@check`], then [`search`].
mod alike;
mod annotation;
pub mod bank;
pub mod bitset;
mod blocks;
pub mod cache;
pub mod check;
mod explain;
pub mod generate;
mod history;
pub mod inference;
pub mod kv;
pub mod list;
mod model;
mod page;
pub mod part;
pub mod register;
mod report;
pub mod search;
mod spelling;
#[cfg(test)]
mod tests;
pub mod value;
pub mod versioned;

pub use annotation::{Annotation, AnnotationKind};
pub use check::check;
pub use explain::explain;
pub use history::{Operation, PENDING, Stamps};
pub use model::Model;
pub use page::{Caption, write_html};
pub use report::{Budget, Limit, PartReport, Report, Verdict};
