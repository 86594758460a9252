//! The tests of Lab 1 as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::program(mapreduce_suite::cases())
}
