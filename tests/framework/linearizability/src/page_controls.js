// Returns the index of the operation at these pixel coordinates, or -1 if there is none.
function operationAt(left, top) {
  const lane = Math.floor((top - LANES_TOP) / LANE);
  if (left < GUTTER_WIDTH || lane < 0 || lane >= clients.length) return -1;
  const isUnderPointer = (op) => op.client === clients[lane] && x(op.from) - 2 <= left && left <= Math.max(x(op.to), x(op.from) + 1.5) + 2;
  const found = data.operations.findIndex((op) => isDrawn(op) && isUnderPointer(op));
  return found >= 0 ? found : data.operations.findIndex(isUnderPointer);
}

function annotationAt(left, top) {
  return data.annotations.findIndex((mark, index) => {
    const box = annotationBox(mark, index);
    return box.from - 3 <= left && left <= box.to + 3 && box.top <= top && top <= box.top + 20;
  });
}

function describeOperation(index) {
  const op = data.operations[index], place = placed.get(index);
  const lines = [op.text, `client ${op.client}, ${partLabel(data.parts[op.part])}`,
    op.pending ? `called at ${formatTime(op.from)}, never returned` : `from ${formatTime(op.from)} to ${formatTime(op.to)}`];
  if (place) {
    const { drawn, at } = place;
    lines.push(`number ${at + 1} of ${drawn.operations.length} in the displayed order`, `before: ${drawn.states[at]}`, `after: ${drawn.states[at + 1]}`);
  } else if (isDrawn(op)) {
    lines.push({ bad: "cannot be placed: no order explains this answer, however the operations are arranged", unplaced: "not placed in the displayed order",
      later: "not examined, because the search for an order ended before this operation" }[legendCategoryOf(op, index)]);
  }
  return lines;
}

function describeAnnotation(mark) {
  const endTimeText = mark.to === null ? "" : ` to ${formatTime(mark.to)}`;
  return [mark.text, `${mark.kind}, ${formatTime(mark.from)}${endTimeText}`];
}

// Returns the tooltip's lines for the annotation or operation at these pixel coordinates.
function tooltipLinesAt(left, top) {
  const annotation = annotationAt(left, top), operation = annotation < 0 ? operationAt(left, top) : -1;
  if (annotation >= 0) return describeAnnotation(data.annotations[annotation]);
  return operation >= 0 ? describeOperation(operation) : [];
}

function updateTooltip(event) {
  const box = chart.getBoundingClientRect();
  const lines = tooltipLinesAt(event.clientX - box.left, event.clientY - box.top);
  tip.hidden = lines.length === 0;
  tip.replaceChildren(...lines.map((line, at) => Object.assign(document.createElement(at ? "div" : "b"), { textContent: line })));
  const left = Math.min(event.clientX + 16, window.innerWidth - tip.offsetWidth - 12);
  const fitsBelowPointer = event.clientY + 18 + tip.offsetHeight < window.innerHeight;
  tip.style.left = `${Math.max(left, 4)}px`;
  tip.style.top = `${fitsBelowPointer ? event.clientY + 18 : event.clientY - tip.offsetHeight - 12}px`;
}

// Returns a link to this operation in the run's trace diagram, with some time before and after it.
// Returns null if there is no diagram or the times are unknown.
function traceDiagramUrl(op) {
  if (!data.view || !isTimed) return null;
  const from = data.micros[op.from], to = data.micros[Math.min(op.to, axisEnd - 1)], span = Math.max(20000, 2 * (to - from));
  const address = data.view.split("/").map(encodeURIComponent).join("/");
  return `${address}#t=${((from + to) / 2e6).toFixed(6)}&span=${(span / 1e6).toFixed(6)}`;
}

// Points the link element at the operation in the run's trace diagram, or hides it if there is no
// such link.
function setTraceDiagramLink(link, op) {
  const address = traceDiagramUrl(op);
  link.hidden = address === null;
  if (address !== null) link.href = address;
}

// Selects an operation. Its description and link stay on the page, unlike its tooltip.
function selectOperation(index) {
  view.chosen = index;
  element("chosen").hidden = index === null;
  if (index !== null) {
    element("chosen").firstElementChild.textContent = describeOperation(index).join(" · ");
    setTraceDiagramLink(element("chosen").lastElementChild, data.operations[index]);
  }
  redraw();
}

function selectClickedOperation(event) {
  const box = chart.getBoundingClientRect(), found = operationAt(event.clientX - box.left, event.clientY - box.top);
  selectOperation(found < 0 ? null : found);
}

// The indexes of the operations, in call order.
const byCall = data.operations.map((_, index) => index).sort((a, b) => data.operations[a].from - data.operations[b].from);
// Selects the next (or, if `direction` is negative, the previous) operation for which `isGoal`
// holds, wrapping around at the end. Returns false if there is no such operation.
function selectNextMatching(direction, isGoal) {
  const ordered = direction > 0 ? byCall : byCall.toReversed(), next = ordered.indexOf(view.chosen) + 1;
  const operationToSelect = [...ordered.slice(next), ...ordered.slice(0, next)].find(isGoal);
  if (operationToSelect === undefined) return false;
  showOperation(operationToSelect);
  selectOperation(operationToSelect);
  scrollToOperation(operationToSelect);
  return true;
}
// Returns whether an operation was examined but is missing from the displayed order.
const isMissingFromOrder = (index) => ["bad", "unplaced"].includes(legendCategoryOf(data.operations[index], index));
const selectNextMissingFromOrder = (direction) => selectNextMatching(direction, isMissingFromOrder);

function searchOperations(direction) {
  const searchText = element("search").value.toLowerCase();
  if (searchText) element("search").classList.toggle("missing", !selectNextMatching(direction, (index) => data.operations[index].text.toLowerCase().includes(searchText)));
}

// Centres the chart on the time in the URL, such as #t=1.234 for 1.234 seconds. Returns false if
// the URL has no time or the history's times are unknown.
function goToTimeInUrl() {
  const timeParameter = new URLSearchParams(location.hash.slice(1)).get("t");
  if (timeParameter === null || !isTimed) return false;
  const micros = Number(timeParameter) * 1e6, next = data.micros.findIndex((at) => at >= micros);
  view.cursor = next < 0 ? axisEnd : next;
  view.scale = Math.max(view.scale, (view.width - GUTTER_WIDTH) / 60);
  view.left = view.cursor - (view.width - GUTTER_WIDTH) / view.scale / 2;
  clampView();
  return true;
}

function goToFirstBadOperation() {
  showFirstBadOperation();
  scrollToOperation(data.first_bad);
}

// Registers all event handlers.
function registerEventHandlers() {
  chart.addEventListener("wheel", (event) => {
    const left = event.clientX - chart.getBoundingClientRect().left;
    // Over the lane names, the wheel scrolls the page, so that a tall chart does not trap it.
    if (left < GUTTER_WIDTH) return;
    event.preventDefault();
    const horizontalDelta = event.shiftKey ? event.deltaY : event.deltaX;
    if (event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY)) panByPixels(horizontalDelta);
    else zoom(Math.exp(-event.deltaY * 0.0016), left);
  }, { passive: false });
  let moved = 0;
  chart.addEventListener("pointerdown", (event) => { moved = 0; chart.setPointerCapture(event.pointerId); chart.classList.add("moving"); });
  ["pointerup", "pointercancel"].forEach((name) => chart.addEventListener(name, () => chart.classList.remove("moving")));
  chart.addEventListener("pointermove", (event) => {
    if (chart.classList.contains("moving")) { moved += Math.abs(event.movementX); panByPixels(-event.movementX); }
    updateTooltip(event);
  });
  chart.addEventListener("click", (event) => { if (moved < 4) selectClickedOperation(event); });
  chart.addEventListener("pointerleave", () => { tip.hidden = true; });
  overview.addEventListener("click", (event) => {
    const position = (event.offsetX / view.width) * axisEnd;
    view.left = position - (view.width - GUTTER_WIDTH) / view.scale / 2;
    clampView();
  });
  element("part").addEventListener("change", (event) => choosePart(Number(event.target.value)));
  element("order").addEventListener("change", (event) => chooseOrder(Number(event.target.value)));
  const actions = { "zoom-in": () => zoom(1.6), "zoom-out": () => zoom(1 / 1.6), fit: zoomToFit, jump: goToFirstBadOperation, suspect: () => selectNextMissingFromOrder(1), copy: copyReplayCommand };
  Object.entries(actions).forEach(([id, action]) => element(id).addEventListener("click", action));
  registerKeyHandlers(actions);
  element("search").addEventListener("keydown", (event) => {
    if (event.key === "Enter") searchOperations(event.shiftKey ? -1 : 1);
    if (event.key === "Escape") event.target.blur();
  });
  window.addEventListener("resize", resize);
  window.addEventListener("hashchange", goToTimeInUrl);
  window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => { readColours(); redraw(); });
  registerPrintHandlers();
}

// Print in light colours whatever the system's theme is. The style sheet scales the canvas.
function registerPrintHandlers() {
  const onPaper = (isPaper) => () => { document.documentElement.classList.toggle("paper", isPaper); readColours(); draw(); };
  window.addEventListener("beforeprint", onPaper(true));
  window.addEventListener("afterprint", onPaper(false));
}

// Copies the replay command to the clipboard.
function copyReplayCommand() {
  // Some browsers do not let local pages write to the clipboard, so also select the command for
  // copying by hand.
  getSelection().selectAllChildren(element("replay").querySelector("code"));
  navigator.clipboard?.writeText(data.replay).catch(() => {});
}

function registerKeyHandlers(actions) {
  const actionsByKey = { "+": actions["zoom-in"], "=": actions["zoom-in"], "-": actions["zoom-out"], "0": zoomToFit,
    b: () => data.first_bad !== null && goToFirstBadOperation(), s: () => selectNextMissingFromOrder(1), S: () => selectNextMissingFromOrder(-1), "/": () => element("search").focus(),
    ArrowLeft: () => panByPixels(-120), ArrowRight: () => panByPixels(120) };
  window.addEventListener("keydown", (event) => {
    if (["SELECT", "INPUT"].includes(event.target.tagName) || event.ctrlKey || event.metaKey || event.altKey || !actionsByKey[event.key]) return;
    event.preventDefault();
    actionsByKey[event.key]();
  });
}

function resize() {
  view.width = chart.clientWidth;
  clampView();
}

// Splits a text into the characters that a reader sees. An emoji may consist of several code points.
const charactersOf = (text) => Array.from(new Intl.Segmenter().segment(text), ({ segment }) => segment);

// Splits a text into the units in which it is compared: the elements that the labs' tests append,
// such as `x 3 34 y`, and other characters one by one.
const unitsOf = (text) => text.split(/(x \d+ \d+ y)/).flatMap((piece, place) => (place % 2 ? [piece] : charactersOf(piece)));

// Splits `whole` into three lists of characters: the prefix that it shares with `otherWhole`, the
// middle that differs, and the shared suffix.
function splitAtDifference(whole, otherWhole) {
  const [text, other] = [whole, otherWhole].map(unitsOf);
  let front = 0, back = 0;
  const shorterLength = Math.min(text.length, other.length);
  while (front < shorterLength && text[front] === other[front]) front += 1;
  while (back < shorterLength - front && text[text.length - 1 - back] === other[other.length - 1 - back]) back += 1;
  return [text.slice(0, front), text.slice(front, text.length - back), text.slice(text.length - back)].map((units) => charactersOf(units.join("")));
}

// Abbreviates a long list of characters that two texts share, keeping its end or its beginning.
function abbreviateSharedText(characters, keepEnd) {
  if (characters.length <= 70) return characters.join("");
  const omitted = `(${characters.length - 50} equal characters)`;
  return keepEnd ? `${omitted} …${characters.slice(-50).join("")}` : `${characters.slice(0, 50).join("")}… ${omitted}`;
}

// Adds a row to the explanation that shows `text` and highlights where it differs from `other`.
function addEvidenceRow(name, lead, text, other) {
  const row = document.createElement("dd"), mark = document.createElement("mark"), equal = () => document.createElement("i");
  const [front, middle, back] = other === undefined ? [[], [text], []] : splitAtDifference(text, other);
  const parts = [Object.assign(document.createElement("span"), { textContent: lead }), Object.assign(equal(), { textContent: abbreviateSharedText(front, true) })];
  if (other === undefined) parts.push(text);
  else parts.push(Object.assign(mark, { textContent: middle.join("") || "∅", title: "differs" }));
  row.append(...parts, Object.assign(equal(), { textContent: abbreviateSharedText(back, false) }));
  element("evidence").append(Object.assign(document.createElement("dt"), { textContent: name }), row);
}

// Fills the section about the first operation that cannot be linearized, or hides it if there is
// none.
function fillExplanation() {
  const { explanation, first_bad: bad } = data;
  element("jump").hidden = element("suspect").hidden = element("why").hidden = bad === null || !explanation;
  if (bad === null || !explanation) return;
  element("finding").textContent = explanation.heading;
  element("claim").textContent = explanation.claim;
  const op = data.operations[bad], cut = explanation.operation.indexOf(" -> ");
  const answer = cut < 0 ? undefined : explanation.operation.slice(cut + 4);
  const lastState = explanation.states.at(-1);
  const caller = `client ${op.client}`;
  if (answer === undefined) addEvidenceRow(caller, "", explanation.operation);
  else addEvidenceRow(caller, explanation.operation.slice(0, cut + 4), answer, lastState);
  element("bad-in-view").hidden = traceDiagramUrl(op) === null;
  setTraceDiagramLink(element("bad-in-view").firstElementChild, op);
  explanation.states.forEach((state, at) => addEvidenceRow(at ? "then" : "state during this operation", "", state, answer));
}

function fillHeader() {
  document.title = `${data.verdict}: ${data.title}`;
  element("title").textContent = data.title;
  element("verdict").textContent = { ok: "linearizable", illegal: "not linearizable", unknown: "unknown" }[data.verdict];
  element("verdict").className = data.verdict;
  const formatCount = (count, noun) => `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
  element("run").textContent = data.run;
  element("replay").hidden = !data.replay;
  element("replay").querySelector("code").textContent = data.replay;
  const undecidedPartCount = data.parts.filter((part) => part.verdict === "unknown").length;
  element("summary").textContent = `${formatCount(data.operations.length, "operation")} of ${formatCount(clients.length, "client")} in ${formatCount(ALL_PARTS, "part")}, `
    + `${formatCount(data.states, "state")} explored${undecidedPartCount ? `, ${formatCount(undecidedPartCount, "part")} not decided when the search ended` : ""}`;
}

function initializePage() {
  readColours();
  fillHeader();
  fillExplanation();
  fillPartSelector();
  createFirstBadMarker();
  registerEventHandlers();
  choosePart(0);
  resize();
  if (data.first_bad === null) zoomToFit();
  else showFirstBadOperation();
  goToTimeInUrl();
  draw();
  document.documentElement.dataset.state = "ready";
}

initializePage();
