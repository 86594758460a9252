// The schedules that have been tried, and their outcomes. They form a tree, because the user can
// undo a change and try another.
/** @type {{ about: string, outcome: string, whole: string, isWrong: boolean, text: string, edition: number, parent: number }[]} */
const triedSchedules = [];
let current = -1;

// Adds the current schedule and its outcome to `tries` if it is new, and selects it. `about`
// describes the change, and `before` is the previous run.
function recordTriedSchedule(about, page, before) {
  const leaderDescriptions = describeLeaders(), and = groupsOfServers().length > 1 ? ", " : ", then ", isKnown = data.states.length > 0, isSame = isKnown && before && before.leaders.join() === leaderDescriptions.join();
  const leadersSummary = leaderDescriptions.length > 3 ? `${leaderDescriptions.length} leaders, finally ${lastItem(leaderDescriptions)}` : leaderDescriptions.length ? `leads: ${leaderDescriptions.join(and)}` : isKnown ? "nobody leads" : "the leader is unknown";
  const failure = answer.failure?.split("\n")[0], outcome = failure ?? (isSame ? "the same servers lead" : leadersSummary);
  const existingIndex = triedSchedules.findIndex((one) => one.text === formatScheduleLines(runRequest.lines) && one.edition === edition);
  if (existingIndex >= 0) current = existingIndex;
  else current = triedSchedules.push({ about, outcome, whole: failure ?? leadersSummary, isWrong: answer.failure !== null, text: formatScheduleLines(runRequest.lines), edition, parent: current }) - 1;
  showTriedSchedules();
}

const depthInScheduleTree = (at) => (triedSchedules[at].parent < 0 ? 0 : 1 + depthInScheduleTree(triedSchedules[at].parent));
const hasUndo = () => current >= 0 && triedSchedules[current].parent >= 0;
const latestChildScheduleOf = (at) => triedSchedules.findLastIndex((one) => one.parent === at);
const hasRedo = () => latestChildScheduleOf(current) >= 0;
// Runs a tried schedule again. The function `which` returns its index in `tries`.
const rerunTriedSchedule = (which) => enqueue(() => {
  const at = which();
  return triedSchedules[at] && runScheduleAndShowResult(parseScheduleLines(triedSchedules[at].text), triedSchedules[at].about);
});

function showTriedSchedules() {
  element("tries").replaceChildren(...triedSchedules.map((one, at) => {
    const item = document.createElement("li"), button = createTextElement("button", `${one.about} `);
    const outcome = createTextElement("span", `→ ${one.outcome}`);
    outcome.className = one.isWrong ? "wrong" : "";
    button.append(outcome);
    button.setAttribute("aria-current", String(at === current));
    // Limit the indentation, so that there is room for the text.
    button.style.marginLeft = `${Math.min(depthInScheduleTree(at), 8) * 8}px`;
    button.addEventListener("click", () => rerunTriedSchedule(() => at));
    const compareButton = createTextElement("button", "≠");
    Object.assign(compareButton, { title: "Show when this run diverges from the current one", hidden: at === current });
    compareButton.setAttribute("aria-label", `Compare with ${one.about}`);
    compareButton.addEventListener("click", () => compareWithTriedRun(one));
    item.append(button, compareButton);
    return item;
  }));
  element("compared").textContent = "";
  const { outcome, isWrong } = triedSchedules[current];
  element("outcome").textContent = isWrong ? `✕ ${outcome}` : "✓ no invariant is broken";
  element("outcome").className = isWrong ? "wrong" : "";
}

// Shows the time at which the current run diverges from `other`, and the outcomes of both. The
// other run is repeated for the comparison, but not shown.
const compareWithTriedRun = (other) => enqueue(async () => {
  const otherRunResult = await runSchedule(parseScheduleLines(other.text)), here = data;
  loadRunData(otherRunResult.data);
  const otherRunData = currentRunData();
  loadRunData(here);
  const firstDifferingEvent = firstDifference(otherRunData);
  view.parted = firstDifferingEvent === null ? null : plain[firstDifferingEvent] ?? end.plain;
  const comparisonText = firstDifferingEvent === null ? "Both runs are the same." : `The same until ${formatSeconds(view.parted)}.`;
  element("compared").textContent = `${comparisonText} Other run: ${other.whole}. Current run: ${triedSchedules[current].whole}.`;
  goToMoment(view.parted ?? playbackState.now);
  redraw();
});

element("undo").addEventListener("click", () => rerunTriedSchedule(() => triedSchedules[current]?.parent));
element("redo").addEventListener("click", () => rerunTriedSchedule(() => latestChildScheduleOf(current)));
Object.assign(KEYBOARD_SHORTCUTS, { u: () => element("undo").click(), r: () => element("redo").click() });

// --- Saving ---

function download(name, text, kind) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type: kind }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 1000);
}

const scheduleFileName = () => `${initialRunSettings.test}.schedule`;
const replayCommand = () => `make test-${initialRunSettings.part} TEST=${initialRunSettings.test} SEED=${runRequest.seed} ARGS='--schedule ${scheduleFileName()}'`;
const scheduleFileContents = () => `# ${replayCommand()}\n${formatScheduleLines(runRequest.lines)}`;

element("copy").addEventListener("click", async () => {
  const text = `cat > ${scheduleFileName()} <<'END'\n${formatScheduleLines(runRequest.lines)}END\n${replayCommand()}\n`;
  await navigator.clipboard.writeText(text);
  element("copy").textContent = "copied";
  setTimeout(() => { element("copy").textContent = "copy as command"; }, 1500);
});
element("save").addEventListener("click", () => download(scheduleFileName(), scheduleFileContents(), "text/plain"));
element("save-page").addEventListener("click", () => download(`${initialRunSettings.test}.html`, buildStandalonePage(), "text/html"));
element("save-all").addEventListener("click", async () => {
  element("kept").textContent = "Running every fault …";
  const errorText = await fetchAllRuns().then((runs) => { download(`${initialRunSettings.test}.html`, buildStandalonePage(runs), "text/html"); return ""; }, (error) => `Not saved: ${error.message}`);
  element("kept").textContent = errorText;
});

// Fetches one run for each fault that can be added, so that a saved page can offer those faults.
async function fetchAllRuns() {
  const response = await fetch("all-runs", { method: "POST", body: requestBodyOf(runRequest.lines, { faults: 1 }) }), runs = await response.text();
  if (!response.ok) throw new Error(runs);
  return runs;
}

// Asks for a name before the run is saved as a test.
const testNameForm = element("naming"), testName = element("test-name");
element("save-test").addEventListener("click", () => {
  testNameForm.hidden = !testNameForm.hidden;
  testName.value ||= lastItem(runRequest.lines)?.text.split(": ").pop() ?? "no faults";
  testName.select();
});
testNameForm.addEventListener("submit", async (event) => {
  event.preventDefault();
  const response = await fetch("test", { method: "POST", body: requestBodyOf(runRequest.lines, { name: testName.value }) }), reply = await response.text();
  element("kept").textContent = response.ok ? `Saved. To run it: ${reply}` : `Not saved: ${reply}`;
  testNameForm.hidden = response.ok;
});

// Returns a copy of this page that opens with the current run. `runs` holds the runs that can
// follow it.
function buildStandalonePage(runs = "") {
  const copy = /** @type {HTMLElement} */ (document.documentElement.cloneNode(true)), safe = (value) => JSON.stringify(value).replaceAll("<", "\\u003c");
  copy.querySelector("#data").textContent = safe(data);
  copy.querySelector("#played").textContent = safe({ ...initialRunSettings, schedule: formatScheduleLines(runRequest.lines), outline: { ...currentStep(), next: [] }, answer, moment: playbackState.now, isSaved: true });
  copy.querySelector("#runs").textContent = runs;
  for (const id of ["errors", "lines", "tries", "scene", "topics", "servers", "clients", "what", "searched"]) copy.querySelector(`#${id}`).replaceChildren();
  return `<!DOCTYPE html>\n${copy.outerHTML}`;
}
