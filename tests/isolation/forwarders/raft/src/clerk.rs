//! A clerk proxy that keeps a solution from storing data in the clerk's memory.

use bytes::Bytes;
use labrpc::End;

use crate::{MakeEnd, Process, Setup};

/// A clerk of any lab, in its own process, so that clerks can share data only through the servers.
///
/// Many tests have only one clerk, which could pass them without any server by keeping all values
/// itself. Therefore, before its first read after a write, the clerk is replaced by a new process
/// that remembers nothing. The servers see the new process as one more client.
#[derive(Debug)]
pub struct Clerk {
    from: ClerkStartArgs,
    process: Process,
    memory: ClerkWriteState,
}

/// The arguments for starting a clerk's process.
struct ClerkStartArgs {
    program: &'static str,
    ends: Vec<End>,
    make_end: Option<MakeEnd>,
}

impl std::fmt::Debug for ClerkStartArgs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.program)
    }
}

/// Whether the clerk's process has written nothing yet (`Empty`), could remember values that it has
/// written (`Written`), or has already been replaced once (`Lost`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ClerkWriteState {
    Empty,
    Written,
    Lost,
}

impl ClerkStartArgs {
    fn start(&self) -> Process {
        let (ends, make_end) = (self.ends.clone(), self.make_end.clone());
        Process::start(self.program, Setup { ends, storage: None, make_end, lab: Bytes::new() })
    }
}

impl Clerk {
    /// Starts a clerk in a new process of the executable `program`.
    pub fn new(program: &'static str, ends: &[End], make_end: Option<MakeEnd>) -> Self {
        let from = ClerkStartArgs { program, ends: ends.to_vec(), make_end };
        Clerk { process: from.start(), from, memory: ClerkWriteState::Empty }
    }

    /// Executes an operation that writes, and returns its result.
    pub async fn write(&mut self, operation: Vec<u8>) -> Bytes {
        let output = self.process.operate(operation.into()).await;
        if self.memory == ClerkWriteState::Empty {
            self.memory = ClerkWriteState::Written;
        }
        output
    }

    /// Executes an operation that reads, and returns its result.
    pub async fn read(&mut self, operation: Vec<u8>) -> Bytes {
        if self.memory == ClerkWriteState::Written {
            self.process = self.from.start();
            self.memory = ClerkWriteState::Lost;
        }
        self.process.operate(operation.into()).await
    }
}
