# Targets for the real servers: processes that talk over TCP and keep their data on a disk.

.PHONY: cluster test-cluster test-disk check-disks torture bench-cluster bench-peers bench-engines check-compat

# All features that no test of a lab builds: `make verify` looks at them here.
REAL := torture/real,kvraft/read-index,shardkv/programs-tests
# The same for tests of the labs on what the real servers have.
ON_DISK := cluster/disk,kvraft-suite/redis
# Gets without an entry in the log.
read_index = --features kvraft/read-index
CHECKS += test-cluster check-disks

#: runs
#  DISK=1             servers save to simulated disks, as the real ones do to real ones (Labs 2 to 4)

# Programs of their own, in a folder of their own; the crates below them are built once.
ifneq ($(filter-out 0,$(value DISK)),)
export CARGO_BUILD_BUILD_DIR := $(or $(value CARGO_BUILD_BUILD_DIR),$(BUILT))
BUILT := $(BUILT)/on-disk
export CARGO_TARGET_DIR := $(BUILT)
LAB_COMMAND := $(BUILT)/debug/lab
on_disk := --features=$(ON_DISK),kvraft/read-index,kvraft/programs
ifneq ($(OTHERS),)
copied = echo 'DISK=1 goes with the solution of this project only, not with $(foreach crate,$(OTHERS),$(variable_$(crate))=)' >&2; exit 2;
endif
endif

#= Do a lab

## cluster        Real servers of Lab 3 or 4 on this machine, for redis-cli and kvctl
#  LAB=3 or 4  DATA=folder
cluster:
	@$(ours_only)
	@cargo build --release --workspace --features shardkv/programs $(read_index) \
		--bin kvserver --bin ctrlerd --bin shardserver --bin kvctl || exit 3; \
	exec $(call quoted,$(BUILT)/release/kvctl) cluster $(call option,LAB,--lab) $(call option,DATA,--data)

#= Work on this project

## torture        Real servers, killed, cut off, out of disk: were all answers possible?
#  LAB=3 or 4  MINUTES=5  SEED=1
torture:
	@$(ours_only)
	@cargo build --workspace --features torture/real $(read_index) --bin torture \
		$(addprefix --bin ,$(if $(filter 4,$(value LAB)),ctrlerd shardserver,kvserver)) || exit 3; \
	exec $(call quoted,$(BUILT)/debug/torture) --programs=$(call quoted,$(BUILT)/debug) \
		--out=$(call quoted,$(BUILT)/torture) $(call option,LAB,--lab) $(call option,MINUTES,--minutes) \
		$(call option,SEED,--seed) $(ARGS)

## bench-cluster  This cluster compared with etcd, on the same disk, in turn (apt: etcd-server)
bench-cluster:
	@$(ours_only)
	@command -v etcd >/dev/null || { echo 'etcd is missing: apt install etcd-server' >&2; exit 2; }
	@cargo build --release --workspace --features torture/real $(read_index) --bin bench-cluster --bin kvserver || exit 3; \
	exec $(call quoted,$(BUILT)/release/bench-cluster) --server=$(call quoted,$(BUILT)/release/kvserver) \
		--out=$(call quoted,$(BUILT)/bench-cluster) $(ARGS)

# In one call: cargo compiles all third-party crates anew for every other set of features.
## test-cluster   Tests of the real servers and their disks, and half a minute of torture for each lab
#  TEST=clients (those with this in their names)
test-cluster: TESTS = cargo test $(addprefix -p ,labrpc raft kvraft shardctrler shardkv torture) $(addprefix --features=,$(REAL)) \
	--lib --test tcp --test programs --test some_seconds -- $(if $(value TEST),$(call quoted,$(value TEST)))
test-cluster:
	@$(ours_only)
	@$(if $(value TEST),list=$$($(TESTS) --list) || exit 3; \
		case $$list in (*': test'*) ;; (*) echo $(call quoted,no test has $(value TEST) in its name) >&2; exit 4 ;; esac)
	$(TESTS) --quiet

## test-disk      Of these, storage in a folder: logs cut at every byte, power failures between any two calls
test-disk:
	@$(ours_only)
	cargo test -p raft --features disk -- --quiet

# Scenarios are staged to the millisecond, for servers that save at once.
## check-disks    The tests of Labs 2 to 4 with servers that save to simulated disks, lose what was not synced, and may have to go on with a new disk
#  RUNS=3
check-disks:
	@$(ours_only)
	@$(MAKE) --no-print-directory test-2 test-3 test-4 DISK=1 RUNS=$(or $(value RUNS),3) TEST='Test.*' ARGS=--extra
	@$(MAKE) --no-print-directory explore-2 explore-3 DISK=1 FAULTS=1 ARGS=

# With a lock file and a folder of its own, or its crates would have a say in everybody's.
## bench-peers    Puts per second compared with openraft, in the same run
#  ARGS='64 256' (numbers of clients)
bench-peers:
	@$(ours_only)
	@CARGO_TARGET_DIR=$(call quoted,$(BUILT)/peers) cargo run --release \
		--manifest-path=tests/real-servers/openraft/Cargo.toml -- $(ARGS)

## bench-engines  Our log compared with storage engines, with what Raft saves
#  ARGS=folder (on the disk that matters)
bench-engines:
	@$(ours_only)
	@CARGO_TARGET_DIR=$(call quoted,$(BUILT)/engines) cargo run --release \
		--manifest-path=tests/real-servers/storage-engines/Cargo.toml -- $(ARGS)

# The latest release has all that the first one has, and one variant more: docs/src/compatibility.md.
## check-compat   Public interfaces compared with an earlier commit, by cargo-semver-checks
#  BASE=commit (default: the latest release)
check-compat:
	@$(ours_only)
	@tests/real-servers/compatibility/interfaces.sh $(call quoted,$(BUILT)/compat) $(call quoted,$(or $(value BASE),c895a2b))
