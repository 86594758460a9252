// The schedules that have been tried, and their outcomes. They form a tree, because the user can
// undo a change and try another.
/** @type {{ about: string, outcome: string, whole: string, isWrong: boolean, text: string, edition: number, parent: number }[]} */
const tries = [];
let current = -1;

// Adds the current schedule and its outcome to `tries` if it is new, and selects it. `about`
// describes the change, and `before` is the previous run.
function recordTriedSchedule(about, page, before) {
  const led = describeLeaders(), and = groupsOfServers().length > 1 ? ", " : ", then ", isKnown = data.states.length > 0, isSame = isKnown && before && before.leaders.join() === led.join();
  const leads = led.length > 3 ? `${led.length} leaders, finally ${lastItem(led)}` : led.length ? `leads: ${led.join(and)}` : isKnown ? "nobody leads" : "the leader is unknown";
  const failure = answer.failure?.split("\n")[0], outcome = failure ?? (isSame ? "the same servers lead" : leads);
  const known = tries.findIndex((one) => one.text === formatScheduleLines(order.lines) && one.edition === edition);
  if (known >= 0) current = known;
  else current = tries.push({ about, outcome, whole: failure ?? leads, isWrong: answer.failure !== null, text: formatScheduleLines(order.lines), edition, parent: current }) - 1;
  showTriedSchedules();
}

const depthInScheduleTree = (at) => (tries[at].parent < 0 ? 0 : 1 + depthInScheduleTree(tries[at].parent));
const hasUndo = () => current >= 0 && tries[current].parent >= 0;
const latestChildScheduleOf = (at) => tries.findLastIndex((one) => one.parent === at);
const hasRedo = () => latestChildScheduleOf(current) >= 0;
// Runs a tried schedule again. The function `which` returns its index in `tries`.
const rerunTriedSchedule = (which) => enqueue(() => {
  const at = which();
  return tries[at] && run(parseScheduleLines(tries[at].text), tries[at].about);
});

function showTriedSchedules() {
  element("tries").replaceChildren(...tries.map((one, at) => {
    const item = document.createElement("li"), button = createTextElement("button", `${one.about} `);
    const outcome = createTextElement("span", `→ ${one.outcome}`);
    outcome.className = one.isWrong ? "wrong" : "";
    button.append(outcome);
    button.setAttribute("aria-current", String(at === current));
    // Limit the indentation, so that there is room for the text.
    button.style.marginLeft = `${Math.min(depthInScheduleTree(at), 8) * 8}px`;
    button.addEventListener("click", () => rerunTriedSchedule(() => at));
    const other = createTextElement("button", "≠");
    Object.assign(other, { title: "Show when this run diverges from the current one", hidden: at === current });
    other.setAttribute("aria-label", `Compare with ${one.about}`);
    other.addEventListener("click", () => compareWithTriedRun(one));
    item.append(button, other);
    return item;
  }));
  element("compared").textContent = "";
  const { outcome, isWrong } = tries[current];
  element("outcome").textContent = isWrong ? `✕ ${outcome}` : "✓ no invariant is broken";
  element("outcome").className = isWrong ? "wrong" : "";
}

// Shows the time at which the current run diverges from `other`, and the outcomes of both. The
// other run is repeated for the comparison, but not shown.
const compareWithTriedRun = (other) => enqueue(async () => {
  const news = await runSchedule(parseScheduleLines(other.text)), here = data;
  loadRunData(news.data);
  const before = currentRunData();
  loadRunData(here);
  const parted = firstDifference(before);
  view.parted = parted === null ? null : plain[parted] ?? end.plain;
  const same = parted === null ? "Both runs are the same." : `The same until ${formatSeconds(view.parted)}.`;
  element("compared").textContent = `${same} Other run: ${other.whole}. Current run: ${tries[current].whole}.`;
  goToMoment(view.parted ?? stage.now);
  redraw();
});

element("undo").addEventListener("click", () => rerunTriedSchedule(() => tries[current]?.parent));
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

const scheduleFileName = () => `${played.test}.schedule`;
const replayCommand = () => `make test-${played.part} TEST=${played.test} SEED=${order.seed} ARGS='--schedule ${scheduleFileName()}'`;
const scheduleFileContents = () => `# ${replayCommand()}\n${formatScheduleLines(order.lines)}`;

element("copy").addEventListener("click", async () => {
  const text = `cat > ${scheduleFileName()} <<'END'\n${formatScheduleLines(order.lines)}END\n${replayCommand()}\n`;
  await navigator.clipboard.writeText(text);
  element("copy").textContent = "copied";
  setTimeout(() => { element("copy").textContent = "copy as command"; }, 1500);
});
element("save").addEventListener("click", () => download(scheduleFileName(), scheduleFileContents(), "text/plain"));
element("save-page").addEventListener("click", () => download(`${played.test}.html`, buildStandalonePage(), "text/html"));
element("save-all").addEventListener("click", async () => {
  element("kept").textContent = "Running every fault …";
  const reply = await fetchAllRuns().then((runs) => { download(`${played.test}.html`, buildStandalonePage(runs), "text/html"); return ""; }, (error) => `Not saved: ${error.message}`);
  element("kept").textContent = reply;
});

// Fetches one run for each fault that can be added, so that a saved page can offer those faults.
async function fetchAllRuns() {
  const response = await fetch("all-runs", { method: "POST", body: requestBodyOf(order.lines, { faults: 1 }) }), runs = await response.text();
  if (!response.ok) throw new Error(runs);
  return runs;
}

// Asks for a name before the run is saved as a test.
const naming = element("naming"), testName = element("test-name");
element("save-test").addEventListener("click", () => {
  naming.hidden = !naming.hidden;
  testName.value ||= lastItem(order.lines)?.text.split(": ").pop() ?? "no faults";
  testName.select();
});
naming.addEventListener("submit", async (event) => {
  event.preventDefault();
  const response = await fetch("test", { method: "POST", body: requestBodyOf(order.lines, { name: testName.value }) }), reply = await response.text();
  element("kept").textContent = response.ok ? `Saved. To run it: ${reply}` : `Not saved: ${reply}`;
  naming.hidden = response.ok;
});

// Returns a copy of this page that opens with the current run. `runs` holds the runs that can
// follow it.
function buildStandalonePage(runs = "") {
  const copy = /** @type {HTMLElement} */ (document.documentElement.cloneNode(true)), safe = (value) => JSON.stringify(value).replaceAll("<", "\\u003c");
  copy.querySelector("#data").textContent = safe(data);
  copy.querySelector("#played").textContent = safe({ ...played, schedule: formatScheduleLines(order.lines), outline: { ...currentStep(), next: [] }, answer, moment: stage.now, isSaved: true });
  copy.querySelector("#runs").textContent = runs;
  for (const id of ["errors", "lines", "tries", "scene", "topics", "servers", "clients", "what", "searched"]) copy.querySelector(`#${id}`).replaceChildren();
  return `<!DOCTYPE html>\n${copy.outerHTML}`;
}
