// Searches for faults that cause a failure, starting at the time that is shown. The resulting
// schedule is added to the tree of tried schedules.
const FIND_BUTTON_LABEL = "find a fault from here", finder = element("find"), searched = element("searched");
/** @type {AbortController | null} Cancels the running search. */
let finding = null;
// Offer the search only for the `TestPlay` and `TestWorld` tests. Other tests inject their own
// faults, and may fail for a correct solution if we add more.
element("finding").hidden = element("save-all").hidden = !/^Test(Play|World)/.test(initialRunSettings.test);
finder.textContent = FIND_BUTTON_LABEL;
finder.addEventListener("click", () => (finding ? finding.abort() : findFault()));

// Stops the search and removes its verdict, which holds only for one schedule and one build.
function forgetSearch() {
  finding?.abort(OUTDATED_SEARCH);
  searched.textContent = "";
}
const OUTDATED_SEARCH = new Error("the schedule or the code has changed");

/** @typedef {{ schedule: string, failure: string }} FoundFailure */
async function findFault() {
  const begin = performance.now(), formatElapsedTime = () => `${Math.round((performance.now() - begin) / 1000)} s`;
  const updateStopButton = () => { finder.textContent = `stop (${formatElapsedTime()})`; };
  const buttonUpdateTimer = setInterval(updateStopButton, 250), { signal } = (finding = new AbortController());
  setPlaying(false);
  searched.textContent = "";
  updateStopButton();
  const found = await searchAndShowProgress(signal).catch((error) => {
    if (signal.reason === OUTDATED_SEARCH) searched.textContent = "";
    else searched.textContent = signal.aborted ? `Stopped after ${formatElapsedTime()}. ${searched.textContent}` : `The search failed: ${error.message}`;
  });
  clearInterval(buttonUpdateTimer);
  finding = null;
  finder.textContent = FIND_BUTTON_LABEL;
  updateButtonsThatNeedRun();
  if (found) await showFoundFailure(found);
}

// Follows the updates of `find.rs`, and returns the failure that the search has found, if any.
/** @type {(signal: AbortSignal) => Promise<FoundFailure | void>} */
async function searchAndShowProgress(signal) {
  const from = `From ${formatSeconds(playbackState.now)} on`, body = requestBodyOf(runRequest.lines, { at_ms: nextMillisecond() });
  for await (const { tried, found, nothing, failed } of updatesOf(await post("find", body, signal))) {
    signal.throwIfAborted();
    if (failed) throw new Error(failed);
    if (found) return found;
    searched.textContent = tried ? `${from}, ${tried}, none breaks an invariant.` : `${from}: ${nothing}.`;
  }
}

/** @type {(found: FoundFailure) => Promise<void>} */
async function showFoundFailure(found) {
  const faults = parseScheduleLines(found.schedule), failure = found.failure.split("\n")[0];
  await editScheduleAndRun(`found: ${faults.map(({ text }) => text).join(", and ")}`, (lines) => lines.push(...faults));
  searched.textContent = answer.failure ? `Found: ${failure}` : `Found a failure that did not recur in a replay: ${failure}`;
  if (data.suspects.length) goToEvent(data.suspects[0].at);
}
