//! Raft's tests as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(raft_suite::cases())
}
