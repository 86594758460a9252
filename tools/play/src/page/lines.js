// Shows and edits the schedule, which has a line for each fault and each client call. Every change
// repeats the run from its beginning.
/**
 * @typedef {{ text: string, isOn: boolean }} Line
 * @typedef {{ line: string, kind: "done" | "refused" | "waiting" | "interrupted" | "never" | "unknown", text: string }} LineResult
 * @typedef {{ failure: string | null, skipped: string | null, results: LineResult[], error: { line: number, why: string } | null, stage: StageFacts, milliseconds: number }} Answer
 *   The result of a run, from `program.rs`.
 * @type {{ test: string, part: string, seed: string, schedule: string, answer: Answer, randomDecisions: string, testCommand: string,
 *   outline: Step, isSaved: boolean, moment: number | null, offered: { restarts: boolean, requests: boolean, raft_commands: boolean } }}
 */
const initialRunSettings = JSON.parse(element("played").textContent);
// The seed and the schedule of the current run.
/** @type {{ seed: string, lines: Line[] }} */
const runRequest = { seed: initialRunSettings.seed, lines: parseScheduleLines(initialRunSettings.schedule) };
let answer = initialRunSettings.answer;

/** @type {(text: string) => Line[]} */
function parseScheduleLines(text) {
  return text.split("\n").map((one) => one.trim()).filter(Boolean)
    // The server has removed all comments, except for the lines that are switched off.
    .map((one) => (one.startsWith("#") ? { text: one.replace(/^#\s*/, ""), isOn: false } : { text: one, isOn: true }));
}

const formatScheduleLines = (lines) => lines.map(({ text, isOn }) => `${isOn ? "" : "# "}${text}\n`).join("");

// Returns the JSON body of a request to the server. The seed is inserted as text, because it may be
// too large for a JavaScript number.
const requestBodyOf = (lines, more = {}) => `{"seed":${runRequest.seed},${JSON.stringify({ schedule: formatScheduleLines(lines), ...more }).slice(1)}`;

// Changes are queued, so that each starts from the schedule that the previous one produced.
let turn = Promise.resolve();
const enqueue = (work) => (turn = turn.catch(() => {}).then(work));

// Resolves once no click is in progress. The page must not change between the press and the release
// of a button, or the click would be lost. A press often starts a run, by ending the edit of a line.
let clickOver = Promise.resolve();
window.addEventListener("pointerdown", () => {
  const listening = new AbortController();
  clickOver = new Promise((done) => {
    // The click follows the release at once, so wait for the next task.
    const finish = () => { listening.abort(); setTimeout(done); };
    for (const name of ["pointerup", "pointercancel", "contextmenu"]) window.addEventListener(name, finish, { capture: true, signal: listening.signal });
    window.addEventListener("blur", finish, { signal: listening.signal });
  });
}, true);

// A double click acts once. Only undo, redo, − and + are meant to be clicked in quick succession.
document.addEventListener("click", (event) => {
  if (event.detail <= 1 || !(/** @type {Element} */ (event.target)).closest("#script button:not(.group > *), #choices button")) return;
  event.preventDefault();
  event.stopPropagation();
}, true);

/** @type {AbortController | null} Cancels the run that the page is waiting for. */
let runInProgress = null;

// Runs the schedule, and starts over if the code is rebuilt meanwhile. The result's `build` is -1 if
// the code was older than the files.
async function runWithNewestCode(lines) {
  for (;;) {
    const { signal } = (runInProgress = new AbortController()), build = isCodeBuilt ? buildNumber : -1;
    try {
      return { ...(await runSchedule(lines, signal)), build };
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }
}

const RUNNING = "running …";
// Runs the schedule and shows the result. `about` describes the change, and `at` returns the time
// to show.
async function runScheduleAndShowResult(lines, about, at = () => playbackState.now) {
  const startTime = performance.now();
  await clickOver;
  forgetSearch();
  if (!isSaved) showPendingOutcome(RUNNING);
  try {
    const runResult = await runWithNewestCode(lines);
    await clickOver;
    forgetFailureToSave();
    runRequest.lines = lines;
    answer = runResult.answer;
    shownRun = runResult.number ?? 0;
    if (runResult.data) showRun(runResult.data, at);
    recordTriedSchedule(about, runResult.build);
    document.addEventListener("drawn", () => { document.body.dataset.latency = String(Math.round(performance.now() - startTime)); }, { once: true });
  } catch (error) {
    showPendingOutcome(`The change was not run: ${error.message}`);
  }
  showSchedule();
}

// Returns the data of the current run that is needed to compare it with another.
const currentRunData = () => ({ ev, strings, COUNT, plain, lanes: data.lanes });

// Replaces the current run with a new one.
function showRun(page, at) {
  const previousRun = currentRunData(), looked = [view.left, view.left + (view.width - GUTTER_WIDTH) / view.scale];
  const isNear = !view.fold && looked[1] - looked[0] < end.plain;
  loadRunData(page);
  stageFacts = answer.stage;
  indexRunEvents();
  const firstDifferingEvent = firstDifference(previousRun);
  view.parted = firstDifferingEvent === null ? null : plain[firstDifferingEvent] ?? end.plain;
  updatePageHeader();
  updateFilterCheckboxes();
  layOutLanes();
  // If the servers are the same, keep their elements, so that the keyboard focus stays where it is.
  if (areSameLanes(previousRun.lanes, data.lanes)) clearStage(); else buildStage();
  // Keep the zoom level if the user has zoomed in.
  if (isNear) showRange(looked[0], looked[1]); else showWholeRun();
  goToMoment(at());
}

const areSameLanes = (some, others) => some.length === others.length && some.every(({ name, group }, at) => name === others[at].name && group === others[at].group);

// Returns the first event that differs from the previous run, or null if none does.
function firstDifference(before) {
  const isSameEvent = (at) => before.ev.t[at] === ev.t[at] && before.ev.lane[at] === ev.lane[at]
    && ["name", "label", "detail"].every((column) => before.strings[before.ev[column][at]] === strings[ev[column][at]]);
  for (let at = 0; at < Math.max(COUNT, before.COUNT); at++) if (at >= COUNT || at >= before.COUNT || !isSameEvent(at)) return at;
  return null;
}

// Applies `edit` to a copy of the list of lines, and runs the result. See `runScheduleAndShowResult`
// for `about` and `at`.
const editScheduleAndRun = (about, edit, at) => enqueue(() => {
  const lines = [...runRequest.lines];
  edit(lines);
  return runScheduleAndShowResult(lines, about, at);
});

// Replaces each of `lines` with any number of others. Does nothing if earlier changes have removed
// them all.
/** @type {(about: string, lines: Line[], replace: (line: Line) => Line[]) => Promise<void>} */
const replaceLinesAndRun = (about, lines, replace) => enqueue(() => runRequest.lines.some((one) => lines.includes(one))
  && runScheduleAndShowResult(runRequest.lines.flatMap((one) => (lines.includes(one) ? replace(one) : [one])), about));
const withLineReplaced = (line, others) => runRequest.lines.flatMap((one) => (one === line ? others : [one]));

const prefersReducedMotion = window.matchMedia("(prefers-reduced-motion: reduce)");
// Adds lines to the schedule and resumes playback to show their effect, unless the user prefers
// reduced motion.
async function addLinesAndRun(about, added = parseScheduleLines(about)) {
  closeMenu();
  // A saved page may apply the action at another time, and a step may start later. In both cases,
  // jump to the time at which the new run diverges from the previous one.
  function timeToShow() {
    // A refused request may change nothing but the length of the run.
    if (view.parted === null || answer.results.at(-1)?.kind === "refused" && !isSaved) return playbackState.now;
    // Without playback, show the first effect at once.
    if (prefersReducedMotion.matches) return view.parted;
    return isSaved || added.length > 1 ? view.parted - 1 : playbackState.now;
  }
  await editScheduleAndRun(about, (lines) => lines.push(...added), timeToShow);
  // Show the new line's result, and the request field below it, without scrolling the whole page.
  const hiddenPixels = element("lines").getBoundingClientRect().bottom + 34 - document.querySelector("#script footer").getBoundingClientRect().top;
  element("script").scrollTop += Math.max(0, hiddenPixels);
  if (!answer.error && !prefersReducedMotion.matches) setPlaying(true);
}

// For tests that do not fix the number of servers, a line of the schedule sets it.
const SERVERS_MAX = 15, hasSize = initialRunSettings.test.startsWith("TestPlay") && initialRunSettings.part !== "4B";
// Changes the number of servers by `by`.
async function changeServerCount(by) {
  await editScheduleAndRun(by > 0 ? "one more server" : "one server fewer", (lines) => {
    const text = `servers: ${serverLanes().length + by}`, place = lines.findIndex((one) => one.isOn && /^servers:/i.test(one.text));
    if (place >= 0) lines[place] = { text, isOn: true }; else lines.unshift({ text, isOn: true });
  });
  goToMoment(initialDisplayTime());
}
element("fewer").addEventListener("click", () => changeServerCount(-1));
element("more").addEventListener("click", () => changeServerCount(1));

function showSchedule() {
  const serverCount = serverLanes().length;
  element("size").hidden = !hasSize || isSaved;
  element("count").textContent = `${serverCount} server${serverCount === 1 ? "" : "s"}`;
  element("fewer").disabled = serverCount <= 1;
  element("more").disabled = serverCount >= SERVERS_MAX;
  showScheduleLines();
  element("empty").hidden = runRequest.lines.length > 0;
  updateButtonsThatNeedRun();
  showSteps();
  element("undo").disabled = !hasUndo();
  element("redo").disabled = !hasRedo();
}

// Enables the buttons that act on the displayed run, if it belongs to the schedule and the code.
function updateButtonsThatNeedRun() {
  const isOutdated = document.body.classList.contains("outdated");
  // These buttons wait for a run that is in progress.
  const isRunning = element("outcome").textContent === RUNNING;
  for (const button of document.querySelectorAll("#keeping button")) button.toggleAttribute("disabled", isOutdated && !isRunning);
  // A search would only find the failure that the run already has.
  finder.disabled = !finding && (isOutdated || answer.failure !== null);
}

// The number of characters in a row of a schedule line, for browsers that cannot fit a field to its
// text.
const LINE_ROW_CHARACTERS = 34;

/** @type {WeakMap<Line, HTMLLIElement>} */
const lineElements = new WeakMap();

// Shows each line with its result. An unchanged line keeps its element, because the user may be
// typing in it.
function showScheduleLines() {
  const list = element("lines"), focused = /** @type {HTMLElement} */ (document.activeElement), results = [...answer.results];
  const items = runRequest.lines.map((line) => lineElements.get(line) ?? lineElements.set(line, createScheduleLineElement(line)).get(line));
  [...list.children].filter((item) => !items.includes(item)).forEach((item) => item.remove());
  runRequest.lines.forEach((line, place) => {
    if (list.children[place] !== items[place]) list.insertBefore(items[place], list.children[place] ?? null);
    // A saved page may have recorded the lines in another order.
    const found = line.isOn ? results.findIndex((result) => result.line === line.text) : -1;
    updateScheduleLineElement(items[place], line, place, found < 0 ? null : results.splice(found, 1)[0]);
  });
  if (list.contains(focused)) focused.focus();
}

/** @type {(line: Line) => HTMLLIElement} */
function createScheduleLineElement(line) {
  const { text, isOn } = line;
  const item = document.createElement("li"), box = document.createElement("input"), words = document.createElement("textarea"), away = createTextElement("button", "✕");
  Object.assign(box, { type: "checkbox", title: "enable or disable this line" });
  Object.assign(words, { value: text, rows: Math.ceil(text.length / LINE_ROW_CHARACTERS), spellcheck: false, title: "Enter runs the edited schedule; Alt+↑ and Alt+↓ move this line" });
  Object.assign(away, { type: "button", title: "remove this line" });
  // A click on the checkbox or on ✕ may end an edit, and then acts on the lines that the edit produces.
  const lineAndSuccessors = [line];
  box.addEventListener("change", () => replaceLinesAndRun(`${isOn ? "without" : "with"} ${words.value}`, lineAndSuccessors, (one) => [{ ...one, isOn: !isOn }]));
  words.addEventListener("change", () => {
    const successors = parseScheduleLines(words.value).map((one) => ({ ...one, isOn: isOn && one.isOn }));
    lineAndSuccessors.push(...successors);
    replaceLinesAndRun(words.value, [line], () => successors);
  });
  words.addEventListener("keydown", (event) => {
    if (event.key === "Enter") { event.preventDefault(); words.blur(); } else moveScheduleLineOnKeyPress(event, runRequest.lines.indexOf(line));
  });
  away.addEventListener("click", () => replaceLinesAndRun(`without ${words.value}`, lineAndSuccessors, () => []));
  item.append(box, words, away, document.createElement("small"));
  return item;
}

/** @type {(item: any, line: Line, place: number, result: LineResult | null) => void} */
function updateScheduleLineElement(item, line, place, result) {
  const { text, isOn } = line, [box, words, away, note] = item.children, isWrong = answer.error?.line === place + 1;
  box.checked = isOn;
  if (words !== document.activeElement) words.value = text;
  words.setAttribute("aria-label", `Line ${place + 1} of the schedule`);
  // On a saved page, no line can be edited, and a line can go only if the page has the resulting run.
  words.disabled = box.disabled = away.disabled = isSaved;
  if (isSaved) {
    isRunInSavedPage(withLineReplaced(line, [{ text, isOn: !isOn }])).then((isThere) => { box.disabled = !isThere; });
    isRunInSavedPage(withLineReplaced(line, [])).then((isThere) => { away.disabled = !isThere; });
  }
  item.className = isWrong ? "wrong" : isOn ? result?.kind ?? "" : "off";
  note.textContent = isWrong ? answer.error.why : result?.kind === "done" ? `done${result.text && `: ${result.text}`}` : result?.text ?? "";
}

function moveScheduleLineOnKeyPress(event, place) {
  const targetIndex = place + { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!event.altKey || !(targetIndex in runRequest.lines)) return;
  event.preventDefault();
  editScheduleAndRun("lines reordered", (lines) => { [lines[place], lines[targetIndex]] = [lines[targetIndex], lines[place]]; });
}
