// The schedule: a line for each fault, and for each call of a client. The run is done again by it, from its beginning.
/**
 * @typedef {{ text: string, isOn: boolean }} Line
 * @typedef {{ failure: string | null, never: string[], error: [number, string] | null, milliseconds: number }} Answer What `program.rs` says of a run.
 * @type {{ test: string, part: string, seed: string, schedule: string, answer: Answer, chance: number, outline: Step, isSaved: boolean, moment?: number }}
 */
const played = JSON.parse(element("played").textContent);
/** @type {{ seed: string, lines: Line[] }} */
const order = { seed: played.seed, lines: linesOf(played.schedule) };
let answer = played.answer;

/** @type {(text: string) => Line[]} */
function linesOf(text) {
  return text.split("\n").map((one) => one.trim()).filter(Boolean)
    // A line that was switched off is a comment that could be a line.
    .map((one) => (/^#.*: /.test(one) ? { text: one.replace(/^#\s*/, ""), isOn: false } : { text: one, isOn: true }));
}

const textOf = (lines) => lines.map(({ text, isOn }) => `${isOn ? "" : "# "}${text}\n`).join("");

// A seed may be larger than JavaScript can count, so it is text.
const bodyOf = (lines, more = {}) => `{"seed":${order.seed},${JSON.stringify({ schedule: textOf(lines), ...more }).slice(1)}`;

// One thing after the other: each begins with the schedule that the one before has left.
let turn = Promise.resolve();
const inTurn = (work) => (turn = turn.catch(() => {}).then(work));

// Sends the schedule, and shows what comes back. `about` says in words what was done, `at` which moment is shown then.
async function run(lines, about, at = () => stage.now) {
  const begin = performance.now();
  try {
    const news = await runBy(lines);
    order.lines = lines;
    answer = news.answer;
    shownRun = news.number ?? 0;
    if (news.data) showRun(news.data, about, at);
    showLines();
    document.addEventListener("drawn", () => { document.body.dataset.latency = String(Math.round(performance.now() - begin)); }, { once: true });
  } catch (error) {
    element("outcome").textContent = `No run: ${error.message || "lab play has ended"}`;
    element("outcome").className = "wrong";
  }
}

// What another run is compared with.
const runNow = () => ({ ev, strings, COUNT, plain, lanes: data.lanes, leaders: leadersOf() });

// Another run takes the place of this one.
function showRun(page, about, at) {
  const before = runNow(), looked = [view.left, view.left + (view.width - GUTTER) / view.scale];
  const isNear = !view.fold && looked[1] - looked[0] < end.plain;
  take(page);
  study();
  const parted = partingOf(before);
  view.parted = parted === null ? null : plain[parted] ?? end.plain;
  remember(about, page, before);
  makeHeader();
  makeFilters();
  layLanes();
  // Mostly the same servers do something else. What shows them stays, and so does what has the focus.
  if (isAlike(before.lanes, data.lanes)) clearStage(); else buildStage();
  // A reader who has zoomed in stays there.
  if (isNear) showRange(looked[0], looked[1]); else fit();
  goToMoment(at());
}

const isAlike = (some, others) => some.length === others.length && some.every(({ name, group }, at) => name === others[at].name && group === others[at].group);

// The first event that is another one than in the run before.
function partingOf(before) {
  const same = (at) => before.ev.t[at] === ev.t[at] && before.ev.lane[at] === ev.lane[at]
    && ["name", "label", "detail"].every((column) => before.strings[before.ev[column][at]] === strings[ev[column][at]]);
  for (let at = 0; at < Math.max(COUNT, before.COUNT); at++) if (at >= COUNT || at >= before.COUNT || !same(at)) return at;
  return null;
}

const leadersOf = () => spans.filter((span) => span.kind === "leader").map((span) => `${shortName(span.lane)} in term ${span.term}`);

const change = (about, edit, at) => inTurn(() => {
  const lines = order.lines.map((one) => ({ ...one }));
  edit(lines);
  return run(lines, about, at);
});

// A new line, and on with the play: a reader who did something wants to see what comes of it. But nothing moves by itself for readers who do not want that.
const isStill = window.matchMedia("(prefers-reduced-motion: reduce)");
async function act(about, added = linesOf(about)) {
  closeActs();
  // A page without a server may not have had that very moment, and a step may come later.
  const at = () => ((isSaved || added.length > 1) && view.parted !== null ? view.parted - 1 : stage.now);
  await change(about, (lines) => lines.push(...added), at);
  if (!answer.error && !isStill.matches) setPlaying(true);
}

// How many servers there are is a line, too, where a test leaves it open.
const SERVERS_MAX = 15, hasSize = played.test.startsWith("TestPlay") && played.part !== "4B";
async function resize(by) {
  await change(by > 0 ? "one server more" : "one server less", (lines) => {
    const text = `servers: ${serverLanes().length + by}`, known = lines.find((one) => one.isOn && /^servers:/i.test(one.text));
    if (known) known.text = text; else lines.unshift({ text, isOn: true });
  });
  goToMoment(firstMoment());
}
element("fewer").addEventListener("click", () => resize(-1));
element("more").addEventListener("click", () => resize(1));

function showLines() {
  const size = serverLanes().length;
  element("size").hidden = !hasSize || isSaved;
  element("count").textContent = `${size} server${size === 1 ? "" : "s"}`;
  element("fewer").disabled = size <= 1;
  element("more").disabled = size >= SERVERS_MAX;
  element("lines").replaceChildren(...order.lines.map(lineItem));
  element("empty").hidden = order.lines.length > 0;
  // What is broken already would be found at once.
  finder.disabled = !finding && answer.failure !== null;
  showSteps();
  element("undo").disabled = !hasUndo();
  element("redo").disabled = !hasRedo();
}

function lineItem({ text, isOn }, place) {
  const item = document.createElement("li"), box = document.createElement("input"), words = document.createElement("input"), away = line("button", "✕");
  Object.assign(box, { type: "checkbox", checked: isOn, title: "on or off" });
  Object.assign(words, { type: "text", value: text, spellcheck: false, title: "Enter runs it; Alt+↑ and Alt+↓ move it" });
  words.setAttribute("aria-label", `Line ${place + 1} of the schedule`);
  Object.assign(away, { type: "button", title: "take it out" });
  box.addEventListener("change", () => change(`${isOn ? "without" : "with"} ${text}`, (lines) => { lines[place].isOn = !isOn; }));
  words.addEventListener("change", () => change(words.value, (lines) => { lines[place].text = words.value.trim(); }));
  words.addEventListener("keydown", (event) => moveLine(event, place));
  away.addEventListener("click", () => change(`without ${text}`, (lines) => lines.splice(place, 1)));
  // Without a server, what the page has can be taken back, and nothing can be written.
  words.disabled = isSaved;
  box.disabled = away.disabled = isSaved && linesOf(played.schedule).some((one) => one.text === text);
  item.append(box, words, away);
  const isNever = isOn && answer.never.includes(text), isWrong = answer.error?.[0] === place + 1;
  item.className = [!isOn && "off", isNever && "never", isWrong && "wrong"].filter(Boolean).join(" ");
  if (isWrong) item.append(line("small", answer.error[1]));
  if (isNever) item.append(line("small", "never came about in this run"));
  return item;
}

function moveLine(event, place) {
  const other = place + { ArrowUp: -1, ArrowDown: 1 }[event.key];
  if (!event.altKey || !(other in order.lines)) return;
  event.preventDefault();
  change("another order", (lines) => { [lines[place], lines[other]] = [lines[other], lines[place]]; });
}
