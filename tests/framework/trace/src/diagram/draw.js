const [chart, canvas, overview] = ["chart", "lanes", "overview"].map(element);
// Sizes in CSS pixels. The gutter holds the names of the lanes, the axis is above them.
const GUTTER_WIDTH = window.innerWidth < 700 ? 62 : 130, AXIS_HEIGHT = 40, MARK_SIZE = 7, OVERVIEW_HEIGHT = 46, BAR_HEIGHT = 13;
// Above about ARROWS_MAX visible arrows, they cannot be told apart, so only a sample is drawn.
// Above FAINT_ARROWS_THRESHOLD arrows, they are drawn faintly.
const ARROWS_MAX = 1500, FAINT_ARROWS_THRESHOLD = 500;
// If a lane has more marks than this, they are drawn as dots without labels.
const CAPTIONS_MAX = 120;
// The priority of topics when marks overlap, from lowest to highest.
const TOPICS_BY_PRIORITY = ["PERSIST", "APPLY", "NET", "LOG", "TERM", "COMMIT", "TIMER", "VOTE", "SNAP", "CLIENT", "SHARD", "PRINT", "RPC", "APP", "PROC", "CRASH", "LEADER", "TEST"];
/** @type {any} The colours that the style sheet defines. */
let colours = {};
// The colour of each topic in light mode.
const TOPIC_COLOURS_LIGHT = { TIMER: "#8a6d00", VOTE: "#8e44c9", LEADER: "#d2342b", TERM: "#a0718f", LOG: "#2d7dd2", COMMIT: "#1f8a4c", APPLY: "#63a583",
  PERSIST: "#9aa3ad", SNAP: "#0b8f8f", NET: "#5b6470", CRASH: "#23272d", CLIENT: "#c26a00", SHARD: "#0b8f8f", TEST: "#b0007a",
  PROC: "#23272d", APP: "#1f8a4c", RPC: "#2d7dd2", PRINT: "#c26a00" };
const [FONT, FONT_SMALL, FONT_TINY] = [12, 11, 9].map((size) => `${size}px system-ui, "Segoe UI", "Liberation Sans", "DejaVu Sans", sans-serif`);
// In a crowded lane, marks of topics that rank below this give way to the others.
const CROWDED_VIEW_PRIORITY_MIN = TOPICS_BY_PRIORITY.indexOf("TIMER");
// The colours for dark mode.
const TOPIC_COLOURS_DARK = { TIMER: "#d8b83c", VOTE: "#c99af2", LEADER: "#ff8a80", TERM: "#d3a5c2", LOG: "#7fb4ee", COMMIT: "#5fce8e", APPLY: "#8fd0ad",
  PERSIST: "#9aa3ad", SNAP: "#4cc9c9", NET: "#aab4c0", CRASH: "#e6e9ed", CLIENT: "#f0a04b", SHARD: "#4cc9c9", TEST: "#f08ad0",
  PROC: "#e6e9ed", APP: "#5fce8e", RPC: "#7fb4ee", PRINT: "#f0a04b" };
const topicColour = (topic) => (colours.dark ? TOPIC_COLOURS_DARK : TOPIC_COLOURS_LIGHT)[topic] ?? colours.soft;
// The error message of each wrong event, the rank of each topic, and the events that concern all
// lanes (the test's own events and partitions).
/** @type {Map<number, string>} */
let suspectAt;
/** @type {number[]} */
let rank, whole;
function prepareDrawing() {
  suspectAt = new Map(data.suspects.map((suspect) => [suspect.at, suspect.why]));
  rank = data.topics.map((topic) => TOPICS_BY_PRIORITY.indexOf(topic));
  whole = [];
  for (let at = 0; at < COUNT; at++) if (ev.lane[at] < 0 && !isHop[at]) whole.push(at);
}
// The clickable shapes of the last drawing.
let marksDrawn = [], arrowsDrawn = [], barsDrawn = [];

// Converts a position on the time axis to an x coordinate on the canvas.
const x = (position) => GUTTER_WIDTH + (position - view.left) * view.scale;
// Returns the y coordinate of a lane's centre line.
const laneCentreY = (lane) => laneTop[lane] + laneHeight[lane] / 2;
const isVisible = (lane) => lane >= 0 && laneShown[lane];
// Give consecutive terms clearly different colours.
const termColour = (term, alpha = 1) => `hsla(${(term * 137.508 + 200) % 360}, 62%, ${colours.dark ? 42 : 74}%, ${alpha})`;

// Computes the top and the height of each lane, and the height of the diagram.
function layOutLanes() {
  const count = laneShown.filter(Boolean).length || 1;
  // A page that embeds the diagram sets the height that is available for all lanes.
  const availableHeight = Number(document.body.dataset.room ?? 580);
  const pixelHeight = Math.max(availableHeight < 580 ? 18 : 30, Math.min(120, Math.floor(availableHeight / count)));
  let top = AXIS_HEIGHT, group = null;
  data.lanes.forEach((lane, at) => {
    if (laneShown[at] && group !== null && lane.group !== group) top += 12;
    if (laneShown[at]) group = lane.group;
    laneTop[at] = top;
    laneHeight[at] = !laneShown[at] ? 0 : lane.kind === "clients" ? Math.max(34, rows * 11 + 14) : lane.kind === "shards" ? 26 : pixelHeight;
    top += laneHeight[at];
  });
  view.height = top + 8;
}

function readColours() {
  const style = getComputedStyle(document.documentElement);
  const names = ["panel", "ink", "soft", "line", "stripe", "request", "reply", "vote", "snapshot", "lost", "down", "client"];
  colours = Object.fromEntries(names.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
  colours.dark = document.documentElement.classList.contains("dark") && !isBeingPrinted();
}

// Returns whether the page is being printed.
const isBeingPrinted = () => document.documentElement.classList.contains("paper");

// Resizes a canvas for the screen's pixel ratio, and returns its drawing context.
function resizeCanvasAndGetContext(target, width, pixelHeight) {
  const ratio = window.devicePixelRatio || 1;
  target.width = Math.round(width * ratio);
  target.height = Math.round(pixelHeight * ratio);
  target.style.width = `${width}px`;
  target.style.height = `${pixelHeight}px`;
  const pen = target.getContext("2d");
  pen.setTransform(ratio, 0, 0, ratio, 0, 0);
  pen.font = FONT;
  pen.textBaseline = "middle";
  return pen;
}

let waiting = false;
function redraw() {
  if (waiting) return;
  waiting = true;
  requestAnimationFrame(() => { waiting = false; draw(); });
}

function draw() {
  const startTime = performance.now();
  const pen = resizeCanvasAndGetContext(canvas, view.width, view.height);
  const range = { from: view.left, to: view.left + (view.width - GUTTER_WIDTH) / view.scale };
  pen.save();
  pen.beginPath();
  pen.rect(GUTTER_WIDTH, 0, view.width - GUTTER_WIDTH, view.height);
  pen.clip();
  terms = [];
  drawLanes(pen);
  drawAxis(pen, range);
  const messagesInView = visibleMessages(range), isCrowded = messagesInView.length > FAINT_ARROWS_THRESHOLD;
  // When the view is crowded, leaders' bars matter more than the ends of arrows.
  if (!isCrowded) drawSpans(pen, range);
  const arrows = drawMessages(pen, messagesInView, isCrowded ? 0.28 : 1);
  if (isCrowded) drawSpans(pen, range);
  const bars = drawOperations(pen, range);
  drawFolds(pen, range);
  const marks = drawMarks(pen, range);
  drawTerms(pen);
  drawEventsAcrossAllLanes(pen, range);
  drawDivergenceMarker(pen);
  drawCursor(pen);
  pen.restore();
  drawGutter(pen);
  drawOmissions(pen, { events: marks, messages: arrows, operations: bars });
  drawOverview(range);
  updateStatusLine(arrows, marks, bars, performance.now() - startTime);
  document.dispatchEvent(new Event("drawn"));
}

// Says in the corner above the lanes' names how much is left out until the user zooms in.
function drawOmissions(pen, counts) {
  const incomplete = Object.entries(counts).filter(([, { drawn, visible }]) => drawn < visible);
  const lines = incomplete.map(([what, { drawn, visible }]) => `${visible - drawn} more ${what}`);
  if (!lines.length) return;
  Object.assign(pen, { font: lines.length < 3 ? FONT_SMALL : FONT_TINY, fillStyle: colours.soft, textAlign: "right" });
  ["zoom in for", ...lines].forEach((text, row) => pen.fillText(text, GUTTER_WIDTH - 10, 7 + row * (lines.length < 3 ? 12 : 9.5), GUTTER_WIDTH - 12));
  pen.font = FONT;
}

// Updates the status line with how many of the visible messages, events and operations were drawn.
// The browser test reads the same numbers.
function updateStatusLine(arrows, marks, bars, milliseconds) {
  const formatDrawnCount = (what, { drawn, visible }) => `${drawn} of ${visible} ${what}`;
  const zoomHint = arrows.drawn < arrows.visible || marks.drawn < marks.visible ? " · zoom in for the rest" : "";
  const operationCount = bars.visible ? `, ${formatDrawnCount("operations", bars)}` : "";
  element("status").textContent = `${formatDrawnCount("messages", arrows)}${operationCount} and ${formatDrawnCount("events", marks)} drawn in ${milliseconds.toFixed(1)} ms${zoomHint}`;
  Object.assign(document.body.dataset, { messages: arrows.drawn, messagesVisible: arrows.visible, marks: marks.drawn,
    marksVisible: marks.visible, ms: milliseconds.toFixed(1) });
}

function drawLanes(pen) {
  pen.fillStyle = colours.panel;
  pen.fillRect(0, 0, view.width, view.height);
  data.lanes.forEach((lane, at) => {
    if (!laneShown[at]) return;
    pen.fillStyle = colours.stripe;
    pen.fillRect(GUTTER_WIDTH, laneTop[at] + 2, view.width, laneHeight[at] - 4);
    pen.fillStyle = colours.line;
    if (lane.kind === "server") pen.fillRect(GUTTER_WIDTH, laneCentreY(at) - 0.5, view.width, 1);
  });
}

// Returns the distance between two ticks of the time axis, in microseconds.
function tickStep() {
  const stepMin = 110 / view.scale;
  const power = 10 ** Math.floor(Math.log10(stepMin));
  return [1, 2, 5, 10].map((factor) => factor * power).find((step) => step >= stepMin);
}

function drawAxis(pen, range) {
  const step = tickStep(), digits = Math.max(0, Math.min(6, 6 - Math.floor(Math.log10(view.fold ? 1000 : step) + 1e-9)));
  pen.textAlign = "left";
  for (let tick = Math.ceil(range.from / step) * step; tick <= range.to; tick += step) {
    pen.fillStyle = colours.line;
    pen.fillRect(Math.round(x(tick)), 18, 1, view.height);
    pen.fillStyle = colours.soft;
    pen.fillText(formatSeconds(timeAt(tick), digits), x(tick) + 4, 9);
  }
}

function drawSpans(pen, range) {
  for (const span of spans) {
    const [from, to] = [positionOfEvent(span.from), span.to === null ? endPosition() : positionOfEvent(span.to)];
    if (to < range.from || from > range.to || !laneShown[span.lane]) continue;
    const left = Math.max(GUTTER_WIDTH - 20, x(from)), right = Math.min(view.width + 20, x(to));
    spanDrawersByKind[span.kind](pen, span, left, Math.max(1, right - left));
  }
}

// Draws a period in which a server or a process does not run.
function drawInactiveSpan(pen, span, left, width) {
  pen.fillStyle = colours.down;
  pen.fillRect(left, laneTop[span.lane] + 4, width, laneHeight[span.lane] - 8);
  if (width > 70) drawTextInsideBar(pen, span.kind === "down" ? "crashed" : span.kind, left, width, laneCentreY(span.lane));
}

// The function that draws each kind of span.
const spanDrawersByKind = {
  leader(pen, span, left, width) {
    pen.fillStyle = termColour(span.term);
    pen.fillRect(left, laneCentreY(span.lane) - BAR_HEIGHT / 2, width, BAR_HEIGHT);
    if (width > 62) terms.push({ lane: span.lane, text: `term ${span.term}`, left: Math.max(left + 8, GUTTER_WIDTH) + 5, right: left + width });
  },
  candidate(pen, span, left, width) {
    pen.fillStyle = termColour(span.term, 0.28);
    pen.fillRect(left, laneCentreY(span.lane) - BAR_HEIGHT / 2, width, BAR_HEIGHT);
    pen.strokeStyle = termColour(span.term);
    pen.setLineDash([3, 3]);
    pen.strokeRect(left + 0.5, laneCentreY(span.lane) - BAR_HEIGHT / 2, width, BAR_HEIGHT);
    pen.setLineDash([]);
  },
  down: drawInactiveSpan,
  paused: drawInactiveSpan,
  ended: drawInactiveSpan,
  cut: drawDashedFrame,
  minority(pen, span, left, width) {
    drawDashedFrame(pen, span, left, width);
    pen.font = FONT_SMALL;
    if (laneHeight[span.lane] >= 44) drawTextInsideBar(pen, "in a minority", left, width, laneTop[span.lane] + laneHeight[span.lane] - 12);
    pen.font = FONT;
  },
};

// Draws a period in which a server is cut off, from all others or from a majority.
function drawDashedFrame(pen, span, left, width) {
  pen.strokeStyle = colours.lost;
  pen.setLineDash(span.kind === "cut" ? [5, 4] : [2, 3]);
  pen.lineWidth = 1.5;
  pen.strokeRect(left, laneTop[span.lane] + 4, width, laneHeight[span.lane] - 8);
  pen.setLineDash([]);
  pen.lineWidth = 1;
}

// Draws the clients' operations. Returns how many are in view, and how many of those have a bar.
function drawOperations(pen, range) {
  barsDrawn = [];
  const lane = data.lanes.findIndex((other) => other.kind === "clients");
  if (!isVisible(lane) || !topicShown[data.topics.indexOf("CLIENT")]) return { drawn: 0, visible: 0 };
  let visible = 0;
  const rowRightEdges = new Float64Array(rows).fill(-1), rings = [];
  operations.forEach((operation, at) => {
    const [from, to] = [positionOfEvent(operation.from), operation.to === null ? endPosition() : positionOfEvent(operation.to)];
    const isSelected = view.selected !== null && (view.selected === operation.from || view.selected === operation.to);
    if (to < range.from || from > range.to) return;
    visible++;
    if (!isSelected && x(to) < rowRightEdges[rowOf[at]]) return;
    const left = Math.max(x(from), GUTTER_WIDTH - 9), width = Math.max(1.5, Math.min(x(to), view.width + 9) - left);
    const top = laneTop[lane] + 7 + rowOf[at] * 11;
    rowRightEdges[rowOf[at]] = left + width + 0.5;
    pen.fillStyle = colours.client;
    pen.fillRect(left, top, width - 0.7, 9);
    if (width > 60) { pen.font = FONT_TINY; drawTextInsideBar(pen, strings[operation.text], left, width, top + 4.5); }
    barsDrawn.push({ left, top, width, operation: at });
    if (suspectAt.has(operation.to)) rings.push([x(to), top + 4.5, colours.lost]);
    if (isSelected) rings.push([x(positionOfEvent(view.selected)), top + 4.5, colours.ink]);
  });
  rings.forEach(([left, y, colour]) => drawRingAroundMark(pen, left, y, colour));
  pen.font = FONT;
  return { drawn: barsDrawn.length, visible };
}

// If marks overlap, draw only the most important one. This limits their number to what fits on the
// screen.
function drawMarks(pen, range) {
  marksDrawn = [];
  let visible = 0, drawn = 0;
  data.lanes.forEach((_, lane) => {
    if (!laneShown[lane]) return;
    const markedEvents = [];
    visible += chooseMarks(lane, range, markedEvents);
    drawn += markedEvents.length;
    markedEvents.forEach((at) => drawMark(pen, at));
    if (markedEvents.length <= CAPTIONS_MAX && data.lanes[lane].kind !== "clients" && laneHeight[lane] >= 24) drawCaptions(pen, lane, markedEvents);
  });
  return { drawn, visible };
}

// Returns an event's priority when marks overlap. Wrong events have the highest priority.
const markPriority = (at) => (suspectAt.has(at) ? TOPICS_BY_PRIORITY.length : rank[ev.topic[at]]);

// Adds the events of a lane that get a mark to `chosen`. Returns the number of the lane's events in
// view.
function chooseMarks(lane, range, chosen) {
  const laneEvents = shown[lane], column = positions(), visible = [];
  const first = firstIndexWhereFalse(laneEvents.length, (at) => column[laneEvents[at]] < range.from);
  for (let at = first; at < laneEvents.length && column[laneEvents[at]] <= range.to; at++) {
    if (topicShown[ev.topic[laneEvents[at]]] && !isFolded(laneEvents[at])) visible.push(laneEvents[at]);
  }
  // A crowded lane shows only the important events, or else the most important of its topics.
  const highestRank = visible.reduce((highest, event) => Math.max(highest, rank[ev.topic[event]]), -Infinity);
  const priorityMin = visible.length > view.width ? Math.min(CROWDED_VIEW_PRIORITY_MIN, highestRank) : -Infinity;
  let cell = -1;
  for (const event of visible) {
    if (markPriority(event) < priorityMin) continue;
    const eventCell = Math.floor(x(column[event]) / MARK_SIZE);
    if (eventCell !== cell) { chosen.push(event); cell = eventCell; }
    else if (markPriority(event) >= markPriority(chosen[chosen.length - 1])) chosen[chosen.length - 1] = event;
  }
  return visible.length;
}

function drawMark(pen, at) {
  const left = x(positionOfEvent(at)), lane = ev.lane[at], y = laneCentreY(lane), topic = topicOf(at);
  // A client's events are the ends of its operation's bar.
  if (data.lanes[lane].kind === "clients") return;
  pen.fillStyle = topicColour(topic);
  pen.beginPath();
  if (isElection(at)) addStarToPath(pen, left, y, 8); else pen.arc(left, y, topic === "PERSIST" || topic === "APPLY" ? 2.2 : 3.6, 0, 7);
  pen.fill();
  marksDrawn.push({ x: left, y, at });
  if (at === view.selected) drawRingAroundMark(pen, left, y, colours.ink);
  if (suspectAt.has(at)) drawRingAroundMark(pen, left, y, colours.lost);
}

// Adds the outline of a five-pointed star to the current path.
function addStarToPath(pen, at, y, radius) {
  for (let point = 0; point < 10; point++) {
    const angle = (point * Math.PI) / 5 - Math.PI / 2, reach = point % 2 ? radius * 0.45 : radius;
    pen.lineTo(at + reach * Math.cos(angle), y + reach * Math.sin(angle));
  }
}

// Draws a ring around a mark.
function drawRingAroundMark(pen, at, y, colour) {
  pen.strokeStyle = colour;
  pen.lineWidth = 2;
  pen.beginPath();
  pen.arc(at, y, 8, 0, 7);
  pen.stroke();
  pen.lineWidth = 1;
}

// Draws the events that concern all lanes, each as a vertical line with a label if there is room.
// The failure always gets its label.
function drawEventsAcrossAllLanes(pen, range) {
  const shown = whole.filter((at) => {
    const position = positionOfEvent(at);
    return position >= range.from && position <= range.to && topicShown[ev.topic[at]] && !isFolded(at);
  });
  const labelOf = (at) => {
    const text = shortenToWidth(pen, strings[ev.label[at]], view.width - GUTTER_WIDTH - 12), pixelWidth = pen.measureText(text).width;
    const from = Math.min(x(positionOfEvent(at)) + 5, view.width - pixelWidth - 6);
    return { text, from, to: from + pixelWidth + 12 };
  };
  const reserved = shown.includes(data.failure) ? labelOf(data.failure) : null;
  let [free, latest] = [-Infinity, -Infinity];
  for (const at of shown) {
    const isFailureEvent = at === data.failure, left = x(positionOfEvent(at));
    if (!isFailureEvent && left < latest + 2) continue;
    latest = left;
    pen.fillStyle = isFailureEvent ? colours.lost : topicColour(topicOf(at));
    pen.fillRect(left - (isFailureEvent ? 1.5 : 0.5), 20, isFailureEvent ? 3 : 1, view.height);
    marksDrawn.push({ x: left, y: 28, at });
    const { text, from, to } = labelOf(at);
    const coversFailure = reserved !== null && from < reserved.to && to > reserved.from;
    if (!isFailureEvent && (from < free || coversFailure)) continue;
    pen.textAlign = "left";
    pen.fillText(text, from, 28);
    free = to;
  }
}

// Mark the point at which this run starts to differ from the one shown before.
function drawDivergenceMarker(pen) {
  if (view.parted === null) return;
  const left = Math.round(x(positionOfTime(view.parted)));
  pen.fillStyle = colours.request;
  pen.fillRect(left, 0, 2, view.height);
  const text = "different from here on", pixelWidth = pen.measureText(text).width;
  if (left + pixelWidth < GUTTER_WIDTH) return;
  const from = Math.max(left, GUTTER_WIDTH);
  pen.fillStyle = colours.panel;
  pen.fillRect(from + 2, 1, pixelWidth + 12, 17);
  pen.textAlign = "left";
  pen.fillStyle = colours.request;
  pen.fillText(text, from + 7, 9);
}

function drawCursor(pen) {
  // A page that animates the cursor provides an element for it, to avoid redrawing the canvas.
  if (view.cursor === null || element("cursor")) return;
  pen.fillStyle = colours.ink;
  pen.fillRect(Math.round(x(view.cursor)), 0, 1, view.height);
}

const laneTitle = ({ kind, name, group }) => (kind === "shards" ? `${group}: shards` : /^\d+$/.test(name) ? `server ${name}` : name);

// On a phone, the gutter has room only for the part of a title that differs between lanes.
const shortLaneTitle = (lane) => (GUTTER_WIDTH < 100 ? (lane.kind === "shards" ? "shards" : laneTitle(lane).replace(/^server-/, "")) : laneTitle(lane));

// Draws the names of the lanes at the left edge.
function drawGutter(pen) {
  pen.fillStyle = colours.panel;
  pen.fillRect(0, 0, GUTTER_WIDTH, view.height);
  let group = null;
  data.lanes.forEach((lane, at) => {
    if (!laneShown[at]) return;
    pen.textAlign = "right";
    pen.fillStyle = colours.ink;
    if (view.lane === at) pen.fillRect(GUTTER_WIDTH - 4, laneTop[at] + 4, 4, laneHeight[at] - 8);
    pen.font = view.lane === at ? `bold ${FONT}` : FONT;
    pen.fillText(shortLaneTitle(lane), GUTTER_WIDTH - 10, laneCentreY(at), GUTTER_WIDTH - 12);
    pen.font = FONT;
    if (lane.group !== group && lane.group) {
      pen.fillStyle = colours.soft;
      pen.fillRect(0, laneTop[at] - 6, view.width, 1);
    }
    group = lane.group;
  });
}

// Draws the overview of the whole run: the leaders, the events, and the visible range.
function drawOverview(range) {
  const pen = resizeCanvasAndGetContext(overview, view.width, OVERVIEW_HEIGHT), pixelWidth = view.width - GUTTER_WIDTH, all = endPosition();
  const overviewX = (position) => GUTTER_WIDTH + (position / all) * pixelWidth;
  const servers = data.lanes.map((lane, index) => index).filter((index) => data.lanes[index].kind === "server");
  const pixelHeight = (OVERVIEW_HEIGHT - 8) / Math.max(1, servers.length);
  for (const span of spans) {
    if (span.kind === "candidate" || span.kind === "cut" || span.kind === "minority") continue;
    const [from, to] = [positionOfEvent(span.from), span.to === null ? all : positionOfEvent(span.to)];
    pen.fillStyle = span.kind === "leader" ? termColour(span.term) : colours.down;
    pen.fillRect(overviewX(from), 4 + servers.indexOf(span.lane) * pixelHeight, Math.max(1, overviewX(to) - overviewX(from)), Math.max(1, pixelHeight - 1));
  }
  pen.fillStyle = colours.lost;
  for (const suspect of data.suspects) pen.fillRect(overviewX(positionOfEvent(suspect.at)) - 1.5, 0, 3, OVERVIEW_HEIGHT);
  pen.strokeStyle = colours.ink;
  pen.lineWidth = 1.5;
  const left = Math.max(GUTTER_WIDTH, overviewX(range.from));
  pen.strokeRect(left, 1, Math.max(3, Math.min(view.width - 1, overviewX(range.to)) - left), OVERVIEW_HEIGHT - 2);
  pen.fillStyle = colours.soft;
  pen.textAlign = "right";
  pen.fillText("whole run", GUTTER_WIDTH - 10, OVERVIEW_HEIGHT / 2, GUTTER_WIDTH - 14);
}
