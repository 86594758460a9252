//! The tests of Lab 1 as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(mapreduce_suite::cases())
}
