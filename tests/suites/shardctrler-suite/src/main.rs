//! The Lab 4A tests as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(shardctrler_suite::cases())
}
