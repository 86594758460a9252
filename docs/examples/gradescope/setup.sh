#!/usr/bin/env bash
# Builds the image of the autograder, once. The zip holds, at its root: setup.sh, run_autograder, policy.toml, and this
# workspace in the folder labs. All that takes long happens here: what is left for a submission is to compile its own files.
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

# Grading the reference fills the cache for all submissions, and proves that this image can grade. The lab is that of the policy.
target/debug/lab grade --policy "$root/source/policy.toml" --cache "$root/cache" --out "$root/trial" --fail-under 100
