// Returns the indexes of the messages that are visible in `range`. A slow message can start far
// outside the view, so all earlier messages are checked too, which takes about a millisecond.
function visibleMessages(range) {
  const netTopicIndex = data.topics.indexOf("NET"), found = [];
  if (!topicShown[netTopicIndex]) return found;
  for (let m = 0; m < messages.send.length; m++) {
    if (positionOfEvent(messages.send[m]) > range.to) break;
    if (isFolded(messages.send[m])) continue;
    const lastEventIndex = Math.max(messages.send[m], messages.deliver[m], messages.reply[m], messages.back[m], messages.lost[m]);
    if (positionOfEvent(lastEventIndex) < range.from || !isVisible(messages.to[m])) continue;
    if (messages.from[m] >= 0 && !isVisible(messages.from[m])) continue;
    found.push(m);
  }
  return found;
}

function drawMessages(pen, visible, alpha) {
  arrowsDrawn = [];
  const lastArrowXByKind = new Map();
  const estimatedLanePairCount = Math.max(1, data.lanes.length * 3);
  // If there are too many arrows, draw one per pair of lanes in each interval of this many pixels.
  const arrowSpacing = visible.length > ARROWS_MAX ? Math.max(4, (view.width * estimatedLanePairCount) / ARROWS_MAX) : 0;
  let drawn = 0;
  for (const m of visible) {
    const kind = (messages.from[m] + 1) * 4096 + messages.to[m] * 2 + (messages.lost[m] >= 0 ? 1 : 0), at = x(positionOfEvent(messages.send[m]));
    if (arrowSpacing && at < (lastArrowXByKind.get(kind) ?? -Infinity) + arrowSpacing) continue;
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
  const [deliver, reply, back, lost] = [messages.deliver[m], messages.reply[m], messages.back[m], messages.lost[m]];
  const to = laneCentreY(messages.to[m]);
  // If the sender is unknown, the arrow starts at the edge of the receiver's lane.
  const from = messages.from[m] >= 0 ? laneCentreY(messages.from[m]) : laneTop[messages.to[m]];
  const colour = messageColour(m), chosen = view.selectedMessage === m;
  // Requests to a server that is down or cut off are drawn faintly, because they are repeated so
  // often.
  const isUndeliverable = strings[messages.why[m]] === "undeliverable";
  pen.globalAlpha = chosen ? 1 : alpha * (isUndeliverable ? 0.4 : 1);
  const drawSegment = (style, x0, y0, x1, y1, isLost) => drawArrow(pen, { style, x0, y0, x1, y1, isLost, m, width: chosen ? 2.6 : 1.2 });
  const sendX = x(positionOfEvent(messages.send[m]));
  if (deliver >= 0) drawSegment(colour, sendX, from, x(positionOfEvent(deliver)), to, false);
  else if (lost >= 0) drawLostRequest(drawSegment, colour, m, sendX, from, to);
  // If only the caller has recorded the call, the time of its delivery is not known.
  else if (back >= 0) drawSegment(colour, sendX, from, sendX, to, false);
  if (reply >= 0 && back >= 0) drawSegment(replyColour(m), x(positionOfEvent(reply)), to, x(positionOfEvent(back)), from, false);
  else if (lost >= 0 && deliver >= 0) {
    const left = x(positionOfEvent(reply >= 0 ? reply : lost));
    drawSegment(replyColour(m), left, to, Math.max(left + 5, Math.min(x(positionOfEvent(lost)), left + 40)), to + (from - to) * 0.4, true);
  }
  pen.globalAlpha = 1;
}

const replyColour = (m) => (strings[messages.method[m]].includes("vote") ? colours.vote : colours.reply);

// An undeliverable message is drawn as lost immediately, even if its sender learns that seconds
// later.
function drawLostRequest(drawSegment, colour, m, sent, from, to) {
  const undeliverable = strings[messages.why[m]] === "undeliverable";
  const lossX = undeliverable ? sent + 14 : Math.max(sent + 5, x(positionOfEvent(messages.lost[m])));
  drawSegment(colour, sent, from, lossX, from + (to - from) * (undeliverable ? 0.35 : 0.55), true);
}

// Draws one arrow, and records it for hit testing. A lost message is dashed and ends in a cross.
function drawArrow(pen, line) {
  const { x0, y0, x1, y1 } = line;
  arrowsDrawn.push(line);
  pen.strokeStyle = line.style;
  pen.lineWidth = line.width;
  if (line.isLost) pen.setLineDash([4, 3]);
  pen.beginPath();
  pen.moveTo(x0, y0);
  pen.lineTo(x1, y1);
  pen.stroke();
  pen.setLineDash([]);
  if (line.isLost) drawLossCross(pen, x1, y1); else drawArrowhead(pen, line);
  pen.lineWidth = 1;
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
