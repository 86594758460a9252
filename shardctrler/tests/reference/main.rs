//! Tests of the reference solution that belong to no milestone. They are one program, because each
//! program takes time to link.

mod controller;
mod histories;
mod rebalance;
