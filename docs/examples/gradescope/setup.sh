#!/usr/bin/env bash
# Builds the autograder's image, once. The root of the zip file contains setup.sh, run_autograder,
# policy.toml, and this workspace in the folder `labs`. All slow steps happen here, so that grading
# a submission compiles only the student's files.
set -euo pipefail

root=${AUTOGRADER_ROOT:-/autograder}
labs=$root/source/labs

apt-get update
apt-get install -y --no-install-recommends build-essential ca-certificates curl
if ! command -v cargo >/dev/null 2>&1; then
    curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh -s -- -y --profile minimal --default-toolchain 1.95.0
fi
export PATH="${CARGO_HOME:-$HOME/.cargo}/bin:$PATH"

cd "$labs"
cargo fetch --locked
cargo build --locked --workspace --bins

# Grading the reference fills the build cache and proves that this image works. The policy selects
# the lab.
target/debug/lab grade --policy "$root/source/policy.toml" --cache "$root/cache" --out "$root/trial" --fail-under 100
