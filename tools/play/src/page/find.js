// A fault that breaks something, looked for from the moment on that is shown: what is found is a branch like any other.
const FIND = "find a fault from here", finder = element("find"), searched = element("searched");
/** @type {AbortController | null} What ends the search that goes on. */
let finding = null;
// Other tests do things themselves that no fault may come between.
element("finding").hidden = element("save-all").hidden = !/^Test(Play|World)/.test(played.test);
finder.textContent = FIND;
finder.addEventListener("click", () => (finding ? finding.abort() : findFault()));

/** @typedef {{ tried?: string, found?: { schedule: string, failure: string }, nothing?: string, failed?: string }} News What `find.rs` says. */
async function findFault() {
  const begun = current, begin = performance.now(), from = `From ${seconds(stage.now)} on`;
  const passed = () => `${Math.round((performance.now() - begin) / 1000)} s`;
  const tick = () => { finder.textContent = `stop (${passed()})`; };
  const clock = setInterval(tick, 250), body = bodyOf(order.lines, { at_ms: nextMoment() });
  setPlaying(false);
  finding = new AbortController();
  searched.textContent = "";
  tick();
  try {
    const response = await fetch("find", { method: "POST", body, signal: finding.signal });
    if (!response.ok) throw new Error(await response.text());
    for await (const news of newsOf(response)) await hear(news, begun, from);
  } catch (error) {
    searched.textContent = error.name === "AbortError" ? `Stopped after ${passed()}. ${searched.textContent}` : `No search: ${error.message || "lab play has ended"}`;
  }
  clearInterval(clock);
  finding = null;
  finder.textContent = FIND;
  showLines();
}

/** One line for each piece of news. @type {(response: Response) => AsyncGenerator<News>} */
async function* newsOf(response) {
  const reader = response.body.getReader(), decoder = new TextDecoder();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + decoder.decode(part.value, { stream: true })).split("\n");
    rest = lines.pop();
    yield* lines.map((text) => JSON.parse(text));
  }
}

/** @type {(news: News, begun: number, from: string) => Promise<void>} */
async function hear({ tried, found, nothing, failed }, begun, from) {
  if (failed) throw new Error(failed);
  if (tried) searched.textContent = `${from}, ${tried}, none breaks an invariant.`;
  if (nothing) searched.textContent = `${from}: ${nothing}.`;
  if (!found) return;
  const faults = linesOf(found.schedule), failure = found.failure.split("\n")[0];
  await inTurn(() => {
    // Something else may have been tried meanwhile.
    current = begun;
    return run([...linesOf(tries[begun].text), ...faults], `found: ${faults.map(({ text }) => text).join(", and ")}`);
  });
  searched.textContent = answer.failure ? `Found: ${failure}` : `Found, but not when it is done again: ${failure}`;
  if (data.suspects.length) goTo(data.suspects[0].at);
}
