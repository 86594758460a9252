# The labs of MIT's 6.824 in Rust. `make help` lists the targets, and `make help TARGET=test-2A`
# explains one target and its variables. The work is done by the build driver in tools/xtask.

SERVER_PARTS := 2A 2B 2C 2D 2 3A 3B 3 4A 4B 4
PARTS_TO_TEST := 1 $(SERVER_PARTS) labrpc labgob sim

TARGETS := help $(foreach verb,test soak watch,$(PARTS_TO_TEST:%=$(verb)-%)) \
	$(SERVER_PARTS:%=explore-%) $(addprefix play-,$(filter-out 2 3 4,$(SERVER_PARTS))) \
	doctor figure2 wc cluster hand-in reuse \
	hint logs view why shrink debug debug-build play scenario \
	handout grade grade-all statistics zoo \
	test test-all test-3-extra test-4-extra test-cluster test-disk test-fixtures \
	check-workspace check-grade check-zoo check-disks check-explore check-handout check-compat \
	verify fix lint-others docs torture bench bench-build bench-cluster bench-peers bench-engines

VARIABLES := AT BASE CHECK CLASS CLOCK CORPUS DATA DISK FAULTS FILE FROM INDEX ISOLATE JOBS \
	KVRAFT LAB LEVEL MINUTES NAME NOT OUT PART POLICY RAFT ROUNDS RUNS SCHEDULE SECONDS SEED \
	SERVER SHARD SHARDCTRLER SHARDKV STYLE SUBMISSION SUBMISSIONS TEST TRACE
# These names are common in the environment, so they count only on the command line.
VARIABLES += $(foreach name,PARTS TARGET,$(if $(filter command,$(origin $(name))),$(name)))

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
