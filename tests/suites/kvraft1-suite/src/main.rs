//! The tests of Lab 4 of Spring 2026 as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(kvraft1_suite::cases())
}
