# Targets for work on the project itself; in a handout, too.

.PHONY: reuse test test-3-extra test-4-extra scenario verify fix bench debug-build

#= Do a lab

# Crates fit together only if one folder has built them all, so what is here goes. The fingerprints come last: without them cargo builds again what an interrupted
# copy has left. The list of a crate's sources begins with a whole path if the crate is a third party's, and with one in the workspace if it is ours: cargo
# compiles ours again, because they are missing.
## reuse          Take over the third-party crates that another copy of this workspace has built
#  FROM=folder
reuse:
	@[ -d $(call quoted,$(value FROM)/target/debug/deps) ] && ! [ $(call quoted,$(value FROM)/target) -ef $(call quoted,$(BUILT)) ] || { \
		echo 'FROM=folder is to be another copy of this workspace, which has run a test' >&2; exit 2; }
	@mkdir -p $(call quoted,$(BUILT)/debug) && cd $(call quoted,$(BUILT)/debug) && rm -rf .fingerprint build deps && mkdir deps
	@cd $(call quoted,$(value FROM)/target/debug/deps) && for sources in $$(grep -lE '^[^:]*\.d: /' *.d); do \
		crate=$${sources%.d}; for file in "$$crate".* "lib$$crate".*; do [ ! -e "$$file" ] || echo "$$file"; done; \
	done | xargs cp -a -t $(call quoted,$(BUILT)/debug/deps)
	@cd $(call quoted,$(value FROM)/target/debug) && cp -a build .fingerprint $(call quoted,$(BUILT)/debug)
	@echo 'The third-party crates are copied. The first test still builds those of this workspace.'

#= When a test fails

## scenario       A question of the lectures, played and drawn; without NAME the list
#  NAME=two-leaders  SEED=1  OUT=file
scenario:
	@$(call build,$(SUITES_2) $(SUITES_3) $(SUITES_4A) $(SUITES_4B) lab)
	@exec $(call quoted,$(LAB_COMMAND)) scenario $(call option,SEED,--seed) $(call option,OUT,--out) -- $(if $(value NAME),$(call quoted,$(value NAME)))

#= Work on this project

# The labs' tests, which cargo knows by their names as well, come last and together with the extra ones.
## test           Everything: unit tests, then all tests of all labs, the extra ones too
#  &runs
test:
	@$(ours_only)
	@$(if_moved)
	cargo test --workspace --no-fail-fast -- --skip ::Test
	@$(if $(CHECKS),$(MAKE) --no-print-directory $(CHECKS) TEST= ARGS=)
	@$(call build,$(SUITES) $(MY_TESTS) lab)
	@$(lab) $(runs) $(options) --extra $(call patterns,)

## verify         Check format, lints and documentation; changes nothing
verify:
	@$(ours_only)
	cargo fmt --all --check
	cargo clippy --workspace --all-targets $(addprefix --features=,$(REAL) $(ON_DISK)) --quiet -- -D warnings
	RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps $(addprefix --features=,$(REAL) $(ON_DISK)) --quiet

## fix            Let clippy and rustfmt repair what they can
fix:
	@$(ours_only)
	cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged --quiet
	cargo fmt --all

## test-3-extra   The extra tests of Lab 3
#  &runs
test-3-extra:
	@$(call build_for,3)
	@$(lab) $(runs) $(options) $(call patterns,3,'Test.*Strict3[AB]')

## test-4-extra   The extra tests of Lab 4
#  &runs
test-4-extra:
	@$(call build_for,4)
	@$(lab) $(runs) $(options) $(call patterns,4,'Test.*(Strict|Scripted)4[AB]')

## debug-build    All suites as a debugger wants them: target/debugger/debug/raft-suite debug TestBackup2B 4711
debug-build:
	@$(ours_only)
	@$(call build,lab)
	@exec $(call quoted,$(LAB_COMMAND)) debug --build-only

## bench          Measure: RPCs, commits per second, cost against log length
bench:
	@$(ours_only)
	cargo bench --workspace --bench '*'
	@$(if $(wildcard tests/real-servers/openraft),$(MAKE) --no-print-directory bench-peers ARGS=)
