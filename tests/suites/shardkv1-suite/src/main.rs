//! The tests of Lab 5 of Spring 2026 as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(shardkv1_suite::cases())
}
