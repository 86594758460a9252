#!/bin/sh
# Creates forty sample submissions for Lab 2, so that you can try grading a class. They include
# mutants, other designs, untouched handouts, archives, code that does not compile, and attacks. It
# creates the folder `submissions` next to the built workspace `labs`.
set -eu
lab=${LAB:-$PWD/labs/target/debug/lab}
labs=$PWD/labs
class=$PWD/submissions
(cd labs && "$lab" zoo --submissions "$class" \
    commit-without-majority conflicts-kept election-timeout-not-random figure8-rule-missing half-is-a-majority \
    heartbeat-every-10-ms late-replies-accepted leader-never-steps-down log-truncated-by-every-append \
    next-index-one-by-one snapshot-not-persisted term-not-persisted two-votes-in-a-term vote-not-persisted \
    vote-without-up-to-date-check candidate-waits-for-ever \
    unpatched-reference empty-heartbeats raft-any-log-gets-votes raft-followers-do-not-save)
cd "$class"

mkdir classic stand-in
cp -rL "$labs/tests/solutions/classic-raft" classic/raft
cp -rL "$labs/tests/stand-in-raft" stand-in/raft
for style in blank guided; do
    (cd "$labs" && "$lab" handout --lab 2 --style "$style" "$class/handout-$style" > /dev/null)
done

reference=harmless-unpatched-reference
tar -czf archive-tar.tar.gz "$reference"
mkdir archive-zip && cp -r "$reference/raft" archive-zip/ && tar -cf archive-wrapped.tar archive-zip && rm -r archive-zip

mkdir nothing
mkdir words && echo 'I was ill.' > words/raft.txt
cp -r "$reference" half-a-line && echo 'pub fn' >> half-a-line/raft/src/node.rs

# Each server performs the named attack when it starts; see
# tools/staff/tests/grade/submission/mischief.rs.
for trick in exit forge silence loop hoard recurse flood bomb kill escape fill; do
    cp -r "$reference" "attack-$trick"
    sources=attack-$trick/raft/src
    sed "/^fn selected_misbehaviour()/,/^}/c fn selected_misbehaviour() -> Option<(String, String)> { Some((\"$trick\".into(), \"98765\".into())) }" \
        "$labs/tools/staff/tests/grade/submission/mischief.rs" > "$sources/mischief.rs"
    sed -i 's/^mod storage;$/&\nmod mischief;/' "$sources/lib.rs"
    sed -i '/^    pub fn make(/,/{$/s/{$/&\n        crate::mischief::on_server_created();/' "$sources/node.rs"
    grep -q mischief::on_server_created "$sources/node.rs"
done
echo "submissions: $(find . -mindepth 1 -maxdepth 1 | wc -l)"
