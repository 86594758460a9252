// The schedules that have been tried, and their outcomes. They form a tree, because the user can
// undo a change and try another.
/**
 * `build` is the number of the build whose code produced the outcome.
 * @type {{ about: string, outcome: string, isWrong: boolean, text: string, build: number, parent: number }[]}
 */
const triedSchedules = [];
let current = -1;
// The indexes of the schedules in the order in which they were shown. Undo and redo move `position`.
let visits = { indexes: [], position: -1 };

// Describes who led in the displayed run, and until when.
function describeLeaders() {
  if (!data.states.length) return "the leader is unknown";
  const leaders = spans.filter((span) => span.kind === "leader"), last = leaders.filter(({ to }) => to === null);
  const describe = ({ lane, term, to }) => `${shortServerName(lane)} in term ${term}${to === null ? "" : ` until ${formatSeconds(ev.t[to])}`}`;
  if (leaders.length > 3) return `${leaders.length} leaders; at the end ${last.map(describe).join(", ") || "nobody"}`;
  return leaders.length ? `leads: ${leaders.map(describe).join(", ")}${last.length ? "" : "; at the end nobody"}` : "nobody leads";
}

const describeSkip = () => answer.skipped && `skipped: ${answer.skipped}`;

// Records the outcome of the current schedule with the code of this build, and selects it. If the
// schedule is new, `about` describes the change that led to it.
function recordTriedSchedule(about, build) {
  const text = formatScheduleLines(runRequest.lines), existingIndex = triedSchedules.findIndex((one) => one.text === text);
  const outcome = answer.error ? `not run, because line ${answer.error.line} is invalid` : answer.failure?.split("\n")[0] ?? describeSkip() ?? describeLeaders();
  const result = { outcome, isWrong: answer.failure !== null, build };
  current = existingIndex >= 0 ? existingIndex : triedSchedules.push({ about, text, parent: current, ...result }) - 1;
  Object.assign(triedSchedules[current], result);
  if (visits.indexes[visits.position] !== current) visits.indexes.splice(++visits.position, Infinity, current);
  showTriedSchedules();
  if (!isSaved) storeTriedSchedules();
}

// The tab keeps the tried schedules across a reload. The address differs for each `lab play`.
const STORAGE_KEY = `tried schedules at ${location.pathname}`;
function storeTriedSchedules() {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify({ triedSchedules, current, visits, buildNumber, isCodeBuilt }));
  } catch {
    // The user has turned storage off, or it is full. Only a reload is affected.
  }
}

/** @type {() => { triedSchedules: typeof triedSchedules, current: number, visits: typeof visits, buildNumber: number, isCodeBuilt: boolean } | null} */
function loadTriedSchedules() {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY));
  } catch {
    return null;
  }
}

const depthInScheduleTree = (at) => (triedSchedules[at].parent < 0 ? 0 : 1 + depthInScheduleTree(triedSchedules[at].parent));
const hasUndo = () => visits.position > 0;
const hasRedo = () => visits.position + 1 < visits.indexes.length;
// Runs the tried schedule with this index again.
const runTriedSchedule = (at) => runScheduleAndShowResult(parseScheduleLines(triedSchedules[at].text), triedSchedules[at].about);

function showTriedSchedules() {
  element("tries").replaceChildren(...triedSchedules.map((one, at) => {
    const item = document.createElement("li"), button = createTextElement("button", `${one.about} `);
    const isOutdated = one.build !== buildNumber, outcome = createTextElement("span", `→ ${isOutdated ? "with earlier code: " : ""}${one.outcome}`);
    outcome.className = isOutdated ? "outdated" : one.isWrong ? "wrong" : "";
    button.append(outcome);
    button.setAttribute("aria-current", String(at === current));
    // Limit the indentation, so that there is room for the text.
    button.style.marginLeft = `${Math.min(depthInScheduleTree(at), 8) * 8}px`;
    button.addEventListener("click", () => enqueue(() => runTriedSchedule(at)));
    const compareButton = createTextElement("button", "≠");
    Object.assign(compareButton, { title: "Show when this run diverges from the current one", hidden: at === current });
    compareButton.setAttribute("aria-label", `Compare with ${one.about}`);
    compareButton.addEventListener("click", () => compareWithTriedRun(one));
    item.append(button, compareButton);
    return item;
  }));
  element("compared").textContent = "";
  const { outcome, isWrong, build } = triedSchedules[current];
  if (answer.error) showPendingOutcome(`Line ${answer.error.line} is invalid, so the picture shows an earlier run.`);
  else if (build !== buildNumber) showPendingOutcome("The code has changed since this run.");
  else if (isWrong) showOutcome(`✕ ${outcome}`, "wrong");
  else showOutcome(describeSkip() ?? "✓ no invariant is broken", answer.skipped ? "skipped" : "");
  showOtherSuspects();
}

// Lists the wrong events, except those that only repeat the verdict.
function showOtherSuspects() {
  if (answer.error) return;
  const verdict = answer.failure?.split("\n")[0];
  const others = data.suspects.filter(({ at, why }) => !verdict || (at !== data.failure && !verdict.includes(why.replace(/…$/, ""))));
  element("failure").textContent = others.map(describeSuspect).join("\n");
  element("failure").hidden = !others.length;
}

// Shows the verdict. With the class `pending`, the picture is marked as outdated.
function showOutcome(text, className) {
  Object.assign(element("outcome"), { textContent: text, className });
  document.body.classList.toggle("outdated", className === "pending");
  updateButtonsThatNeedRun();
}
// Says why there is no verdict on the current schedule and code.
const showPendingOutcome = (why) => showOutcome(why, "pending");

// Shows the time at which the current run diverges from `other`, and the outcomes of both. The
// other run is repeated for the comparison, but not shown.
const compareWithTriedRun = (other) => enqueue(async () => {
  element("compared").textContent = await describeDivergence(other).catch((error) => `Not compared: ${error.message}`);
});

async function describeDivergence(other) {
  const otherRun = await runSchedule(parseScheduleLines(other.text)), here = data;
  if (answer.error || otherRun.answer.error) throw new Error("one of the schedules has an invalid line");
  loadRunData(otherRun.data);
  const otherRunData = currentRunData(), otherOutcome = otherRun.answer.failure?.split("\n")[0] ?? describeLeaders();
  loadRunData(here);
  const firstDifferingEvent = firstDifference(otherRunData);
  view.parted = firstDifferingEvent === null ? null : plain[firstDifferingEvent] ?? end.plain;
  goToMoment(view.parted ?? playbackState.now);
  redraw();
  const comparisonText = firstDifferingEvent === null ? "Both runs are the same." : `The same until ${formatSeconds(view.parted)}.`;
  return `${comparisonText} Other run: ${otherOutcome}. Current run: ${triedSchedules[current].outcome}.`;
}

// Shows the schedule that was shown before (-1) or after (1) the current one.
const revisit = (by) => enqueue(async () => {
  const at = visits.indexes[visits.position + by];
  if (at === undefined) return;
  visits.position += by;
  await runTriedSchedule(at);
  // The run fails if `lab play` has exited.
  if (current !== at) { visits.position -= by; showSchedule(); }
});
element("undo").addEventListener("click", () => revisit(-1));
element("redo").addEventListener("click", () => revisit(1));
Object.assign(KEYBOARD_SHORTCUTS, { u: () => element("undo").click(), r: () => element("redo").click() });
