const tip = element("tip");

// --- Scrolling and zooming ---

// Limits the scroll position so that the view stays within the run, apart from a small margin.
function clampScrollPosition() {
  const visibleDuration = (view.width - GUTTER_WIDTH) / view.scale, margin = visibleDuration * 0.06;
  view.left = Math.max(-margin, Math.min(view.left, endPosition() + margin - visibleDuration));
  if (visibleDuration >= endPosition() + 2 * margin) view.left = -margin;
}

function zoom(factor, at = GUTTER_WIDTH + (view.width - GUTTER_WIDTH) / 2) {
  const position = view.left + (at - GUTTER_WIDTH) / view.scale;
  const scaleMin = ((view.width - GUTTER_WIDTH) / endPosition()) * 0.88;
  // Limit the zoom to ten pixels per microsecond.
  view.scale = Math.min(10, Math.max(scaleMin, view.scale * factor));
  view.left = position - (at - GUTTER_WIDTH) / view.scale;
  clampScrollPosition();
  redraw();
}

// Zoom around the selected moment if it is visible.
function zoomAroundCursor(factor) {
  const cursorX = view.cursor === null ? -1 : x(view.cursor);
  if (cursorX > GUTTER_WIDTH && cursorX < view.width) zoom(factor, cursorX); else zoom(factor);
}

function showRange(from, to) {
  view.scale = (view.width - GUTTER_WIDTH) / Math.max(to - from, 20);
  view.left = from;
  zoom(1);
}
// Zooms out so that the whole run is visible.
const showWholeRun = () => showRange(-endPosition() * 0.02, endPosition() * 1.02);

// Selects the event with index `at`, and centers it unless it is already well inside the view. If
// the event is folded, folding is turned off first.
function goToEvent(at) {
  if (isFolded(at)) setFold(false);
  const width = (view.width - GUTTER_WIDTH) / view.scale, position = positionOfEvent(at);
  if (position < view.left + width * 0.05 || position > view.left + width * 0.95) view.left = position - width / 2;
  selectEvent(at);
  zoom(1);
}

function selectEvent(at) {
  Object.assign(view, { selected: at, selectedMessage: messageOf[at] >= 0 ? messageOf[at] : null, cursor: positionOfEvent(at) });
  updateStatePanel();
}

// Turns the folding of quiet time on or off, and keeps the same period in view.
function setFold(fold) {
  const [from, to] = [timeAt(view.left), timeAt(view.left + (view.width - GUTTER_WIDTH) / view.scale)];
  const cursor = view.cursor === null ? null : timeAt(view.cursor);
  view.fold = element("fold").checked = fold;
  view.cursor = cursor === null ? null : view.selected !== null ? positionOfEvent(view.selected) : positionOfTime(cursor);
  showRange(positionOfTime(from), positionOfTime(to));
}

// --- Pointing and clicking ---

// Returns the distance from the point (px, py) to a line segment.
function distanceToSegment({ x0, y0, x1, y1 }, px, py) {
  const [dx, dy] = [x1 - x0, y1 - y0];
  const fractionAlongSegment = Math.max(0, Math.min(1, ((px - x0) * dx + (py - y0) * dy) / (dx * dx + dy * dy || 1)));
  return Math.hypot(px - x0 - fractionAlongSegment * dx, py - y0 - fractionAlongSegment * dy);
}

// Touch is less precise than a mouse, so it gets a larger hit area.
let reach = 7;
// Returns the item of `list` with the smallest distance `far(item)`, or null if none is within
// `reach` pixels.
const nearestWithinReach = (list, far) => list.reduce((best, item) => (far(item) < best.far ? { far: far(item), item } : best), { far: reach, item: null }).item;
canvas.addEventListener("pointerdown", (event) => { reach = event.pointerType === "touch" ? 18 : 7; }, true);

// Returns the shape under the pointer, or null. Marks are preferred to bars and bars to arrows, so
// that small shapes can still be selected.
function shapeAtPoint(px, py) {
  const mark = nearestWithinReach(marksDrawn, (one) => Math.hypot(one.x - px, one.y - py));
  if (mark) return { at: mark.at };
  const bar = barsDrawn.find(({ left, top, width }) => px >= left - 1 && px <= left + width + 1 && py >= top && py <= top + 10);
  if (bar) return { operation: bar.operation };
  const folded = foldsDrawn.find(({ left, right }) => px >= left && px <= right && py >= AXIS_HEIGHT);
  if (folded) return { fold: folded.fold };
  const arrowHit = nearestWithinReach(arrowsDrawn, (one) => distanceToSegment(one, px, py));
  return arrowHit ? { m: arrowHit.m } : null;
}

// Returns a pointer event's coordinates relative to the canvas.
const pointerPositionOnCanvas = (event) => { const box = canvas.getBoundingClientRect(); return [event.clientX - box.left, event.clientY - box.top]; };

function handleCanvasClick(event) {
  const [px, py] = pointerPositionOnCanvas(event), hit = shapeAtPoint(px, py);
  if (px < GUTTER_WIDTH) return;
  if (hit?.at !== undefined) selectEvent(hit.at);
  else {
    Object.assign(view, { selected: hit?.operation !== undefined ? operations[hit.operation].from : null, selectedMessage: hit?.m ?? null,
      cursor: view.left + (px - GUTTER_WIDTH) / view.scale });
    updateStatePanel();
  }
  redraw();
}

function showTooltip(event) {
  const [px, py] = pointerPositionOnCanvas(event), hit = shapeAtPoint(px, py);
  tip.hidden = !hit;
  if (!hit) return;
  const lines = hit.at !== undefined ? eventLines(hit.at) : hit.m !== undefined ? messageLines(hit.m)
    : hit.fold ? ["These events only repeat earlier ones (press q to show them)", hit.fold.text] : operationLines(hit.operation);
  tip.replaceChildren(...lines.map((text, index) => createTextElement(index ? "div" : "b", text)));
  tip.style.left = `${Math.min(event.clientX + 14, window.innerWidth - tip.offsetWidth - 8)}px`;
  tip.style.top = `${Math.min(event.clientY + 14, window.innerHeight - tip.offsetHeight - 8)}px`;
}

// The position of each pointer that is dragging the diagram. Two pointers zoom it.
const pressedPointers = new Map();
let isMoved = false;

function dragDiagram(event) {
  const before = midpointAndDistanceOf(...pressedPointers.values()), [px, py] = pointerPositionOnCanvas(event), [x0, y0] = pressedPointers.get(event.pointerId);
  isMoved ||= pressedPointers.size > 1 || Math.hypot(px - x0, py - y0) > 3;
  if (!isMoved) return;
  pressedPointers.set(event.pointerId, [px, py]);
  const now = midpointAndDistanceOf(...pressedPointers.values());
  tip.hidden = true;
  view.left -= (now.middle - before.middle) / view.scale;
  zoom(now.width / before.width, now.middle);
}

// Returns the horizontal midpoint of one or two pointers and the distance between them. The
// distance is at least 20 pixels, because two fingers at the same point would zoom infinitely.
const midpointAndDistanceOf = (one = [0, 0], other = one) => ({ middle: (one[0] + other[0]) / 2, width: Math.max(20, Math.hypot(one[0] - other[0], one[1] - other[1])) });

canvas.addEventListener("pointerdown", (event) => {
  isMoved = pressedPointers.size > 0;
  if (pressedPointers.size < 2) pressedPointers.set(event.pointerId, pointerPositionOnCanvas(event));
  canvas.setPointerCapture(event.pointerId);
});
canvas.addEventListener("pointermove", (event) => (pressedPointers.has(event.pointerId) ? dragDiagram(event) : showTooltip(event)));
canvas.addEventListener("pointerup", (event) => { if (pressedPointers.delete(event.pointerId) && !isMoved) handleCanvasClick(event); });
canvas.addEventListener("pointercancel", (event) => pressedPointers.delete(event.pointerId));
canvas.addEventListener("pointerleave", () => { tip.hidden = true; });
canvas.addEventListener("wheel", (event) => {
  event.preventDefault();
  if (Math.abs(event.deltaX) > Math.abs(event.deltaY)) { view.left += event.deltaX / view.scale; clampScrollPosition(); redraw(); }
  else zoom(Math.exp(-event.deltaY * 0.002), Math.max(GUTTER_WIDTH, pointerPositionOnCanvas(event)[0]));
}, { passive: false });

// Centers the view on the point of the overview at which the user is pressing or dragging.
function centerViewOnOverviewPointer(event) {
  if (!event.buttons) return;
  const fractionOfRun = (event.clientX - overview.getBoundingClientRect().left - GUTTER_WIDTH) / (view.width - GUTTER_WIDTH);
  view.left = fractionOfRun * endPosition() - (view.width - GUTTER_WIDTH) / view.scale / 2;
  clampScrollPosition();
  redraw();
}
for (const name of ["pointerdown", "pointermove"]) overview.addEventListener(name, centerViewOnOverviewPointer);

// The action of each keyboard shortcut.
const KEYBOARD_SHORTCUTS = {
  "+": () => zoomAroundCursor(1.5), "=": () => zoomAroundCursor(1.5), "-": () => zoomAroundCursor(1 / 1.5), 0: showWholeRun, n: () => selectNextEvent(1), p: () => selectNextEvent(-1), e: selectNextElection,
  f: showFailure, s: () => selectNextSuspect(1), S: () => selectNextSuspect(-1), j: () => restrictNavigationToNextServer(1), k: () => restrictNavigationToNextServer(-1),
  "/": () => element("search").focus(), Escape: clearSelection, q: () => setFold(!view.fold), ArrowLeft: () => scrollViewBy(-0.1), ArrowRight: () => scrollViewBy(0.1),
};
// Scrolls the view by this fraction of its width.
function scrollViewBy(share) {
  view.left += (share * (view.width - GUTTER_WIDTH)) / view.scale;
  clampScrollPosition();
  redraw();
}
// The keys that a focused control needs for itself, and that therefore are not shortcuts: Space for
// a button or a checkbox, arrows for a slider, and every key for a text field.
const KEYS_USED_BY_CONTROLS = { button: /^ $/, submit: /^ $/, checkbox: /^ $/, SUMMARY: /^ $/, range: /^Arrow/, text: /./, textarea: /./, search: /./ };
// Returns whether the focused control needs this key.
const isKeyUsedByFocusedControl = ({ target, key }) => KEYS_USED_BY_CONTROLS[target.type ?? target.tagName]?.test(key);
window.addEventListener("keydown", (event) => {
  if (isKeyUsedByFocusedControl(event) || event.ctrlKey || event.metaKey || event.altKey || !(event.key in KEYBOARD_SHORTCUTS)) return;
  event.preventDefault();
  KEYBOARD_SHORTCUTS[event.key]();
});

// --- Filters ---

// Adds a checkbox to `parent` that shows or hides one topic or lane by setting `flags[index]`.
function addFilterCheckbox(parent, text, colour, flags, index) {
  const label = document.createElement("label"), box = document.createElement("input");
  Object.assign(box, { type: "checkbox", checked: flags[index] });
  box.addEventListener("change", () => { flags[index] = box.checked; layOutLanes(); redraw(); });
  const dot = document.createElement("i");
  dot.style.background = colour;
  label.append(box, dot, text);
  parent.append(label);
}

let filtered = "";
// Rebuilds the checkboxes that show or hide topics and lanes, if the run's topics or lanes have
// changed.
function updateFilterCheckboxes() {
  const usedTopics = new Set(ev.topic), key = JSON.stringify([data.topics.filter((_, index) => usedTopics.has(index)), data.lanes.map(laneTitle)]);
  if (key === filtered) return;
  filtered = key;
  for (const name of ["topics", "servers"]) element(name).replaceChildren();
  data.topics.forEach((topic, index) => { if (usedTopics.has(index)) addFilterCheckbox(element("topics"), topic, topicColour(topic), topicShown, index); });
  data.lanes.forEach((lane, index) => {
    addFilterCheckbox(element("servers"), laneTitle(lane), "transparent", laneShown, index);
  });
}

// --- Initial view ---

function updatePageTitle() {
  document.title = `${data.part} ${data.test}, seed ${data.seed}`;
  element("title").textContent = `${data.test} (${data.part})`;
}

const describeSuspect = ({ at, why }) => `${why} (at ${formatSeconds(ev.t[at])})`;

// Shows the run's summary and its suspect events in the page's header.
function updatePageHeader() {
  const unreadableLinesNote = data.broken.length ? ` · ${data.broken.length} unreadable lines of the trace are omitted, starting with line ${data.broken[0]}` : "";
  const crashNote = data.ineffective ? ` · ${data.ineffective} events that servers wrote after their crash had no effect, and are omitted` : "";
  element("summary").textContent = `seed ${data.seed} · ${data.clock} clock · ${COUNT} events · ${formatSeconds(end.plain)}${unreadableLinesNote}${crashNote}`;
  document.body.classList.toggle("processes", hasProcesses());
  element("jump").hidden = data.failure === null;
  element("suspect").hidden = element("failure").hidden = !data.suspects.length;
  element("failure").textContent = data.suspects.map(describeSuspect).join("\n");
}

// Points the history link at the selected moment in the page that shows why the history is not
// linearizable. If `time` is null, that page opens at the wrong operation.
function updateHistoryLink(time) {
  const link = element("history");
  link.hidden = data.history === null;
  if (data.history === null) return;
  const address = data.history.split("/").map(encodeURIComponent).join("/");
  link.href = time === null ? address : `${address}#t=${(time / 1e6).toFixed(6)}`;
  link.textContent = `${time === null ? "" : "this moment in "}the history of the clients`;
}

// Applies a link to a moment, such as #t=0.522&span=0.01&event=LEADER&fold. Returns whether the
// address contains such a link.
function showMomentFromUrl() {
  const linkParameters = new URLSearchParams(location.hash.slice(1));
  if (linkParameters.has("fold")) setFold(true);
  if (!linkParameters.has("t")) return linkParameters.has("fold");
  const [time, span] = [Number(linkParameters.get("t")) * 1e6, Number(linkParameters.get("span") ?? 0.1) * 1e6];
  const centrePosition = positionOfTime(time);
  Object.assign(view, { selected: null, selectedMessage: null, cursor: centrePosition });
  showRange(centrePosition - span / 2, centrePosition + span / 2);
  const first = lowerBound(positions(), view.left), topic = linkParameters.get("event");
  for (let at = first; topic && at < COUNT; at++) if (topicOf(at) === topic) { selectEvent(at); break; }
  return true;
}

// Updates the view's width from the size of the chart.
function updateViewWidth() {
  view.width = Math.max(300, chart.clientWidth);
}

// Print in light colours even if the system uses dark mode. The style sheet scales the canvas to
// the paper.
const printModeListener = (isPaper) => () => {
  document.documentElement.classList.toggle("paper", isPaper);
  readColours();
  updateStatePanel();
  draw();
};
window.addEventListener("beforeprint", printModeListener(true));
window.addEventListener("afterprint", printModeListener(false));

// How many events the initial view shows before the first wrong event.
const EVENTS_SHOWN_BEFORE_WRONG_EVENT = 150;

// Shows the first wrong event and the events just before it. The test may have failed much later.
function showFirstWrongEvent() {
  // If most of the run only repeats itself, start with the repetitions folded.
  const repeatedDuration = data.folds.reduce((sum, fold) => sum + plain[fold.to] - plain[fold.from], 0);
  if (repeatedDuration > end.plain / 2 || hasProcesses()) setFold(true);
  const firstWrongEvent = data.suspects.length ? data.suspects[0].at : data.failure;
  let first = firstWrongEvent;
  for (let words = 0; first > 0 && words < EVENTS_SHOWN_BEFORE_WRONG_EVENT; first--) if (!isFolded(first)) words++;
  // If the wrong event is an answer, show the whole operation.
  first = Math.min(first, operations.find((operation) => operation.to === firstWrongEvent)?.from ?? first);
  const from = positionOfEvent(first), to = positionOfEvent(firstWrongEvent);
  showRange(from - (to - from) * 0.03, to + (to - from) * 0.06 + CLOCK_TICK_MICROS);
  selectEvent(firstWrongEvent);
}

const systemPrefersDark = window.matchMedia("(prefers-color-scheme: dark)");
// Switches between light and dark colours.
function setDarkTheme(isDark) {
  document.documentElement.classList.toggle("dark", isDark);
  readColours();
  document.dispatchEvent(new Event("theme"));
  redraw();
}

// Loads the run from the page, and sets up the initial view.
function initializePage() {
  loadRunData(JSON.parse(element("data").textContent));
  document.documentElement.classList.toggle("dark", systemPrefersDark.matches);
  readColours();
  updatePageTitle();
  updatePageHeader();
  updateFilterCheckboxes();
  layOutLanes();
  updateViewWidth();
  showWholeRun();
  if (!showMomentFromUrl() && data.failure !== null) showFirstWrongEvent();
  updateStatePanel();
  // A page that sets the diagram's size draws it after its own layout is done.
  if (document.body.dataset.room === undefined) draw();
  document.body.dataset.state = "ready";
}

element("zoom-in").addEventListener("click", () => zoomAroundCursor(1.5));
element("zoom-out").addEventListener("click", () => zoomAroundCursor(1 / 1.5));
element("fit").addEventListener("click", showWholeRun);
element("next").addEventListener("click", () => selectNextEvent(1));
element("previous").addEventListener("click", () => selectNextEvent(-1));
element("election").addEventListener("click", selectNextElection);
element("suspect").addEventListener("click", () => selectNextSuspect(1));
element("server").addEventListener("click", () => restrictNavigationToNextServer(1));
element("jump").addEventListener("click", showFailure);
element("fold").addEventListener("change", () => setFold(element("fold").checked));
window.addEventListener("resize", () => { updateViewWidth(); zoom(1); });
window.addEventListener("hashchange", () => { showMomentFromUrl(); updateStatePanel(); redraw(); });
systemPrefersDark.addEventListener("change", () => setDarkTheme(systemPrefersDark.matches));
initializePage();
