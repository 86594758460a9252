//! The Lab 4B tests as a program, which `lab` or a debugger starts.

fn main() -> std::process::ExitCode {
    simulator::suite_main(shardkv_suite::cases())
}
