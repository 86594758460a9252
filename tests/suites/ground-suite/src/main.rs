//! The foundation tests as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(ground_suite::cases())
}
