// Shows and edits the schedule, which has a line for each fault and each client call. Every change
// repeats the run from its beginning.
/**
 * @typedef {{ text: string, isOn: boolean }} Line
 * @typedef {{ failure: string | null, never: string[], error: [number, string] | null, milliseconds: number }} Answer The result of a run, from `program.rs`.
 * @type {{ test: string, part: string, seed: string, schedule: string, answer: Answer, chance: number, outline: Step, isSaved: boolean, moment?: number }}
 */
const initialRunSettings = JSON.parse(element("played").textContent);
// The seed and the schedule of the current run.
/** @type {{ seed: string, lines: Line[] }} */
const runRequest = { seed: initialRunSettings.seed, lines: parseScheduleLines(initialRunSettings.schedule) };
let answer = initialRunSettings.answer;

/** @type {(text: string) => Line[]} */
function parseScheduleLines(text) {
  return text.split("\n").map((one) => one.trim()).filter(Boolean)
    // A comment that looks like a schedule line is a line that was switched off.
    .map((one) => (/^#.*: /.test(one) ? { text: one.replace(/^#\s*/, ""), isOn: false } : { text: one, isOn: true }));
}

const formatScheduleLines = (lines) => lines.map(({ text, isOn }) => `${isOn ? "" : "# "}${text}\n`).join("");

// Returns the JSON body of a request to the server. The seed is inserted as text, because it may be
// too large for a JavaScript number.
const requestBodyOf = (lines, more = {}) => `{"seed":${runRequest.seed},${JSON.stringify({ schedule: formatScheduleLines(lines), ...more }).slice(1)}`;

// Changes are queued, so that each starts from the schedule that the previous one produced.
let turn = Promise.resolve();
const enqueue = (work) => (turn = turn.catch(() => {}).then(work));

// Runs the schedule and shows the result. `about` describes the change, and `at` returns the time
// to show.
async function runScheduleAndShowResult(lines, about, at = () => playbackState.now) {
  const startTime = performance.now();
  try {
    const runResult = await runSchedule(lines);
    runRequest.lines = lines;
    answer = runResult.answer;
    shownRun = runResult.number ?? 0;
    if (runResult.data) showRun(runResult.data, about, at);
    showSchedule();
    document.addEventListener("drawn", () => { document.body.dataset.latency = String(Math.round(performance.now() - startTime)); }, { once: true });
  } catch (error) {
    element("outcome").textContent = `The run failed to start: ${error.message || "lab play has exited"}`;
    element("outcome").className = "wrong";
  }
}

// Returns the data of the current run that is needed to compare it with another.
const currentRunData = () => ({ ev, strings, COUNT, plain, lanes: data.lanes, leaders: describeLeaders() });

// Replaces the current run with a new one.
function showRun(page, about, at) {
  const previousRun = currentRunData(), looked = [view.left, view.left + (view.width - GUTTER_WIDTH) / view.scale];
  const isNear = !view.fold && looked[1] - looked[0] < end.plain;
  loadRunData(page);
  indexRunEvents();
  const firstDifferingEvent = firstDifference(previousRun);
  view.parted = firstDifferingEvent === null ? null : plain[firstDifferingEvent] ?? end.plain;
  recordTriedSchedule(about, page, previousRun);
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

// Returns a description of each leader of the run and its term.
const describeLeaders = () => spans.filter((span) => span.kind === "leader").map((span) => `${shortServerName(span.lane)} in term ${span.term}`);

// Applies `edit` to a copy of the schedule's lines, and runs the result. See `run` for `about` and
// `at`.
const editScheduleAndRun = (about, edit, at) => enqueue(() => {
  const lines = runRequest.lines.map((one) => ({ ...one }));
  edit(lines);
  return runScheduleAndShowResult(lines, about, at);
});

const prefersReducedMotion = window.matchMedia("(prefers-reduced-motion: reduce)");
// Adds lines to the schedule and resumes playback to show their effect, unless the user prefers
// reduced motion.
async function addLinesAndRun(about, added = parseScheduleLines(about)) {
  closeMenu();
  // A saved page may apply the action at another time, and a step may start later. In both cases,
  // jump to the time at which the new run diverges from the previous one.
  const timeToShow = () => ((isSaved || added.length > 1) && view.parted !== null ? view.parted - 1 : playbackState.now);
  await editScheduleAndRun(about, (lines) => lines.push(...added), timeToShow);
  if (!answer.error && !prefersReducedMotion.matches) setPlaying(true);
}

// For tests that do not fix the number of servers, a line of the schedule sets it.
const SERVERS_MAX = 15, hasSize = initialRunSettings.test.startsWith("TestPlay") && initialRunSettings.part !== "4B";
// Changes the number of servers by `by`.
async function changeServerCount(by) {
  await editScheduleAndRun(by > 0 ? "one more server" : "one server fewer", (lines) => {
    const text = `servers: ${serverLanes().length + by}`, known = lines.find((one) => one.isOn && /^servers:/i.test(one.text));
    if (known) known.text = text; else lines.unshift({ text, isOn: true });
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
  element("lines").replaceChildren(...runRequest.lines.map(createScheduleLineElement));
  element("empty").hidden = runRequest.lines.length > 0;
  // A search would only find the failure that the run already has.
  finder.disabled = !finding && answer.failure !== null;
  showSteps();
  element("undo").disabled = !hasUndo();
  element("redo").disabled = !hasRedo();
}

function createScheduleLineElement({ text, isOn }, place) {
  const item = document.createElement("li"), box = document.createElement("input"), words = document.createElement("input"), away = createTextElement("button", "✕");
  Object.assign(box, { type: "checkbox", checked: isOn, title: "enable or disable this line" });
  Object.assign(words, { type: "text", value: text, spellcheck: false, title: "Enter runs the edited schedule; Alt+↑ and Alt+↓ move this line" });
  words.setAttribute("aria-label", `Line ${place + 1} of the schedule`);
  Object.assign(away, { type: "button", title: "remove this line" });
  box.addEventListener("change", () => editScheduleAndRun(`${isOn ? "without" : "with"} ${text}`, (lines) => { lines[place].isOn = !isOn; }));
  words.addEventListener("change", () => editScheduleAndRun(words.value, (lines) => { lines[place].text = words.value.trim(); }));
  words.addEventListener("keydown", (event) => moveScheduleLineOnKeyPress(event, place));
  away.addEventListener("click", () => editScheduleAndRun(`without ${text}`, (lines) => lines.splice(place, 1)));
  // On a saved page, added lines can be removed, but no line can be edited.
  words.disabled = isSaved;
  box.disabled = away.disabled = isSaved && parseScheduleLines(initialRunSettings.schedule).some((one) => one.text === text);
  item.append(box, words, away);
  const isNever = isOn && answer.never.includes(text), isWrong = answer.error?.[0] === place + 1;
  item.className = [!isOn && "off", isNever && "never", isWrong && "wrong"].filter(Boolean).join(" ");
  if (isWrong) item.append(createTextElement("small", answer.error[1]));
  if (isNever) item.append(createTextElement("small", "had no effect in this run"));
  return item;
}

function moveScheduleLineOnKeyPress(event, place) {
  const targetIndex = place + { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!event.altKey || !(targetIndex in runRequest.lines)) return;
  event.preventDefault();
  editScheduleAndRun("lines reordered", (lines) => { [lines[place], lines[targetIndex]] = [lines[targetIndex], lines[place]]; });
}
