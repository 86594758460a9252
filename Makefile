# The labs of MIT's 6.824 in Rust. These commands test the labs of Spring 2022:
#
#   make test-1                       MapReduce
#   make test-2A to make test-2D      Raft
#   make test-3A and make test-3B     the key/value service
#   make test-4A and make test-4B     the shard controller and the sharded service
#
# `make help` lists the targets of this workspace, including those of Spring 2026, and
# `make help TARGET=next` explains one. The work is done by the build driver in tools/xtask.

# Returns the values of one field in the table of labs. They let a shell complete target names.
column = $(shell sed -n 's/^ *$(1): //p' tools/course/src/lib.rs | tr -cs 'A-Za-z0-9' ' ')
LAB_PARTS := $(call column,parts)
NUMBERS := $(filter 2 3 4,$(call column,number))
SERVER_PARTS := $(filter 2% 3% 4% raft1,$(LAB_PARTS))
SIMULATED_PARTS := $(filter-out 1 mr labrpc labgob sim,$(LAB_PARTS))

TARGETS := help $(sort $(foreach verb,test soak watch,$(addprefix $(verb)-,$(LAB_PARTS) $(NUMBERS))) \
	$(addprefix explore-,$(SIMULATED_PARTS) $(NUMBERS)) $(addprefix play-,$(SERVER_PARTS))) \
	all $(foreach name,$(call column,course_targets),$(name) $(name)-build) \
	doctor figure2 wc cluster hand-in next watch progress reuse \
	hint logs view why shrink debug debug-build play scenario \
	handout update grade grade-all statistics zoo \
	test test-all test-cluster test-disk test-fixtures test-tools \
	check-workspace check-grade check-zoo check-disks check-explore check-handout \
	check-rule verify fix lint-others docs torture bench bench-build bench-cluster bench-peers bench-engines

TYPED := $(foreach name,$(.VARIABLES),$(if $(filter command,$(origin $(name))),$(name)))
VARIABLES := AT BASE CHECK CLASS CLOCK CORPUS DATA DISK FAULTS FILE FROM GUIDANCE INDEX ISOLATE JOBS \
	LAB LEVEL MINUTES NOT OUT PART POLICY ROUNDS RULE RUNS SCHEDULE SECONDS SEED \
	SERVER SHARD STYLE SUBMISSION SUBMISSIONS TEST TRACE
# RAFT, KVRAFT, SHARDCTRLER, SHARDKV and others are named after the crates that they replace.
VARIABLES += $(shell echo $(call column,solution) | tr a-z A-Z)
# These names are common in the environment, so they count only on the command line. RUN also
# counts in the environment if it is an option of `go test`.
VARIABLES += $(filter ALL NAME PARTS TARGET,$(TYPED))
VARIABLES += $(if $(filter RUN,$(TYPED))$(filter -run% -count% -v,$(value RUN)),RUN)
# The course's `VERB=` turns verbose output off, but the driver treats an empty value as unset.
ifeq ($(origin VERB),command line)
override VERB := $(or $(VERB),-v=false)
VARIABLES += VERB
endif
# The driver checks the other names on the command line for typing errors. RACE is the course's.
UNKNOWN := $(strip $(filter-out $(VARIABLES) ARGS RACE,$(TYPED)))
VARIABLES += UNKNOWN

# Each variable reaches the driver as one argument, unchanged. The shell splits ARGS.
quote = '$(subst ','\'',$(1))'
settings = $(foreach name,$(VARIABLES),$(if $(value $(name)),$(call quote,$(name)=$(value $(name)))))
driver = exec $(SHELL) tools/xtask/run $(call quote,$@) $(settings) -- $(ARGS)

SHELL := /bin/sh
# Each target uses all cores by itself, so `make -j` would only mix up the output.
.NOTPARALLEL:
.PHONY: $(TARGETS)

$(TARGETS):
	@$(driver)

# The driver explains what is wrong with any other target.
.DEFAULT:
	@$(driver)
