#!/bin/sh
# Grades a class with Slurm. Each task of the array grades a share of the submissions. Run it in a
# folder that all nodes can see, which contains `labs` (this workspace, built with `cargo build
# --workspace --bins`), `submissions` and `policy.toml`.
#
#   sbatch grade.sbatch               # then, when all tasks have ended:
#   labs/target/debug/lab grade-all submissions --policy policy.toml --lab 2 --out grades/all $(printf -- '--merge %s ' grades/[0-9]*)
#
# The sandbox needs nodes that allow user namespaces. On other nodes, `grade-all` refuses to grade,
# and the task's log says what is missing. If you trust the code, add --allow-missing-sandbox.
#
# To repeat a task whose node failed, run `sbatch --array=3 grade.sbatch`. Existing grades are kept.
#SBATCH --job-name=lab-grade
#SBATCH --array=1-8
#SBATCH --cpus-per-task=2
#SBATCH --mem=4G
#SBATCH --output=grade-%a.log
set -eu
# The number of tasks in the full array above.
shards=${SHARDS:-8}
task=$SLURM_ARRAY_TASK_ID
exec labs/target/debug/lab grade-all submissions --policy policy.toml --lab 2 --out "grades/$task" --shard "$task/$shards" \
    --jobs 1 --cache "${TMPDIR:-/tmp}/lab-cache"
