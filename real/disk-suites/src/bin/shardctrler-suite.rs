//! Runs the tests of Lab 4A on a controller with disks.

fn main() -> std::process::ExitCode {
    disk_suites::use_simulated_disks();
    // The first registration wins over that of the lab's suite.
    shardctrler_tests::register(&disk_suites::Controller);
    simulator::suite_main(shardctrler_suite::cases())
}
