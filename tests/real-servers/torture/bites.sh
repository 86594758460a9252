#!/bin/sh
# `tests/real-servers/torture/bites.sh [NAME …]`, from the root of the workspace: `lab zoo` on five mutants that only real disks and sockets show.
[ $# != 0 ] || set -- broken-call-sent-twice read-index-without-heartbeats sessions-not-in-the-snapshot sync-of-the-wrong-file truncation-not-synced
cargo build --quiet --workspace --bin lab-staff || exit 3
exec "${CARGO_TARGET_DIR:-target}/debug/lab-staff" zoo "$@"
