//! The tests of Lab 2 of Spring 2026 as a program, which `lab` or a debugger starts.

#[global_allocator]
static ALLOCATOR: kvsrv1_suite::CountingAllocator = kvsrv1_suite::CountingAllocator;

fn main() -> std::process::ExitCode {
    simulator::suite_main(kvsrv1_suite::cases())
}
