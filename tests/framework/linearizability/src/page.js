"use strict";
// Every error is shown on the page itself, for readers without a console and for the test.
window.addEventListener("error", (event) => {
  document.getElementById("errors").textContent += `${event.message} (line ${event.lineno})\n`;
});

const data = JSON.parse(document.getElementById("data").textContent);
const element = (id) => document.getElementById(id);
const [chart, lanes, overview, tip] = ["chart", "lanes", "overview", "tip"].map(element);

// Sizes in CSS pixels. The gutter holds the names of the lanes, and the axis is above them.
const GUTTER_WIDTH = 92, AXIS = 26, LANE = 43, BOX = 24, OVERVIEW = 44, SCALE_MAX = 240, MARGIN = 1.5;
// The client with the wrong answer has the top lane, so that it is in view however many there are.
const laneRank = (client) => (client === data.operations[data.first_bad]?.client ? -1 : client);
const clients = [...new Set(data.operations.map((op) => op.client))].sort((a, b) => laneRank(a) - laneRank(b));
const laneOf = new Map(clients.map((client, lane) => [client, lane]));
const rowOfAnnotation = assignAnnotationRows(data.annotations);
const annotationRows = data.annotations.length ? 1 + Math.max(...rowOfAnnotation) : 0;
const LANES_TOP = AXIS + (annotationRows ? annotationRows * 24 + 16 : 8);
const chartHeight = LANES_TOP + clients.length * LANE + 6;
const axisEnd = data.stamps.length;
const ALL_PARTS = data.parts.length;
const isTimed = data.micros.length > 0;
// Formats an axis position as seconds on the run's clock if that is known, else as a timestamp.
const formatTime = (position) => (isTimed ? `${(data.micros[position] / 1e6).toFixed(3)} s` : data.stamps[position]);

// `left` is the axis position at the gutter's edge, and `scale` is in pixels per unit. `part` may
// be ALL. `chosen` is the selected operation, and `cursor` is an axis position.
const view = { left: 0, scale: 1, width: 0, part: 0, order: 0, chosen: null, cursor: null };
let colours = {};
// Maps each operation in the displayed order to that order and its index in it.
let placed = new Map();

// Returns a row number for each annotation, so that overlapping annotations get separate rows. An
// annotation without a duration is as wide as its text.
function assignAnnotationRows(annotations) {
  const rowEnds = [];
  return annotations.map((mark) => {
    const freeRow = rowEnds.findIndex((last) => last < mark.from);
    const assignedRow = freeRow < 0 ? rowEnds.length : freeRow;
    rowEnds[assignedRow] = mark.to ?? mark.from + 4;
    return assignedRow;
  });
}

// Converts an axis position to a horizontal pixel coordinate.
const x = (position) => GUTTER_WIDTH + (position - view.left) * view.scale;
const laneTop = (client) => LANES_TOP + laneOf.get(client) * LANE + (LANE - BOX) / 2;
// Returns whether the operation belongs to the selected part of the history.
const isDrawn = (op) => view.part === ALL_PARTS || op.part === view.part;
const drawnOrders = () =>
  view.part === ALL_PARTS ? data.parts.map((part) => part.orders[0]) : [data.parts[view.part]?.orders[view.order]].filter(Boolean);

function readColours() {
  const style = getComputedStyle(document.documentElement);
  const names = ["panel", "ink", "soft", "line", "stripe", "placed", "placed-edge", "unplaced", "unplaced-edge", "bad", "bad-edge",
    "later", "later-edge", "other", "other-edge", "point", "partition", "crash", "restart", "leader", "note"];
  colours = Object.fromEntries(names.map((name) => [name, style.getPropertyValue(`--${name}`).trim()]));
}

// Resizes a canvas for the screen's pixel density, and returns its drawing context.
function resizeCanvas(canvas, width, tall) {
  const ratio = window.devicePixelRatio || 1;
  canvas.width = Math.round(width * ratio);
  canvas.height = Math.round(tall * ratio);
  canvas.style.width = `${width}px`;
  canvas.style.height = `${tall}px`;
  const pen = canvas.getContext("2d");
  pen.setTransform(ratio, 0, 0, ratio, 0, 0);
  pen.font = '12px system-ui, "Segoe UI", "Liberation Sans", "DejaVu Sans", sans-serif';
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
  const pen = resizeCanvas(lanes, view.width, chartHeight);
  pen.save();
  pen.beginPath();
  pen.rect(GUTTER_WIDTH, 0, view.width - GUTTER_WIDTH, chartHeight);
  pen.clip();
  drawStripes(pen);
  drawAxis(pen);
  drawAnnotations(pen);
  data.operations.forEach((op, index) => { if (!isDrawn(op)) drawBox(pen, op, index); });
  data.operations.forEach((op, index) => { if (isDrawn(op)) drawBox(pen, op, index); });
  drawnOrders().forEach((order) => drawOrder(pen, order));
  drawCursor(pen);
  pen.restore();
  drawLaneNames(pen);
  drawOverview();
  positionFirstBadMarker();
}

function drawStripes(pen) {
  pen.fillStyle = colours.stripe;
  for (let lane = 0; lane < clients.length; lane += 2) pen.fillRect(GUTTER_WIDTH, LANES_TOP + lane * LANE, view.width, LANE);
}

// Highlights the position that a link points to, and the selected operation.
function drawCursor(pen) {
  pen.strokeStyle = pen.fillStyle = colours.ink;
  if (view.cursor !== null) pen.fillRect(Math.round(x(view.cursor)), AXIS - 5, 1, chartHeight);
  const op = data.operations[view.chosen];
  if (!op) return;
  pen.lineWidth = 2;
  pen.strokeRect(x(op.from) - 2, laneTop(op.client) - 2, Math.max(x(op.to) - x(op.from), 1.5) + 4, BOX + 4);
  pen.lineWidth = 1;
}

// Draws ticks at round positions, at least 90 pixels apart, each labelled with its time.
function drawAxis(pen) {
  const stepMin = 90 / view.scale;
  const power = 10 ** Math.floor(Math.log10(Math.max(stepMin, 1)));
  const step = Math.max(1, [1, 2, 5, 10].map((factor) => factor * power).find((size) => size >= stepMin));
  pen.fillStyle = colours.soft;
  pen.strokeStyle = colours.line;
  pen.textAlign = "center";
  for (let at = Math.max(0, Math.ceil(view.left / step) * step); at < axisEnd && x(at) < view.width; at += step) {
    pen.beginPath();
    pen.moveTo(x(at), AXIS - 5);
    pen.lineTo(x(at), chartHeight);
    pen.stroke();
    pen.fillText(formatTime(at), x(at), AXIS / 2);
  }
}

function annotationBox(mark, index) {
  const from = x(mark.from);
  const to = mark.to === null ? from + 6 : Math.max(x(mark.to), from + 6);
  return { from, to, top: AXIS + 4 + rowOfAnnotation[index] * 24 };
}

function drawAnnotations(pen) {
  data.annotations.forEach((mark, index) => {
    const { from, to, top } = annotationBox(mark, index);
    if (to < GUTTER_WIDTH - 300 || from > view.width) return;
    pen.globalAlpha = 0.1;
    pen.fillStyle = colours[mark.kind];
    pen.fillRect(from, top + 20, mark.to === null ? 1.5 : to - from, chartHeight);
    pen.globalAlpha = 1;
    drawRoundedRect(pen, from, top, to - from, 20, colours[mark.kind], null);
    drawAnnotationText(pen, mark, index);
  });
}

// Draws the text inside its bar if it fits, else after it, up to the row's next annotation.
function drawAnnotationText(pen, mark, index) {
  const { from, to, top } = annotationBox(mark, index), start = Math.max(from, GUTTER_WIDTH) + 6;
  const fitsInsideBar = mark.to !== null && to - start > pen.measureText(mark.text).width + 6;
  const laterAnnotationsInRow = data.annotations.filter((other, at) => rowOfAnnotation[at] === rowOfAnnotation[index] && other.from > mark.from);
  const textRightEdge = fitsInsideBar ? to : Math.min(view.width, ...laterAnnotationsInRow.map((other) => x(other.from) - 4));
  pen.save();
  pen.beginPath();
  pen.rect(GUTTER_WIDTH, top, Math.max(textRightEdge - GUTTER_WIDTH, 0), 20);
  pen.clip();
  pen.textAlign = "left";
  pen.fillStyle = fitsInsideBar ? colours.panel : colours[mark.kind];
  pen.fillText(mark.text, fitsInsideBar ? start : to + 5, top + 10.5);
  pen.restore();
}

// Returns the axis position at which an operation takes effect in the displayed order.
function linearizationPointOf(index) {
  const { drawn, at } = placed.get(index);
  return drawn.points[at];
}

// Returns the operation's category in the legend, which determines its colour.
function legendCategoryOf(op, index) {
  if (!isDrawn(op)) return "other";
  if (placed.has(index)) return "placed";
  const firstBadIndex = data.parts[op.part].first_bad;
  if (firstBadIndex === index) return "bad";
  // An operation counts as not examined if it was called after the first illegal answer, or if its
  // part of the history has no such answer.
  return firstBadIndex === null || op.from > data.operations[firstBadIndex].to ? "later" : "unplaced";
}

function drawBox(pen, op, index) {
  const from = x(op.from), to = Math.max(x(op.to), from + 1.5);
  if (to < GUTTER_WIDTH || from > view.width) return;
  const kind = legendCategoryOf(op, index), top = laneTop(op.client), edge = colours[`${kind}-edge`];
  if (to - from < 4) {
    pen.fillStyle = edge;
    pen.fillRect(from, top, to - from, BOX);
    return;
  }
  pen.setLineDash(op.pending ? [4, 3] : []);
  drawRoundedRect(pen, from, top, to - from, BOX, colours[kind], edge);
  pen.setLineDash([]);
  const start = Math.max(from, GUTTER_WIDTH) + 7, point = placed.has(index) ? x(linearizationPointOf(index)) + 6 : 0;
  drawLabel(pen, op.text, point < start + 40 ? Math.max(start, point) : start, Math.min(to, view.width) - 5, top, kind);
}

function drawLabel(pen, text, from, to, top, kind) {
  if (to - from < 26) return;
  pen.textAlign = "left";
  pen.fillStyle = kind === "other" || kind === "later" ? colours.soft : colours.ink;
  pen.fillText(shortenToWidth(pen, text, to - from), from, top + BOX / 2 + 0.5);
}

// Returns `text` if it fits into `room` pixels, and else its beginning with an ellipsis.
function shortenToWidth(pen, text, room) {
  // No letter is narrower than a pixel, so the rest of a long value need not be measured.
  const letters = [...text.slice(0, room)], width = pen.measureText(letters.join("")).width;
  if (text.length <= room && width <= room) return text;
  letters.length = Math.min(letters.length, Math.ceil((letters.length * room) / width));
  while (letters.length && pen.measureText(`${letters.join("")}…`).width > room) letters.pop();
  return `${letters.join("")}…`;
}

// Draws a rectangle with rounded corners.
function drawRoundedRect(pen, left, top, width, tall, fill, stroke) {
  pen.beginPath();
  pen.roundRect(left, top, width, tall, Math.min(5, width / 2));
  pen.fillStyle = fill;
  pen.fill();
  if (!stroke) return;
  pen.strokeStyle = stroke;
  pen.lineWidth = 1;
  pen.stroke();
}

function drawOrder(pen, order) {
  const centreYOfPoint = (at) => laneTop(data.operations[order.operations[at]].client) + BOX / 2;
  pen.strokeStyle = pen.fillStyle = colours.point;
  pen.lineJoin = "round";
  pen.globalAlpha = 0.45;
  pen.lineWidth = 1.25;
  pen.beginPath();
  order.points.forEach((point, at) => {
    // Draw only the visible points, plus one on each side so that the line reaches the edges.
    const isNearView = x(order.points[at + 1] ?? point) >= GUTTER_WIDTH - 9 && x(order.points[at - 1] ?? point) <= view.width + 9;
    if (isNearView) pen[at && x(point) >= GUTTER_WIDTH - 9 ? "lineTo" : "moveTo"](x(point), centreYOfPoint(at));
  });
  pen.stroke();
  pen.globalAlpha = 1;
  const pointWidth = view.scale > 4 ? 3 : 1;
  order.points.forEach((point, at) => {
    if (x(point) >= GUTTER_WIDTH && x(point) <= view.width) pen.fillRect(x(point) - pointWidth / 2, centreYOfPoint(at) - BOX / 2, pointWidth, BOX);
  });
}

function drawLaneNames(pen) {
  pen.strokeStyle = colours.line;
  pen.beginPath();
  pen.moveTo(GUTTER_WIDTH, 0);
  pen.lineTo(GUTTER_WIDTH, chartHeight);
  pen.stroke();
  pen.textAlign = "left";
  pen.fillStyle = colours.soft;
  pen.fillText(isTimed ? "time" : "stamp", 14, AXIS / 2);
  if (annotationRows) pen.fillText("events", 14, AXIS + 14);
  pen.fillStyle = colours.ink;
  clients.forEach((client, lane) => pen.fillText(`client ${client}`, 14, LANES_TOP + (lane + 0.5) * LANE));
}

const overviewX = (position) => (position / Math.max(axisEnd, 1)) * view.width;

function drawOverview() {
  const pen = resizeCanvas(overview, view.width, OVERVIEW);
  const rowHeight = (OVERVIEW - 8) / Math.max(clients.length, 1);
  data.operations.forEach((op, index) => {
    const kind = legendCategoryOf(op, index), tall = kind === "bad" ? OVERVIEW : Math.max(rowHeight - 1, 1);
    pen.fillStyle = colours[`${kind}-edge`];
    const top = kind === "bad" ? 0 : 4 + laneOf.get(op.client) * rowHeight;
    pen.fillRect(overviewX(op.from), top, kind === "bad" ? 3 : Math.max(overviewX(op.to) - overviewX(op.from), 1), tall);
  });
  const visibleAxisLength = (view.width - GUTTER_WIDTH) / view.scale;
  pen.fillStyle = pen.strokeStyle = colours.point;
  pen.globalAlpha = 0.13;
  pen.fillRect(overviewX(view.left), 0, overviewX(visibleAxisLength), OVERVIEW);
  pen.globalAlpha = 1;
  pen.strokeRect(overviewX(view.left) + 0.5, 0.5, overviewX(visibleAxisLength) - 1, OVERVIEW - 1);
}

// Creates the marker for the first operation that cannot be linearized. It is a DOM element, so
// that tests and screen readers can find it.
function createFirstBadMarker() {
  if (data.first_bad === null) return;
  const op = data.operations[data.first_bad], marker = document.createElement("div"), label = document.createElement("span");
  marker.id = "first-bad";
  marker.dataset.operation = data.first_bad;
  marker.setAttribute("aria-label", `cannot be placed: client ${op.client}, ${op.text}`);
  label.textContent = "cannot be placed";
  marker.append(label);
  element("overlay").append(marker);
}

function positionFirstBadMarker() {
  const marker = element("first-bad");
  if (!marker) return;
  const op = data.operations[data.first_bad], from = Math.max(x(op.from), GUTTER_WIDTH - 12), to = Math.max(x(op.to), x(op.from) + 3);
  marker.hidden = to < GUTTER_WIDTH || x(op.from) > view.width;
  marker.style.left = `${from - 3}px`;
  marker.style.top = `${laneTop(op.client) - 3}px`;
  marker.style.width = `${to - from + 6}px`;
  marker.style.height = `${BOX + 6}px`;
}

// Clamps a zoom scale to the allowed range.
const clampScale = (scale) => Math.min(Math.max(scale, (view.width - GUTTER_WIDTH) / (axisEnd + 2 * MARGIN)), SCALE_MAX);

function clampView() {
  const plotWidth = view.width - GUTTER_WIDTH;
  view.scale = clampScale(view.scale);
  view.left = Math.min(Math.max(view.left, -MARGIN), Math.max(axisEnd + MARGIN - plotWidth / view.scale, -MARGIN));
  redraw();
}

// Zooms while keeping the position under the pointer fixed.
function zoom(factor, at = GUTTER_WIDTH + (view.width - GUTTER_WIDTH) / 2) {
  const position = view.left + (at - GUTTER_WIDTH) / view.scale;
  view.scale = clampScale(view.scale * factor);
  view.left = position - (at - GUTTER_WIDTH) / view.scale;
  clampView();
}

function panByPixels(pixels) {
  view.left += pixels / view.scale;
  clampView();
}

// Zooms out until the whole history is visible.
function zoomToFit() {
  view.scale = 0;
  view.left = -MARGIN;
  clampView();
}

// Centres the chart on the first operation that cannot be linearized.
function showFirstBadOperation() {
  choosePart(data.operations[data.first_bad].part);
  showOperation(data.first_bad);
}

// Switches to an operation's part, and centres the chart on the operation.
function showOperation(index) {
  const op = data.operations[index], space = view.width - GUTTER_WIDTH;
  if (!isDrawn(op)) choosePart(op.part);
  view.scale = Math.min(space / Math.max(3 * (op.to - op.from), Math.min(axisEnd + 2 * MARGIN, 60)), SCALE_MAX);
  view.left = (op.from + op.to) / 2 - space / view.scale / 2;
  clampView();
}

// Scrolls the window so that an operation's lane is in view.
function scrollToOperation(index) {
  const top = chart.getBoundingClientRect().top + laneTop(data.operations[index].client);
  if (top < LANE || top + LANE > window.innerHeight) window.scrollBy(0, top - window.innerHeight / 2);
}

// Returns the display name of a part of the history.
const partLabel = (part) => (part.key === null || (part.key === "" && ALL_PARTS === 1) ? "all operations" : `key '${part.key}'`);
const createOption = (text, value) => Object.assign(document.createElement("option"), { textContent: text, value });

// Fills the drop-down list of the history's parts.
function fillPartSelector() {
  const describe = (part) => `${partLabel(part)}: ${part.verdict}, ${part.size} operations`;
  data.parts.forEach((part, index) => element("part").append(createOption(describe(part), index)));
  if (ALL_PARTS > 1) element("part").append(createOption(`all ${ALL_PARTS} parts`, ALL_PARTS));
}

function choosePart(part) {
  view.part = part;
  element("part").value = part;
  const orders = part === ALL_PARTS ? [] : data.parts[part]?.orders ?? [];
  const describe = (order, at) => `${at ? `alternative ${at}` : "best"}: ${order.operations.length} placed`;
  element("order").replaceChildren(...orders.map((order, at) => createOption(describe(order, at), at)));
  element("order").disabled = orders.length < 2;
  chooseOrder(0);
}

function chooseOrder(order) {
  view.order = order;
  placed = new Map();
  drawnOrders().forEach((drawn) => drawn.operations.forEach((op, at) => placed.set(op, { drawn, at })));
  redraw();
}
