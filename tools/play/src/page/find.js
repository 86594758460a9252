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

/** @typedef {{ tried?: string, found?: { schedule: string, failure: string }, nothing?: string, failed?: string }} News An update from `find.rs`. */
async function findFault() {
  const startScheduleIndex = current, begin = performance.now(), from = `From ${formatSeconds(playbackState.now)} on`;
  const formatElapsedTime = () => `${Math.round((performance.now() - begin) / 1000)} s`;
  const updateStopButton = () => { finder.textContent = `stop (${formatElapsedTime()})`; };
  const buttonUpdateTimer = setInterval(updateStopButton, 250), body = requestBodyOf(runRequest.lines, { at_ms: nextMillisecond() });
  setPlaying(false);
  finding = new AbortController();
  searched.textContent = "";
  updateStopButton();
  try {
    const response = await fetch("find", { method: "POST", body, signal: finding.signal });
    if (!response.ok) throw new Error(await response.text());
    for await (const news of updatesOf(response)) await handleSearchUpdate(news, startScheduleIndex, from);
  } catch (error) {
    searched.textContent = error.name === "AbortError" ? `Stopped after ${formatElapsedTime()}. ${searched.textContent}` : `The search failed: ${error.message || "lab play has exited"}`;
  }
  clearInterval(buttonUpdateTimer);
  finding = null;
  finder.textContent = FIND_BUTTON_LABEL;
  showSchedule();
}

/** Yields the update in each line of the response. @type {(response: Response) => AsyncGenerator<News>} */
async function* updatesOf(response) {
  const reader = response.body.getReader(), decoder = new TextDecoder();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + decoder.decode(part.value, { stream: true })).split("\n");
    rest = lines.pop();
    yield* lines.map((text) => JSON.parse(text));
  }
}

// Handles one update from the search. `begun` is the index in `tries` of the schedule that the
// search started from, and `from` describes its start time.
/** @type {(news: News, begun: number, from: string) => Promise<void>} */
async function handleSearchUpdate({ tried, found, nothing, failed }, begun, from) {
  if (failed) throw new Error(failed);
  if (tried) searched.textContent = `${from}, ${tried}, none breaks an invariant.`;
  if (nothing) searched.textContent = `${from}: ${nothing}.`;
  if (!found) return;
  const faults = parseScheduleLines(found.schedule), failure = found.failure.split("\n")[0];
  await enqueue(() => {
    // The user may have switched to another schedule during the search.
    current = begun;
    return runScheduleAndShowResult([...parseScheduleLines(triedSchedules[begun].text), ...faults], `found: ${faults.map(({ text }) => text).join(", and ")}`);
  });
  searched.textContent = answer.failure ? `Found: ${failure}` : `Found a failure that did not recur in a replay: ${failure}`;
  if (data.suspects.length) goToEvent(data.suspects[0].at);
}
