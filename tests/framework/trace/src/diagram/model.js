"use strict";
// Any error is shown on the page itself, for readers without a console and for the test.
window.addEventListener("error", (event) => {
  document.getElementById("errors").textContent += `${event.message} (line ${event.lineno})\n`;
});

window.addEventListener("unhandledrejection", (event) => {
  document.getElementById("errors").textContent += `${event.reason?.stack ?? event.reason}\n`;
});

/** Returns the page's element with this ID. @type {(id: string) => any} */
const element = (id) => document.getElementById(id);

/**
 * A run, as `data.rs` writes it. Events, lanes and texts are indexes into their lists, or -1 for none.
 * @typedef {{ name: string, group: string, kind: "clients" | "server" | "shards" }} Lane
 * @typedef {{ kind: "leader" | "candidate" | "down" | "cut" | "minority" | "paused" | "ended", lane: number, from: number, to: number | null, term: number }} Span
 * @typedef {{ client: number, text: number, from: number, to: number | null }} Operation
 * @typedef {[term: number, role: number, vote: number, commit: number, log: number]} State
 * @typedef {Record<"t" | "line" | "row", number[]>} Events
 * @typedef {Record<"topic" | "lane" | "state" | "name" | "label" | "detail", number>} Row
 * @typedef {Record<"send" | "deliver" | "late" | "reply" | "back" | "lost" | "abandoned" | "fate" | "route" | "from" | "to" | "method" | "bytes" | "says" | "answer" | "why" | "way" | "number", number[]>} Messages
 * @typedef {"returned" | "undeliverable" | "request_lost" | "reply_lost" | "request_under_way" | "unanswered" | "reply_under_way"} Fate
 * @typedef {{ sender: number, receiver: number, from: number, to: number | null }} LinkCut
 * @typedef {{ part: string, test: string, seed: string, clock: string, broken: number[], ineffective: number, lanes: Lane[], topics: string[], strings: string[],
 *   events: Events, rows: Row[], states: State[], fates: Fate[], routes: Record<"from" | "to" | "method" | "way", number>[],
 *   messages: Messages, spans: Span[], cuts: LinkCut[], operations: Operation[], failure: number | null,
 *   suspects: { at: number, why: string }[], folds: { from: number, to: number, text: string }[], history: string | null }} Run
 * @typedef {Record<"t" | "line", Float64Array> & { topic: Uint16Array, lane: Int16Array, state: Int32Array } & Record<"name" | "label" | "detail", number[]>} Columns
 */

// The data of the displayed run. The function `loadRunData` sets these variables whenever a run is
// loaded.
/** @type {Run} */
let data;
/** @type {string[]} */
let strings;
/** @type {Messages} */
let messages;
/** @type {Span[]} */
let spans;
/** @type {Operation[]} */
let operations;
/** @type {Columns} */
let ev;
/** @type {number} How many events there are. */
let COUNT;
/** @type {Float64Array} */
let plain;
/** @type {Float64Array} */
let folded;
/** @type {Int32Array} */
let foldOf;
/** @type {Uint8Array} */
let isHop;
/** @type {Int32Array} For each event, the message of which it is a step, or -1. */
let messageOf;
/** @type {number[][]} Events of each lane that have a state, and those with a mark. */
let stated, shown;
/** @type {number[]} */
let rowOf;
/** @type {number} */
let rows;
/** @type {{ plain: number, folded: number }} */
let end;
// When quiet time is folded, longer pauses are drawn with this length (in microseconds).
const FOLDED_PAUSE_MICROS = 5000;
// A period of repeated events is always drawn with this length when it is folded, which leaves room
// for its label.
const FOLDED_REPETITION_MICROS = 60000;
// The virtual clock ticks in milliseconds, so the events of one tick are spread evenly over it.
const CLOCK_TICK_MICROS = 1000;

/** @param {Run} page */
function loadRunData(page) {
  data = page;
  ({ strings, spans, operations } = data);
  messages = { ...withAbsoluteEventIndexes(data.messages), number: Array.from(runningTotals(data.messages.number)) };
  for (const column of ["from", "to", "method", "way"]) messages[column] = messages.route.map((route) => data.routes[route][column]);
  COUNT = data.events.t.length;
  const eventColumn = (column) => data.events.row.map((row) => data.rows[row][column]);
  ev = {
    t: runningTotals(data.events.t), line: runningTotals(data.events.line),
    topic: new Uint16Array(eventColumn("topic")), lane: new Int16Array(eventColumn("lane")),
    state: new Int32Array(eventColumn("state")), name: eventColumn("name"), label: eventColumn("label"), detail: eventColumn("detail"),
  };
  plain = spreadSimultaneousEvents(ev.t);
  // For each event, the index of its fold, or -1.
  foldOf = new Int32Array(COUNT).fill(-1);
  data.folds.forEach((fold, index) => foldOf.fill(index, fold.from, fold.to + 1));
  folded = computeFoldedPositions(plain);
  end = { plain: (plain[COUNT - 1] ?? 0) + CLOCK_TICK_MICROS, folded: (folded[COUNT - 1] ?? 0) + CLOCK_TICK_MICROS };
  messageOf = indexMessageSteps();
  isHop = flagMessageSteps();
  stated = eventsByLane((at) => ev.state[at] >= 0);
  shown = eventsByLane((at) => !isHop[at]);
  rowOf = assignOperationRows();
  rows = operations.length ? 1 + rowOf.reduce((most, row) => Math.max(most, row), 0) : 0;
  // Topics that the user has hidden stay hidden in the new run.
  if (topicShown.length !== data.topics.length) topicShown = data.topics.map(() => true);
  if (laneShown.length !== data.lanes.length) laneShown = data.lanes.map(() => true);
  prepareDrawing();
}

// Converts the steps of each message (send, deliver, reply) to event indexes.
/** @type {(columns: Messages) => Messages} */
function withAbsoluteEventIndexes(columns) {
  const send = [...runningTotals(columns.send)], later = (column) => column.map((far, m) => (far ? send[m] + far : -1));
  return { ...columns, send, deliver: later(columns.deliver), late: later(columns.late), reply: later(columns.reply), back: later(columns.back), lost: later(columns.lost),
    abandoned: later(columns.abandoned) };
}

// Returns the running totals of a column. Columns are stored as differences, which makes the page
// smaller.
function runningTotals(differences) {
  const column = new Float64Array(differences.length);
  let sum = 0;
  differences.forEach((difference, at) => { column[at] = sum += difference; });
  return column;
}

// Returns each event's position on the time axis. Events with the same time are spread over one
// clock tick, so that they do not overlap.
function spreadSimultaneousEvents(times) {
  const positions = times.slice();
  for (let first = 0, next; first < times.length; first = next) {
    for (next = first + 1; next < times.length && times[next] === times[first];) next++;
    const spreadMicros = Math.min(CLOCK_TICK_MICROS, next < times.length ? times[next] - times[first] : CLOCK_TICK_MICROS);
    for (let at = first; at < next; at++) positions[at] += ((at - first) * spreadMicros) / (next - first);
  }
  return positions;
}

// Returns each event's position when long pauses and repeated events are folded.
function computeFoldedPositions(positions) {
  const result = new Float64Array(positions.length);
  for (let at = 1; at < positions.length; at++) {
    const fold = foldOf[at] < 0 ? null : data.folds[foldOf[at]], pause = positions[at] - positions[at - 1];
    // A fold spans from the event before it to its last event.
    const foldScale = fold && FOLDED_REPETITION_MICROS / (positions[fold.to] - positions[Math.max(0, fold.from - 1)] || 1);
    result[at] = result[at - 1] + (fold ? pause * foldScale : Math.min(FOLDED_PAUSE_MICROS, pause));
  }
  return result;
}

// Binary search: returns the first index below `count` for which `isBefore` is false, or `count` if
// there is none.
function firstIndexWhereFalse(count, isBefore) {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1; else high = middle;
  }
  return low;
}
// Returns the index of the first element of a sorted column that is at least `value`.
const lowerBound = (column, value) => firstIndexWhereFalse(column.length, (at) => column[at] < value);

// Returns the message of which each event is a step.
function indexMessageSteps() {
  const result = new Int32Array(COUNT).fill(-1);
  for (const column of [messages.send, messages.deliver, messages.late, messages.reply, messages.back, messages.lost, messages.abandoned]) {
    column.forEach((at, m) => { if (at >= 0) result[at] = m; });
  }
  return result;
}
/** @type {(m: number) => Fate} */
const fateOf = (m) => data.fates[messages.fate[m]];

// Returns a flag for each event that is 1 if the event is a step of a message. These events are
// drawn as the ends of arrows, and have no mark of their own.
function flagMessageSteps() {
  const result = new Uint8Array(COUNT);
  for (let at = 0; at < COUNT; at++) if (messageOf[at] >= 0) result[at] = 1;
  const netTopicIndex = data.topics.indexOf("NET");
  // Also flag the steps of a message whose send event is missing, because they have no lane to be
  // drawn on.
  for (let at = 0; at < COUNT; at++) {
    if (ev.topic[at] === netTopicIndex && ev.lane[at] < 0 && !/^partition|^link/.test(strings[ev.name[at]])) result[at] = 1;
  }
  return result;
}

function eventsByLane(isWanted) {
  const lists = data.lanes.map(() => []);
  for (let at = 0; at < COUNT; at++) if (ev.lane[at] >= 0 && isWanted(at)) lists[ev.lane[at]].push(at);
  return lists;
}

// Client operations overlap, so each gets the first free row. If all rows are taken, they share the
// last one.
const OPERATION_ROWS_MAX = 20;
// Returns a row number for each client operation, so that overlapping operations get separate rows
// while rows are free. An operation with a wrong answer has a row of its own, below the others.
function assignOperationRows() {
  const rowEnds = [], wrongAnswers = new Set(data.suspects.map(({ at }) => at));
  const rowNumbers = operations.map((operation) => {
    if (wrongAnswers.has(operation.to)) return null;
    const [from, to] = [plain[operation.from], operation.to === null ? Infinity : plain[operation.to]];
    const freeRow = rowEnds.findIndex((last) => last <= from);
    const row = freeRow >= 0 ? freeRow : Math.min(rowEnds.length, OPERATION_ROWS_MAX - 1);
    rowEnds[row] = Math.max(to, rowEnds[row] ?? 0);
    return row;
  });
  let nextRow = rowEnds.length;
  return rowNumbers.map((row) => row ?? nextRow++);
}

/** @type {{ left: number, scale: number, width: number, height: number, fold: boolean, cursor: number | null, selected: number | null,
 *   selectedMessage: number | null, lane: number | null, parted: number | null }} */
const view = { left: 0, scale: 1, width: 0, height: 0, fold: false, cursor: null, selected: null, selectedMessage: null, lane: null, parted: null };
// Returns whether an event is hidden because it only repeats earlier ones.
const isFolded = (at) => view.fold && foldOf[at] >= 0;
let topicShown = [], laneShown = [];
let laneTop = [], laneHeight = [];

// Returns the positions of all events on the time axis, folded or not as the view requires.
const positions = () => (view.fold ? folded : plain);
// Returns the position of the end of the run.
const endPosition = () => (view.fold ? end.folded : end.plain);
// Returns the position of the event with index `at`.
const positionOfEvent = (at) => positions()[at];
// Converts a position on the axis to a time. It interpolates linearly between two events, also
// across a folded pause.
function timeAt(position) {
  const column = positions(), next = lowerBound(column, position);
  if (next === 0) return plain[0] ?? 0;
  if (next === COUNT) return plain[COUNT - 1] + position - column[COUNT - 1];
  const fractionOfGap = (position - column[next - 1]) / (column[next] - column[next - 1] || 1);
  return plain[next - 1] + fractionOfGap * (plain[next] - plain[next - 1]);
}
// Converts a time to a position on the axis.
function positionOfTime(time) {
  const next = lowerBound(plain, time);
  if (next === 0 || next === COUNT) return next === 0 ? 0 : positionOfEvent(COUNT - 1) + time - plain[COUNT - 1];
  const fractionOfInterval = (time - plain[next - 1]) / (plain[next] - plain[next - 1] || 1);
  return positionOfEvent(next - 1) + fractionOfInterval * (positionOfEvent(next) - positionOfEvent(next - 1));
}
const formatSeconds = (time, digits = 3) => `${(time / 1e6).toFixed(digits)} s`;
// Returns whether the run is the timeline of real processes, which have no Raft state.
const hasProcesses = () => ev.topic.includes(data.topics.indexOf("PROC"));
const topicOf = (at) => data.topics[ev.topic[at]];
const isElection = (at) => topicOf(at) === "LEADER" && strings[data.states[ev.state[at]]?.[1]] !== "follower";
