#!/bin/sh
# Compares the libraries' public interfaces with those of an earlier commit.
# Usage, from the root of the workspace: interfaces.sh BUILD_DIRECTORY [COMMIT]
# The default commit is the latest release.
#
# This script generates the rustdoc JSON that cargo-semver-checks compares. Left to itself, the tool
# could not tell which of the crates named `raft` is meant, and would compile all third-party crates
# again for each library.
set -eu
folder=$1
commit=${2:-$(tail -n 1 "$(dirname "$0")/releases.txt" | cut -d ' ' -f 1)}
libraries='labgob labrpc raft kvraft shardctrler shardkv mapreduce linearizability'
git rev-parse --quiet --verify "$commit^{commit}" >/dev/null || { echo "BASE=$commit: this repository has no such commit" >&2; exit 2; }
# The first releases lack the labs of 2026.
if git cat-file -e "$commit:spring-2026/shardkv1/Cargo.toml" 2>/dev/null; then
    libraries="$libraries kvsrv1 kvraft1 shardkv1"
fi

# The tool reads rustdoc's output, so a newer Rust may need a newer version of it. It is built
# without optimisation, which would take far longer than running it, and all clones share it.
version=0.51.0
tool=${XDG_CACHE_HOME:-$HOME/.cache}/cargo-semver-checks-$version
PATH=$PATH:$tool/bin
command -v cargo-semver-checks >/dev/null || {
    echo "Installing cargo-semver-checks in $tool. This takes a few minutes, but only once." >&2
    cargo install --quiet --locked --debug --config 'profile.dev.package."*".opt-level=0' --config profile.dev.debug=false \
        --config 'profile.dev.package."*".debug-assertions=false' --root "$tool" "cargo-semver-checks@$version"
} || exit 3

# The tool cannot follow a re-export into another crate, and would report all that `raft` re-exports
# from `raft-storage` as removed. So in the scratch workspace $1, this turns those re-exports into
# modules of `raft` with the same source. Every item is then compared under its path in `raft`.
inline_storage() (
    cd "$1"
    [ -d support/raft-storage ] || exit 0
    reexport='pub use raft_storage::{apply, persister, status};'
    grep -qxF "$reexport" raft/src/lib.rs || { echo "raft/src/lib.rs lacks the line: $reexport" >&2; exit 1; }
    cp -R support/raft-storage/src/apply* raft/src/
    for source in persister.rs status.rs disk; do
        cp -R "support/raft-storage/src/$source" raft/src/
    done
    sed -i "s/^$reexport\$/pub mod apply; pub mod persister; pub mod status; #[cfg(feature = \"disk\")] mod disk;/" raft/src/lib.rs
    if [ -f support/raft-storage/src/compat.rs ]; then
        cp support/raft-storage/src/compat.rs raft/src/
        echo 'mod compat;' >>raft/src/lib.rs
    fi
    sed -i 's/^\[dependencies\]$/&\ncrc32fast.workspace = true\nmemmap2.workspace = true/' raft/Cargo.toml
)

# Writes the rustdoc JSON of each library in the workspace $1 to the directory $2, with the features
# for real servers enabled.
# shellcheck disable=SC2046,SC2086
describe() (
    cd "$1"
    # Otherwise cargo would reuse the other workspace's artifacts.
    cargo clean --quiet --workspace --target-dir "$folder/target"
    RUSTC_BOOTSTRAP=1 RUSTDOCFLAGS='-Zunstable-options --output-format=json --document-private-items --document-hidden-items --cap-lints=allow' \
        cargo doc --quiet --no-deps --lib --target-dir "$folder/target" $(printf -- '-p %s ' $libraries) \
        --features shardkv/servers,kvraft/read-index,raft/faults || exit 3
    mv "$folder"/target/doc/*.json "$2"
)

rm -rf "$folder/now" "$folder/earlier"
mkdir -p "$folder/now/workspace" "$folder/earlier/workspace"
git archive "$commit" | tar -xm -C "$folder/earlier/workspace"
# Copy the working tree, including uncommitted changes.
git ls-files -z --cached --others --exclude-standard |
    tar -c --null --files-from=- --ignore-failed-read | tar -xm -C "$folder/now/workspace"
for version in earlier now; do
    inline_storage "$folder/$version/workspace"
    describe "$folder/$version/workspace" "$folder/$version"
done
# An old name that the documentation hides still compiles, but the tool would count it as removed.
sed -i 's/"#\[doc(hidden)\]"/"#[doc(inline)]"/g' "$folder"/now/*.json

broken=0
for library in $libraries; do
    echo "$library:" >&2
    cargo-semver-checks semver-checks --release-type minor --baseline-rustdoc "$folder/earlier/$library.json" \
        --current-rustdoc "$folder/now/$library.json" || broken=1
done
exit "$broken"
