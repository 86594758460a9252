# See and steer a run in the browser. Built only when asked for.

.PHONY: play $(WITH_SERVERS:%=play-%)
play_options = $(call option,SEED,--seed) $(call option,SCHEDULE,--schedule) $(ARGS)

#= Do a lab

## play-PART      Your servers on a stage in the browser: crash one, lose a message, see what happens
#  SEED=4711  SCHEDULE=file  ARGS=--no-browser
$(filter-out play-2 play-3 play-4,$(WITH_SERVERS:%=play-%)): play-%:
	@$(call build,$(call suites_of,$*) lab lab-play)
	@exec $(call quoted,$(LAB_COMMAND)) play $(play_options) -- $*

#= When a test fails

## play           The run of a test on the stage, in the browser
#  TEST=TestFigure8Unreliable2C SEED=4711  SCHEDULE=file
play:
	@test -n $(call quoted,$(value TEST)) || { \
		echo 'make play-2A, or make play TEST=TestName SEED=4711 [SCHEDULE=file]' >&2; exit 2; }
	@$(call build,$(if $(part_of_test),$(call suites_of,$(part_of_test)),$(SUITES)) lab lab-play)
	@exec $(call quoted,$(LAB_COMMAND)) play $(play_options) -- $(call quoted,$(value TEST))

# Any other part.
play-%:
	@echo $(call quoted,there is no part $* to play with: make play-2A is one) >&2; exit 2
