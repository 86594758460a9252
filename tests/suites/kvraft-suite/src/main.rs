//! The Lab 3 tests as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(kvraft_suite::cases())
}
