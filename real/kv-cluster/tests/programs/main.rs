//! Tests of the programs' arguments, messages and exit codes.

mod ctrlerd;
mod kvserver;
mod shardserver;
