#!/bin/sh
# Compares the public interfaces of the libraries with those of an earlier commit: `interfaces.sh FOLDER COMMIT`, from the root of the workspace.
# FOLDER is for what it builds. The tool is given descriptions that are made here: by itself it would not know which of the crates called `raft`
# is meant, and would compile all third-party crates for each library again.
set -eu
folder=$1
commit=$2
libraries='labgob labrpc raft kvraft shardctrler shardkv mapreduce linearizability'
git rev-parse --quiet --verify "$commit^{commit}" >/dev/null || { echo "BASE=$commit: this repository has no such commit" >&2; exit 2; }

# It reads what rustdoc writes, so a newer Rust may need a newer version. Optimising it would take far longer than running it.
PATH=$PATH:$folder/tool/bin
command -v cargo-semver-checks >/dev/null || {
    echo "Installing cargo-semver-checks in $folder/tool: some minutes, once." >&2
    cargo install --quiet --locked --debug --config 'profile.dev.package."*".opt-level=0' --config profile.dev.debug=false \
        --root "$folder/tool" cargo-semver-checks@0.51.0
} || exit 3

# Writes a description of each library of the workspace in $1, with what it has for real servers, to the folder $2.
# shellcheck disable=SC2046,SC2086
describe() (
    cd "$1"
    # Cargo would take what the other workspace has left for this one's.
    cargo clean --quiet --workspace --target-dir "$folder/target"
    RUSTC_BOOTSTRAP=1 RUSTDOCFLAGS='-Zunstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow' \
        cargo doc --quiet --no-deps --lib --target-dir "$folder/target" $(printf -- '-p %s ' $libraries) \
        --features shardkv/servers,kvraft/read-index,raft/faults || exit 3
    mv "$folder"/target/doc/*.json "$2"
)

rm -rf "$folder/now" "$folder/earlier"
mkdir -p "$folder/now" "$folder/earlier/workspace"
git archive "$commit" | tar -xm -C "$folder/earlier/workspace"
describe "$folder/earlier/workspace" "$folder/earlier"
describe . "$folder/now"
# An old name that the documentation hides still compiles, but the tool would count it as removed.
sed -i 's/"#\[doc(hidden)\]"/"#[doc(inline)]"/g' "$folder"/now/*.json

broken=0
for library in $libraries; do
    echo "$library:" >&2
    cargo-semver-checks semver-checks --release-type minor --baseline-rustdoc "$folder/earlier/$library.json" \
        --current-rustdoc "$folder/now/$library.json" || broken=1
done
exit "$broken"
