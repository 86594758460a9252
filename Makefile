# The labs of MIT's 6.824 in Rust. `make help` lists everything; `make help TARGET=test-2A` explains one target and its variables.
# GNU make and a POSIX shell are enough. Lines that begin with `##` are that help.

.DEFAULT_GOAL := help
SHELL := /bin/sh
# Each target uses all cores by itself, and its output is meant to be read: `make -j` changes nothing here.
.NOTPARALLEL:

# Labs and parts, as far as they are here: a handout has the labs up to its own.
if_there = $(if $(wildcard tests/suites/$(1)),$(2))
LABS := 1 $(call if_there,lab2-raft,2A 2B 2C 2D 2) $(call if_there,lab3-kvraft,3A 3B 3) \
	$(call if_there,lab4a-shardctrler,4A) $(call if_there,lab4b-shardkv,4B 4)
PARTS := $(LABS) labrpc labgob sim
WITH_SERVERS := $(filter-out 1,$(LABS))

# How programs are built and called; then the targets of single folders, as far as they are here.
include tests/commands/build.mk
-include mapreduce/wc.mk tests/teaching/hand-in.mk tests/teaching/teaching.mk tests/real-servers/real-servers.mk tests/solutions/solutions.mk \
	docs/docs.mk
include tests/commands/play/play.mk tests/commands/project.mk

.PHONY: doctor figure2 hint logs view why shrink debug $(foreach verb,test soak watch explore,$(PARTS:%=$(verb)-%))

#= Do a lab

## test-PART      The official tests of a part, then quick extra ones
#  &runs
$(PARTS:%=test-%): test-%:
	@$(call build_for,$*)
	@$(lab) $(runs) $(options) $(call patterns,$*)

## watch-PART     At every save: build, run what failed (same seed), then the rest
#  SEED=4711  TEST=TestBackup2B  CLOCK=real  ARGS='further options of lab watch'
$(PARTS:%=watch-%): watch-%:
	@$(call build,lab-watch lab-search lab); exec $(call quoted,$(LAB_COMMAND)) watch \
		$(call option,SEED,--seed) $(call option,CLOCK,--clock) $(ARGS) $(call patterns,$*)

## soak-PART      The same tests with a thousand seeds each (Lab 1: 20)
#  &runs
$(PARTS:%=soak-%): soak-%:
	@$(call build_for,$*,$(if $(filter $*,$(WITH_SERVERS)),lab-search))
	@$(lab) $(call soak_runs,$*) --strict $(options) $(call patterns,$*)

## doctor         What this machine has and lacks, and which command repairs it
doctor:
	@command -v cargo >/dev/null || { \
		echo 'missing   cargo: nothing can be built without it'; \
		echo "          fix: curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh"; exit 1; }
	@$(call build,lab $(if $(shell ls $(call quoted,$(BUILT)/debug) 2>/dev/null | grep -- '-suite$$'),,$(FOUNDATION)))
	@exec $(call quoted,$(LAB_COMMAND)) doctor

## figure2        The paper's Figure 2: what your Raft keeps, what it breaks, what no run has met
#  PART=2A to 2D (default: all)  &runs
figure2:
	@$(call build_for,$(or $(value PART),2),--extra)
	@$(lab) --figure2 --extra $(runs) $(options) -- $(call quoted,$(or $(value PART),2))

#= When a test fails

## hint           What a test is about, and what is usually wrong; no code
#  TEST=TestBackup2B  LEVEL=1, 2, 3 or all
hint:
	@test -n $(call quoted,$(value TEST)) || { echo 'make hint TEST=TestBackup2B [LEVEL=2]' >&2; exit 2; }
	@$(call build,lab)
	@exec $(call quoted,$(LAB_COMMAND)) hint $(call option,LEVEL,--level) $(call patterns,)

## logs           A trace as text, a column for each server
#  FILE=trace.jsonl  ARGS=--first-bad (the first wrong event)  ARGS='--topic VOTE --server 1'
# It ends with 1 if it has found something, and with 141 if its reader, such as `head`, has enough: neither is an error here.
logs:
	@test -n $(call quoted,$(value FILE)) || { echo 'make logs FILE=trace.jsonl [ARGS=--first-bad]' >&2; exit 2; }
	@$(call found,FILE) $(call build,lab)
	@$(call quoted,$(LAB_COMMAND)) logs $(ARGS) -- $(call quoted,$(value FILE)) || { code=$$?; [ $$code = 1 ] || [ $$code = 141 ] || exit $$code; }

## view           A trace as a page for the browser
#  FILE=trace.jsonl  OUT=page.html (default: next to FILE)
view:
	@test -n $(call quoted,$(value FILE)) || { echo 'make view FILE=trace.jsonl [OUT=page.html]' >&2; exit 2; }
	@$(call found,FILE) $(call build,lab)
	@exec $(call quoted,$(LAB_COMMAND)) view $(call option,OUT,--out) $(ARGS) -- $(call quoted,$(value FILE))

## why            Why a server does not lead, or has not committed an entry
#  SERVER=2 (needed)  AT=3.2 (seconds; default: the end)  TEST=TestBackup2B SEED=4711, or FILE=trace.jsonl
#  NOT=committed INDEX=5 (why entry 5 is not committed there)
why:
	@test -n $(call quoted,$(value SERVER)) && test -n $(call quoted,$(value FILE)$(and $(value TEST),$(value SEED))) || { \
		echo 'make why SERVER=2 AT=3.2 TEST=TestName SEED=4711, or FILE=trace.jsonl instead of TEST and SEED' >&2; exit 2; }
	@$(call found,FILE) $(call build,$(if $(value FILE),,$(if $(part_of_test),$(call suites_of,$(part_of_test)),$(SUITES))) lab)
	@exec $(call quoted,$(LAB_COMMAND)) why $(call option,SERVER,--server) $(call option,AT,--at) $(call option,NOT,--not) $(call option,INDEX,--index) \
		$(if $(value FILE),,$(call option,TEST,--test) $(call option,SEED,--seed)) $(ARGS) $(if $(value FILE),-- $(call quoted,$(value FILE)))

## shrink         The smallest cause of a failure, step by step
#  TEST=TestFigure8Unreliable2C SEED=4711 (both needed)  SECONDS=30  JOBS=1
shrink:
	@test -n $(call quoted,$(value TEST)) -a -n $(call quoted,$(value SEED)) || { \
		echo 'make shrink TEST=TestName SEED=4711, as the failed run says' >&2; exit 2; }
	@$(call build,$(if $(part_of_test),$(call suites_of,$(part_of_test)),$(SUITES)) lab-search lab)
	@exec $(call quoted,$(LAB_COMMAND)) shrink $(call option,SEED,--seed) $(call option,SECONDS,--seconds) \
		$(call option,JOBS,--jobs) $(ARGS) -- $(call quoted,$(value TEST))

## explore-PART   Every schedule with few faults, in bounded scenarios: what no seed has to hit
#  FAULTS=2  SECONDS=60  SEED=1  JOBS=1
$(WITH_SERVERS:%=explore-%): explore-%:
	@$(call build,$(call suites_of,$*) lab-search lab); exec $(call quoted,$(LAB_COMMAND)) explore \
		$(call option,FAULTS,--faults) $(call option,SECONDS,--seconds) $(call option,SEED,--seed) $(call option,JOBS,--jobs) $(ARGS) -- $*

## debug          One run in rust-gdb or rust-lldb, the same event for event
#  TEST=TestBackup2B (needed)  SEED=4711  ARGS=--build-only
debug:
	@$(ours_only)
	@test -n $(call quoted,$(value TEST)) || { echo 'make debug TEST=TestName [SEED=1]' >&2; exit 2; }
	@$(call build,lab)
	@exec $(call quoted,$(LAB_COMMAND)) debug $(call option,SEED,--seed) $(ARGS) -- $(call quoted,$(value TEST))

# Any other part.
test-% soak-% watch-% explore-%:
	@echo $(call quoted,there is no part $*: the parts are $(PARTS)) >&2; exit 2
