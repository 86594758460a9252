# Other implementations of the labs pass the same tests: those need no more of a solution than its interface.

.PHONY: test-fixtures lint-others check-explore bench-build

CHECKS += check-explore

#: runs
#  RAFT=classic       Labs 2 to 4 with another Raft; KVRAFT, SHARDCTRLER, SHARDKV=classic: other services
#  RAFT=stand-in      Lab 3 or 4A without a Raft, see the page of Lab 3

#= Work on this project

## check-explore  One fault in every bounded scenario of all labs, in seconds
check-explore:
	@$(call build,$(SUITES) lab-search lab)
	@exec $(call quoted,$(LAB_COMMAND)) explore --faults=1 --seconds=120 2 3 4

## bench-build    How long first builds take, compared with those of an earlier commit
#  BASE=commit (needed)  ROUNDS=3
bench-build:
	@$(ours_only)
	@test -n $(call quoted,$(value BASE)) || { echo 'make bench-build BASE=commit [ROUNDS=3]' >&2; exit 2; }
	@.ci/bench-build $(call quoted,$(value BASE)) $(or $(value ROUNDS),3)

# The lab pages say that the tests need no more of a solution than its interface: solutions that have nothing else in common prove it. The services
# stand on our Raft: the alternative one saves its whole log each time, which takes half a minute for each pass of 3A. The alternative shardkv gives no answer to
# challenge 2. What `RAFT=stand-in` takes is tested where students have it, by `make check-handout`.
## test-fixtures  The alternative implementations in tests/solutions pass the tests that concern them
test-fixtures:
	$(SECOND) lint-others RAFT=classic $(SERVICES)
	$(SECOND) test-2 explore-2 RAFT=classic RUNS=$(or $(value RUNS),5) FAULTS=1
	$(SECOND) test-3 test-4A $(SERVICES) RUNS=$(or $(value RUNS),10)
	$(SECOND) explore-3 explore-4 $(SERVICES) FAULTS=1
	$(SECOND) test-4B $(SERVICES) RUNS=$(or $(value RUNS),10) TEST=$(call quoted,$(PUSHING)) ARGS=
SECOND = @$(MAKE) --no-print-directory
SERVICES := KVRAFT=classic SHARDCTRLER=classic SHARDKV=classic
PUSHING := 4B/Test(StaticShards|JoinLeave|Snapshot|MissChange|Concurrent.|Unreliable.|Challenge1.*)

## lint-others    Format, lints and unit tests of the alternative implementations, or of the crates in RAFT=folder, KVRAFT=folder and so on
lint-others:
ifeq ($(OTHERS),)
	$(SECOND) lint-others RAFT=classic $(SERVICES)
else
	@$(copied) cargo fmt $(manifest) $(addprefix -p ,$(OTHERS)) --check
	@cargo clippy --quiet $(manifest) $(addprefix -p ,$(OTHERS)) --all-targets -- -D warnings
	@cargo test --quiet $(manifest) $(addprefix -p ,$(OTHERS))
endif
