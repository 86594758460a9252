//! The tests of labgob, labgob-layout, labrpc and raft-storage. They are one program, because every
//! program takes time to compile and link. The files beside this folder need their own process.

mod apply_channel;
mod attended;
mod beyond_the_model;
mod errors;
mod golden;
mod layout;
mod layout_change;
mod lent;
mod persister;
mod programming_errors;
mod properties;
mod readable;
mod warnings;
