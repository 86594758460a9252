# How `make` builds programs and calls them: variables and functions for the targets of the Makefile.

.PHONY: help

#: runs
#  SEED=12345         replay this seed             RUNS=100       runs per test, seeds counted up
#  TEST=TestBackup2B  a name, or a part of one     CLOCK=real     run in real time (virtual, real)
#  JOBS=1             runs at the same time        CHECK=1        every run twice, compare all events
#  TRACE=file.jsonl   write all events of one run  ARGS=--extra   further options, see `lab test --help`
#  ISOLATE=1          a process for every server and every clerk (Linux; Labs 2 to 4)
#  RAFT=folder        with the crate in this folder in the place of raft/; KVRAFT, SHARDCTRLER, SHARDKV: likewise

help:
	@awk -v target=$(call quoted,$(if $(filter command,$(origin TARGET)),$(value TARGET))) -v parts='$(strip $(PARTS))' \
		-v own=$(call quoted,$(own_$(lastword $(SOLUTIONS)))) -f tests/commands/help.awk $(MAKEFILE_LIST)

# To make a blank ends a name, so it must not see one where it is asked for words.
empty :=
blank := $(empty) $(empty)
absolute = $(subst <blank>,$(blank),$(abspath $(subst $(blank),<blank>,$(1))))
# Where cargo puts what it builds.
BUILT := $(call absolute,$(or $(value CARGO_TARGET_DIR),$(value CARGO_BUILD_TARGET_DIR),target))

# A value as one word for the shell, whatever is in it.
quoted = '$(subst ','\'',$(1))'
# $(call option,SEED,--seed): the option if the variable is not empty. A bad value is for lab to explain.
# `value` keeps make from expanding a `$` in it.
option = $(if $(value $(1)),$(2)=$(call quoted,$(value $(1))))
# $(call found,POLICY CLASS): stops where one of them names what is not there, before a build that may take minutes.
found = $(foreach name,$(1),$(if $(value $(name)),[ -e $(call quoted,$(value $(name))) ] || { \
	echo $(call quoted,$(name)=$(value $(name)): there is no such file or folder) >&2; exit 2; };))
options = $(call option,SEED,--seed) $(call option,JOBS,--jobs) $(call option,CLOCK,--clock) \
	$(call option,TRACE,--trace) $(if $(filter-out 0,$(value CHECK)),--check-determinism) $(ARGS)
# $(call patterns,2A): what TEST names in that part, or else the part, or the second argument. Tests of other labs may have nearly the same
# names, and their programs are not built for this part.
patterns = -- $(or $(foreach pattern,$(value TEST),$(call quoted,$(if $(1),$(1)/)$(pattern))),$(2),$(1))
runs = $(call option,RUNS,--runs)
# Lab 1 lives in real time, which cannot be hurried.
soak_runs = --runs=$(call quoted,$(or $(value RUNS),$(value LAB_RUNS),$(if $(filter 1,$(1)),20,1000)))

# RAFT=folder, KVRAFT=folder and so on: the same with another solution. Cargo knows one crate of a name in a workspace, so this makes a copy of
# the workspace, with that folder in the place of raft/, and builds there. The copy is made again each time, but the files keep their times:
# cargo builds again only what has changed. The third-party crates are built once for all copies (build directory); the programs are the
# copy's own. Links are followed, so a solution may link to files of the one that it replaces. Those under tests/solutions have short names.
SOLUTIONS := $(wildcard raft kvraft shardctrler shardkv)
variable_raft := RAFT
variable_kvraft := KVRAFT
variable_shardctrler := SHARDCTRLER
variable_shardkv := SHARDKV
# `make handout KVRAFT=course` asks for what is handed out, and builds nothing with it.
course_service := $(and $(filter handout,$(MAKECMDGOALS)),$(filter course,$(subst $(blank),/,$(value KVRAFT))))
OTHERS := $(strip $(foreach crate,$(filter-out $(if $(course_service),kvraft),$(SOLUTIONS)),$(if $(value $(variable_$(crate))),$(crate))))
given = $(value $(variable_$(1)))
# What `make help` proposes to whoever does the highest lab that is here, and has done the one before.
own_kvraft = test-3A RAFT=$$HOME/raft/raft
own_shardctrler = test-4A RAFT=$$HOME/raft/raft
own_shardkv = test-4B SHARDCTRLER=$$HOME/controller/shardctrler
folder_of = $(if $(filter stand-in classic,$(subst $(blank),/,$(given))),tests/solutions/$(given)-$(1),$(given))
others = $(foreach crate,$(OTHERS),$(call quoted,$(crate)=$(call folder_of,$(crate))))
# A folder with more than letters, digits and dashes in its name has a number for the rest: the copy's name becomes part of a version.
SHARED := $(BUILT)
ifneq ($(OTHERS),)
export CARGO_BUILD_BUILD_DIR := $(or $(value CARGO_BUILD_BUILD_DIR),$(BUILT))
COPY_NAME := $(subst $(blank),-,$(shell for other in $(others); do \
	folder=$$(printf '%s\n' "$$other" | cut -d = -f 2-); \
	printf '%s\n' "$$folder" | LC_ALL=C sed -e 's:^/::' -e 's:/$$::' -e 's:[^A-Za-z0-9]:-:g'; \
	case $$folder in (*[!A-Za-z0-9/-]*) printf '%s\n' "$$folder" | cksum | cut -d ' ' -f 1 ;; esac; done))
COPY := $(BUILT)/with-labs/$(COPY_NAME)
BUILT := $(COPY)/target
export CARGO_TARGET_DIR := $(BUILT)
manifest = --manifest-path=$(call quoted,$(COPY)/workspace/Cargo.toml)
copied = .ci/with-labs $(call quoted,$(COPY)/workspace) $(others) || exit 2;
endif
LAB_COMMAND := $(BUILT)/debug/lab
# For what concerns the whole workspace, as it is.
ours_only = $(if $(OTHERS),echo '$(variable_$(firstword $(OTHERS)))=folder goes with the tests of Labs 2 to 4 only' >&2; exit 2)

# The programs that a part's tests need. A test compares these names with the table in tests/framework/protocol/src/course.rs.
LAB1_PROGRAMS := mrcoordinator mrsequential mrworker
FOUNDATION := ground-suite
SUITES_1 := mapreduce-suite $(LAB1_PROGRAMS)
SUITES_2 := $(call if_there,lab2-raft,raft-suite)
SUITES_3 := $(call if_there,lab3-kvraft,kvraft-suite)
SUITES_4A := $(call if_there,lab4a-shardctrler,shardctrler-suite)
SUITES_4B := $(call if_there,lab4b-shardkv,shardkv-suite)
SUITES_4 := $(SUITES_4A) $(SUITES_4B)
SUITES := $(strip $(FOUNDATION) $(SUITES_1) $(SUITES_2) $(SUITES_3) $(SUITES_4))
MY_TESTS := $(call if_there,my-tests,own-suite)
number_of = $(subst A,,$(subst B,,$(subst C,,$(subst D,,$(1)))))
suites_of = $(or $(SUITES_$(1)),$(SUITES_$(number_of)),$(FOUNDATION))
# Most names tell the part, and so which program has the test.
part_of_test = $(firstword $(foreach part,$(filter-out 1 2 3 4,$(LABS)),$(if $(findstring $(part),$(value TEST)),$(part))))

# Cargo builds nothing again in a workspace that was moved or copied with its `target`, but our programs know where they were built: `lab handout` would
# hand out the other copy, and a report would lack the lines of a panic. Cargo's list of a program's sources begins with the place of that program.
if_moved = was=$$(sed -e 's/\\ / /g' -e 's,/lab: .*,,' -e q $(call quoted,$(BUILT)/debug/lab.d) 2>/dev/null); \
	if [ -n "$$was" ] && ! [ "$$was" -ef $(call quoted,$(BUILT)/debug) ]; then cargo clean --quiet $(manifest) --workspace || exit 3; fi;

# $(call build,raft-suite lab): only what is named is compiled, and no lint stands in the way. The workspace is named too, so that crates
# from outside have the same features whatever is built: each is compiled once. Who waits for a first build sees how far cargo is. `exec` comes after it, so that Ctrl-C
# reaches lab.
build = $(copied) $(if_moved) quiet=--quiet; if ! [ -e $(call quoted,$(BUILT)/debug/$(firstword $(1))) ]; then \
		quiet=; echo 'The first build of $(firstword $(1)), and of what it stands on. Later ones take seconds.' >&2; \
	fi; cargo build $$quiet $(manifest) --workspace $(on_disk) $(addprefix --bin ,$(1)) || exit 3
# $(call build_for,2A): the command, and the tests of a part; $(call build_for,2A,lab-search): one program more. A student's own tests have a
# suite of their own, which runs next to the part's, also with `--extra`.
build_for = $(call build,$(call suites_of,$(1)) $(if $(findstring TestMine,$(value TEST))$(findstring --extra,$(value ARGS)$(2)),$(MY_TESTS)) \
	lab $(filter-out --extra,$(2)))
lab = exec $(call quoted,$(LAB_COMMAND)) test

# ISOLATE=1: every server, and every clerk, has a process of its own, and the tests' process holds none of the code under test. Two builds: the programs
# with that code, one for each lab, and the tests, in a copy of the workspace whose labs are those of tests/isolation/stand-ins.
ifneq ($(filter-out 0,$(value ISOLATE)),)
HOSTS_2 := raft-host
HOSTS_3 := kvraft-host
HOSTS_4A := shardctrler-host
HOSTS_4B := shardctrler-host shardkv-host
HOSTS_4 := $(HOSTS_4B)
hosts_of = $(or $(HOSTS_$(1)),$(HOSTS_$(number_of)))
JUDGE := $(SHARED)/with-labs/isolated
isolated = $(foreach crate,$(SOLUTIONS),$(crate)=tests/isolation/stand-ins/$(crate))
build_for = $(if $(call hosts_of,$(1)),,echo 'ISOLATE=1 goes with the tests of Labs 2 to 4 only' >&2; exit 2;) \
	$(call build,$(call hosts_of,$(1)) lab $(2)); \
	.ci/with-labs $(call quoted,$(JUDGE)/workspace) $(isolated) || exit 2; \
	CARGO_PROFILE_DEV_OPT_LEVEL=3 CARGO_BUILD_BUILD_DIR=$(call quoted,$(SHARED)) CARGO_TARGET_DIR=$(call quoted,$(JUDGE)/target) cargo build $$quiet \
		--manifest-path=$(call quoted,$(JUDGE)/workspace/Cargo.toml) --workspace \
		$(addprefix --bin ,$(call suites_of,$(1))) || exit 3
lab = export LAB_HOSTS=$(call quoted,$(BUILT)/debug) LAB_SUITES=$(call quoted,$(JUDGE)/target/debug); \
	exec $(call quoted,$(LAB_COMMAND)) test
endif
