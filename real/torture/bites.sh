#!/bin/sh
# Usage: `real/torture/bites.sh [NAME …]`, from the root of the repository. Runs `lab zoo` on
# five mutants that only real disks and sockets can detect.
[ $# != 0 ] || set -- broken-call-sent-twice read-index-without-heartbeats sessions-not-in-the-snapshot sync-of-the-wrong-file truncation-not-synced
cargo build --quiet --workspace --bin lab-staff || exit 3
exec "${CARGO_TARGET_DIR:-target}/debug/lab-staff" zoo "$@"
