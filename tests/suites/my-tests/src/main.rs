//! Your own tests as a program, which `lab` or a debugger starts. An update replaces this file.

fn main() -> std::process::ExitCode {
    kvraft_suite::register();
    shardctrler_suite::register();
    shardkv_suite::register();
    simulator::suite_main(own_suite::cases())
}
