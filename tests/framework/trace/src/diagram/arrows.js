// The width in pixels of an arrow whose end has no time, such as that of a message under way.
const STUB_WIDTH = 14;

// Returns the indexes of the messages that have an arrow in `range`. A slow message can start far
// outside the view, so all earlier messages are checked too, which takes about a millisecond.
function visibleMessages(range) {
  const netTopicIndex = data.topics.indexOf("NET"), found = [], column = positions();
  if (!topicShown[netTopicIndex]) return found;
  const isInRange = (first, last) => first >= 0 && column[first] <= range.to && column[Math.max(first, last)] >= range.from;
  for (let m = 0; m < messages.send.length && column[messages.send[m]] <= range.to; m++) {
    const fate = fateOf(m), requestEnd = fate === "request_lost" ? messages.lost[m] : messages.deliver[m];
    const hasArrow = isInRange(messages.send[m], Math.max(requestEnd, messages.late[m])) || isInRange(replyStart(m), messages.back[m]);
    if (!hasArrow || isFolded(messages.send[m]) || !isVisible(messages.to[m])) continue;
    if (messages.from[m] < 0 || isVisible(messages.from[m])) found.push(m);
  }
  return found;
}

// Returns the event at which the arrow of a reply starts, or -1 if it has none. If the call failed
// before the handler replied, that failure is drawn as a lost reply.
const replyStart = (m) => (messages.reply[m] < 0 && fateOf(m) === "reply_lost" ? messages.lost[m] : messages.reply[m]);

function drawMessages(pen, visible, alpha) {
  arrowsDrawn = [];
  const lastArrowXByKind = new Map();
  const estimatedLanePairCount = Math.max(1, data.lanes.length * 3);
  // If there are too many arrows, draw one per pair of lanes in each interval of this many pixels.
  const arrowSpacing = visible.length > ARROWS_MAX ? Math.max(4, (view.width * estimatedLanePairCount) / ARROWS_MAX) : 0;
  let drawn = 0;
  for (const m of visible) {
    const kind = (messages.from[m] + 1) * 4096 + messages.to[m] * 8 + messages.fate[m], at = x(positionOfEvent(messages.send[m]));
    if (arrowSpacing && m !== view.selectedMessage && at < (lastArrowXByKind.get(kind) ?? -Infinity) + arrowSpacing) continue;
    lastArrowXByKind.set(kind, at);
    drawMessage(pen, m, alpha);
    drawn++;
  }
  return { drawn, visible: visible.length };
}

function messageColour(m) {
  const method = strings[messages.method[m]];
  if (method.includes("vote")) return colours.vote;
  if (/snapshot|pull|delete/.test(method)) return colours.snapshot;
  return colours.request;
}

function drawMessage(pen, m, alpha) {
  const fate = fateOf(m), to = laneCentreY(messages.to[m]), xOf = (at) => x(positionOfEvent(at));
  // If the sender is unknown, the arrow starts at the edge of the receiver's lane.
  const from = messages.from[m] >= 0 ? laneCentreY(messages.from[m]) : laneTop[messages.to[m]];
  const colour = messageColour(m), chosen = view.selectedMessage === m, sent = xOf(messages.send[m]);
  // Requests to a server that is down or cut off are drawn faintly, because they are repeated so
  // often.
  pen.globalAlpha = chosen ? 1 : alpha * (fate === "undeliverable" ? 0.4 : 1);
  const drawSegment = (style, x0, y0, x1, y1, end) => drawArrow(pen, { style, x0, y0, x1, y1, end, m, width: chosen ? 2.6 : 1.2 });
  const drawPartOfRequest = (x1, share, end) => drawSegment(colour, sent, from, x1, from + (to - from) * share, end);
  // An undeliverable request is drawn as lost at once, even if its sender learns that seconds later.
  if (fate === "undeliverable") drawPartOfRequest(sent + STUB_WIDTH, 0.35, "cross");
  else if (fate === "request_lost") drawPartOfRequest(Math.max(sent + 5, xOf(messages.lost[m])), 0.55, "cross");
  else if (fate === "request_under_way") drawPartOfRequest(sent + STUB_WIDTH, 0.35, "open");
  // If only the caller has recorded the call, the time of its delivery is not known.
  else drawPartOfRequest(messages.deliver[m] >= 0 ? xOf(messages.deliver[m]) : sent, 1, "head");
  if (messages.late[m] >= 0) drawPartOfRequest(xOf(messages.late[m]), 1, "head");
  if (replyStart(m) >= 0) {
    const replied = xOf(replyStart(m));
    const drawPartOfReply = (x1, share, end) => drawSegment(replyColour(m), replied, to, x1, to + (from - to) * share, end);
    if (fate === "returned") drawPartOfReply(xOf(messages.back[m]), 1, "head");
    else if (fate === "reply_under_way") drawPartOfReply(replied + STUB_WIDTH, 0.4, "open");
    else drawPartOfReply(Math.max(replied + 5, Math.min(xOf(messages.lost[m]), replied + 40)), 0.4, "cross");
  }
  pen.globalAlpha = 1;
}

const replyColour = (m) => (strings[messages.method[m]].includes("vote") ? colours.vote : colours.reply);

// Draws one arrow, and records it for hit testing. A message that arrives ends in an arrowhead.
// Otherwise it is dashed, and ends in a cross if it is lost, or in a circle if it is still under way
// when the trace ends.
function drawArrow(pen, line) {
  const { x0, y0, x1, y1, end } = line;
  arrowsDrawn.push(line);
  pen.strokeStyle = line.style;
  pen.lineWidth = line.width;
  if (end !== "head") pen.setLineDash([4, 3]);
  pen.beginPath();
  pen.moveTo(x0, y0);
  pen.lineTo(x1, y1);
  pen.stroke();
  if (end !== "head") pen.setLineDash([]);
  if (end === "head") drawArrowhead(pen, line);
  else if (end === "cross") drawLossCross(pen, x1, y1);
  else drawOpenEnd(pen, x1, y1);
  pen.lineWidth = 1;
}

// Draws the circle that ends the arrow of a message under way.
function drawOpenEnd(pen, at, y) {
  pen.beginPath();
  pen.arc(at, y, 3, 0, 7);
  pen.stroke();
}

// Draws an arrowhead at (x1, y1).
function drawArrowhead(pen, { x0, y0, x1, y1, style }) {
  const angle = Math.atan2(y1 - y0, x1 - x0);
  pen.fillStyle = style;
  pen.beginPath();
  pen.moveTo(x1, y1);
  for (const side of [-0.38, 0.38]) pen.lineTo(x1 - 8 * Math.cos(angle + side), y1 - 8 * Math.sin(angle + side));
  pen.fill();
}

// Draws the cross that marks where a message was lost.
function drawLossCross(pen, at, y) {
  pen.strokeStyle = colours.lost;
  pen.lineWidth = 1.8;
  pen.beginPath();
  for (const side of [-1, 1]) { pen.moveTo(at - 4, y - 4 * side); pen.lineTo(at + 4, y + 4 * side); }
  pen.stroke();
}
