//! Tests the `lab` command from outside. All modules share one program, which is linked only once.

mod beyond;
mod determinism;
mod events;
mod failure_messages;
mod go_test;
mod hangs;
mod lab_1_failures;
mod lab_command;
mod lab_doctor;
mod lab_hint;
mod lab_logs;
mod lab_scenario;
mod lab_why;
mod limits;
mod linearizability_page;
mod next;
mod page_use;
mod parity;
mod places;
mod slips;
mod suites;
mod trace_page;
mod walk;
