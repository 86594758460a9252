//! The scripts that produce the transcripts in this crate's folder. See its README.
//!
//! Each script runs the reference solution's own clerks and servers on the simulated network, and
//! causes one kind of failure. `recorder.rs` writes down the messages.

#![cfg(test)]

mod group;
mod kvraft;
mod kvraft1;
mod kvsrv1;
mod mapreduce;
mod message;
mod recorder;
mod shardctrler;
mod shardkv;
mod shardkv1;
