// Draws the stage, which is the animated picture of the cluster. Servers are drawn in a ring, and
// messages as dots that move between them.
const stageSvg = element("scene");
const STAGE_WIDTH = 500, STAGE_HEIGHT = 400;
/**
 * What `stage.rs` has determined about the displayed run. Captions are indexed by message.
 * @typedef {{ owner: number, is_in_place: boolean, description: string }} Shard
 * @typedef {{ captions: [string, string][], shard_tables: { at: number, num: number, shards: Shard[] }[], client_names: string[] }} StageFacts
 * @type {StageFacts}
 */
let stageFacts;
let spots = [], nodes = [], dots = new Map(), drawn = "";

function createSvgElement(name, attributes = {}, ...children) {
  const result = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) result.setAttribute(key, value);
  result.append(...children);
  return result;
}

const serverLanes = () => data.lanes.map((_, lane) => lane).filter((lane) => data.lanes[lane].kind === "server");
const shortServerName = (lane) => data.lanes[lane].name.replace(/^server-/, "");

// Returns one list for each group of servers, with the diagram lanes of that group's servers.
function groupsOfServers() {
  const names = [...new Set(serverLanes().map((lane) => data.lanes[lane].group))];
  return names.map((name) => serverLanes().filter((lane) => data.lanes[lane].group === name));
}

// Places each group in its own ring, and the clients in the corner.
function layOutStage() {
  const groups = groupsOfServers(), columns = Math.ceil(Math.sqrt(groups.length));
  const rowsOfRings = Math.ceil(groups.length / columns), [w, h] = [STAGE_WIDTH / columns, STAGE_HEIGHT / rowsOfRings];
  spots = [];
  groups.forEach((members, index) => {
    const count = members.length, half = Math.min(w, h) / 2, gap = 2 * Math.sin(Math.PI / Math.max(2, count));
    // Use the largest circles that leave room for a message between neighbours.
    const messageSpacePixels = count > 6 ? 26 : 40, radius = Math.min(60, (gap * (half - 8) - messageSpacePixels) / (gap + 2)), ring = half - radius - 8;
    // A ring of three has unused space at the bottom, so move it down.
    const [cx, cy] = [(index % columns) * w + w / 2, Math.floor(index / columns) * h + h / 2 + (count === 3 ? ring / 4 : 0)];
    members.forEach((lane, place) => {
      const angle = (place / count) * 2 * Math.PI - Math.PI / 2, wide = w > h * 1.2 ? 1.22 : 1;
      spots[lane] = { x: cx + ring * Math.cos(angle) * wide, y: cy + ring * Math.sin(angle), radius };
    });
  });
  const clientsLane = data.lanes.findIndex((lane) => lane.kind === "clients");
  if (clientsLane >= 0) spots[clientsLane] = { x: 44, y: 26, radius: 24 };
}

function buildStage() {
  layOutStage();
  stageSvg.setAttribute("viewBox", `0 0 ${STAGE_WIDTH} ${STAGE_HEIGHT}`);
  stageSvg.replaceChildren();
  stageSvg.classList.toggle("crowd", serverLanes().length > 6);
  clearStage();
  const lanes = serverLanes();
  for (const one of lanes) for (const other of lanes) {
    if (one < other && data.lanes[one].group === data.lanes[other].group) stageSvg.append(...buildLink(one, other));
  }
  nodes = data.lanes.map((lane, at) => (spots[at] ? (lane.kind === "server" ? buildServer(at) : buildClients(at)) : null));
}

// Removes all messages, and makes the next frame redraw everything else.
function clearStage() {
  element("caption").classList.toggle("scene", scenes.length > 0);
  dots.forEach((dot) => dot.remove());
  dots = new Map();
  drawn = "";
}

function buildLink(one, other) {
  const ends = { x1: spots[one].x, y1: spots[one].y, x2: spots[other].x, y2: spots[other].y };
  const clickTarget = createSvgElement("line", { ...ends, class: "link-hit" });
  clickTarget.addEventListener("click", (event) => openMenu(event, `between ${shortServerName(one)} and ${shortServerName(other)}`, linkActions(one, other)));
  return [createSvgElement("line", { ...ends, class: "link", "data-link": `${one}-${other}` }), clickTarget];
}

function buildClients(lane) {
  const { x, y, radius } = spots[lane];
  const node = createSvgElement("g", { transform: `translate(${x} ${y})` }, createSvgElement("rect", { x: -radius - 8, y: -16, width: 2 * radius + 16, height: 32, rx: 8, class: "link", fill: "var(--panel)" }));
  const text = createSvgElement("text", { y: 4, "font-size": 12 });
  text.textContent = "clients";
  node.append(text);
  stageSvg.append(node);
  return { node };
}

function buildServer(lane) {
  const { x, y, radius } = spots[lane], size = Math.max(9.5, radius / 4.4);
  const node = createSvgElement("g", { transform: `translate(${x} ${y})`, tabindex: 0, role: "button", class: "server", "data-server": data.lanes[lane].name });
  const texts = ["name", "role", "soft"].map((name, row) =>
    createSvgElement("text", { class: name, y: (row - 0.9) * size * 1.3 + size * 0.3, "font-size": row ? size : size * 1.15 }));
  const leaderSilenceArc = createSvgElement("path", { class: "waiting" });
  node.append(createSvgElement("circle", { r: radius, class: "body" }), leaderSilenceArc, ...texts);
  const openServerMenu = (event) => openMenu(event, `server ${shortServerName(lane)}`, serverActions(lane));
  node.addEventListener("click", openServerMenu);
  node.addEventListener("keydown", (event) => { if (event.key === "Enter") openServerMenu(event); });
  stageSvg.append(node);
  return { node, texts, waiting: leaderSilenceArc };
}

const ROLE_LABELS = { leader: "★ leads", candidate: "candidate", follower: "follows", down: "✕ crashed" };

function showServer(lane, known) {
  const { node, texts, waiting } = nodes[lane], { radius } = spots[lane];
  const name = /^\d+$/.test(shortServerName(lane)) && radius > 30 ? `server ${shortServerName(lane)}` : shortServerName(lane);
  const role = known.isCut && !known.isDown ? `${known.role === "leader" ? "★" : "✂"} cut off` : ROLE_LABELS[known.role] ?? "";
  const term = known.term === null ? "" : `term ${known.term}`;
  [name, role, term].forEach((text, row) => { if (texts[row].textContent !== text) texts[row].textContent = text; });
  node.setAttribute("class", `server ${known.role}${known.isCut && !known.isDown ? " cut" : ""}`);
  node.setAttribute("aria-label", `${name}, ${role}, ${term}`);
  const colour = termColour(known.term ?? 1);
  node.firstChild.style.fill = known.role === "leader" ? colour : known.role === "candidate" ? `color-mix(in srgb, ${colour} 30%, var(--panel))` : "";
  waiting.setAttribute("d", known.isDown || known.role === "leader" ? "" : arcPath(radius + 5, Math.min(0.999, known.silence / 1e6)));
}

// Returns the SVG path of an arc that starts at the top and covers the fraction `share` of a
// circle.
function arcPath(radius, share) {
  if (share < 0.01) return "";
  const angle = share * 2 * Math.PI;
  return `M 0 ${-radius} A ${radius} ${radius} 0 ${share > 0.5 ? 1 : 0} 1 ${radius * Math.sin(angle)} ${-radius * Math.cos(angle)}`;
}

// --- Messages ---

// Returns the times at which a message is sent, delivered, answered, returned and lost. A step that
// does not happen is null.
const messageEventTimes = (m) => [messages.send, messages.deliver, messages.reply, messages.back, messages.lost].map((column) => (column[m] >= 0 ? plain[column[m]] : null));

// Returns the time at which a message or its reply disappears from the picture, or -1 if its sender
// or receiver is not shown.
function messageDisappearanceTime(m) {
  if (messages.to[m] < 0 || messages.from[m] < 0) return -1;
  const [sent, delivered, replied, back, lost] = messageEventTimes(m);
  switch (fateOf(m)) {
    // An undeliverable message disappears at once, even if its sender finds out only seconds later.
    case "undeliverable": return sent + 1.5 * CLOCK_TICK_MICROS;
    case "request_lost": return Math.max(lost, sent + CLOCK_TICK_MICROS);
    case "reply_lost": return replied === null ? delivered : replied + CLOCK_TICK_MICROS;
    case "unanswered": return delivered;
    case "returned": return back;
    default: return end.plain;
  }
}

// Returns how far a request or its reply has travelled, or null while the request is being handled.
function messageProgressAt(m, moment) {
  const [sent, delivered, replied] = messageEventTimes(m), until = seenUntil[m];
  const isLost = ["undeliverable", "request_lost", "reply_lost"].includes(fateOf(m));
  const progressBetween = (from, to, isReply) => ({ share: Math.min(1, (moment - from) / (to - from || 1)), isReply, isLost });
  if (delivered === null) return progressBetween(sent, until, false);
  if (moment < delivered) return { ...progressBetween(sent, delivered, false), isLost: false };
  return replied === null || moment < replied ? null : progressBetween(replied, until, true);
}

// Returns how far a request has travelled that arrives when no caller waits for it.
function lateRequestProgressAt(m, moment) {
  const sent = plain[messages.send[m]];
  return { share: (moment - sent) / (plain[messages.late[m]] - sent), isReply: false, isLost: false, isLate: true };
}

const captionOfLateRequest = (m) => (messages.deliver[m] >= 0 ? "a late copy" : "a late request");

// Returns the letter that labels the dot of a message with this RPC method.
const letterForMethod = (method) => (/submit/i.test(method) ? "C" : /vote/i.test(method) ? "V" : /append_entries|heartbeat/i.test(method) ? "A" : /snapshot/i.test(method) ? "S" : method.split(".").pop()[0].toUpperCase());

function showMessages(moment) {
  const visibleDotKeys = new Set();
  for (let m = 0; m < messages.send.length && plain[messages.send[m]] <= moment; m++) {
    // This loop visits every earlier message in each frame, so skip finished ones cheaply.
    const isLateUnderWay = messages.late[m] >= 0 && moment < plain[messages.late[m]];
    if ((seenUntil[m] <= moment && !isLateUnderWay) || !spots[messages.to[m]] || !spots[messages.from[m]]) continue;
    for (const progress of [isLateUnderWay && lateRequestProgressAt(m, moment), moment < seenUntil[m] && messageProgressAt(m, moment)]) {
      if (!progress) continue;
      const isLate = "isLate" in progress, key = `${m} ${progress.isReply} ${isLate}`;
      visibleDotKeys.add(key);
      if (!dots.has(key)) dots.set(key, buildMessageDot(m, progress.isReply, isLate));
      moveDot(dots.get(key), m, progress);
    }
  }
  for (const [key, dot] of dots) if (!visibleDotKeys.has(key)) { dot.remove(); dots.delete(key); }
}

function buildMessageDot(m, isReply, isLate) {
  const name = isLate ? `${captionOfLateRequest(m)}: ${nameOfMessage(m, false)}` : nameOfMessage(m, isReply);
  const colour = isReply ? replyColour(m) : messageColour(m), method = strings[messages.method[m]];
  const dot = createSvgElement("g", { class: "message", tabindex: 0, role: "button", "aria-label": name, "data-message": name });
  const text = createSvgElement("text", { y: 3.6 });
  text.textContent = letterForMethod(method);
  text.style.fill = isReply ? colours.ink : colours.panel;
  const circle = createSvgElement("circle", { r: 8.5 });
  Object.assign(circle.style, { fill: isReply ? colours.panel : colour, stroke: colour });
  const openMessageMenu = (event) => openMenu(event, nameOfMessage(m, isReply), messageActions(m, isReply), messageLines(m).slice(1));
  const captionElement = createSvgElement("text", { y: 20, class: "words" });
  captionElement.textContent = isLate ? captionOfLateRequest(m) : stageFacts.captions[m][isReply ? 1 : 0];
  dot.append(createSvgElement("circle", { r: 17, class: "hit" }), circle, text, captionElement, createSvgElement("path", { class: "cross" }));
  dot.addEventListener("click", openMessageMenu);
  dot.addEventListener("keydown", (event) => { if (event.key === "Enter") openMessageMenu(event); });
  stageSvg.append(dot);
  return dot;
}

// Moves a dot from one server's edge to the other's. It keeps to the right of the line, so that
// opposite messages do not overlap.
function moveDot(dot, m, { share, isReply, isLost }) {
  const [a, b] = isReply ? [spots[messages.to[m]], spots[messages.from[m]]] : [spots[messages.from[m]], spots[messages.to[m]]];
  const [dx, dy] = [b.x - a.x, b.y - a.y], far = Math.hypot(dx, dy) || 1, [ux, uy] = [dx / far, dy / far];
  const distanceFromSender = a.radius + 8 + (isLost ? Math.min(share, 0.5) : share) * (far - a.radius - b.radius - 16);
  const [left, top] = moveDotOffServers(a.x + ux * distanceFromSender - uy * 9, a.y + uy * distanceFromSender + ux * 9, [a, b]);
  dot.setAttribute("transform", `translate(${left.toFixed(1)} ${top.toFixed(1)})`);
  dot.lastChild.setAttribute("d", isLost && share >= 0.5 ? "M -10 -10 L 10 10 M 10 -10 L -10 10" : "");
}

// Moves a dot aside if it would cover a server that it passes.
function moveDotOffServers(left, top, ends) {
  const coveredSpot = spots.find((spot) => spot && !ends.includes(spot) && Math.hypot(left - spot.x, top - spot.y) < spot.radius + 9);
  if (!coveredSpot) return [left, top];
  const [dx, dy] = [left - coveredSpot.x, top - coveredSpot.y], stretch = (coveredSpot.radius + 9) / (Math.hypot(dx, dy) || 1);
  return [coveredSpot.x + dx * stretch, coveredSpot.y + dy * stretch];
}

// --- Drawing the servers, messages and tables for the current time ---

// Draws the servers, messages and tables as they are at the current playback time.
function showStage() {
  const moment = playbackState.now, now = firstEventAfter(moment);
  element("now").textContent = formatSeconds(moment);
  showMessages(moment);
  const serverStates = data.lanes.map((lane, at) => (lane.kind === "server" ? serverStateAt(at, moment) : null));
  serverStates.forEach((server, lane) => { if (server) showServer(lane, server); });
  // The tables change only when another event has passed.
  const key = `${now} ${COUNT}`;
  if (key === drawn) return;
  drawn = key;
  for (const link of stageSvg.querySelectorAll("[data-link]")) {
    const [one, other] = link.dataset.link.split("-").map(Number);
    link.classList.toggle("cut", isLinkCut(one, other, moment) || isLinkCut(other, one, moment));
  }
  showLogs(serverStates);
  showShards(now);
  showClients(now);
  showRecentEvents(now);
}

// Returns the scenario's latest narration before the event `now`. A narration is shown until the
// next one replaces it.
function narrationBefore(now) {
  const last = scenes.findLast((at) => at < now);
  return last === undefined ? "" : strings[ev.label[last]];
}

// The topics of the events that are listed as recent, and the maximum length of that list.
const NOTABLE_TOPICS = new Set(["LEADER", "VOTE", "TIMER", "COMMIT", "LOG", "CRASH", "SNAP", "SHARD", "TEST"]), RECENT_MAX = 9;
const isLateDelivery = (at) => messages.late[messageOf[at]] === at;
// Returns the description of an event, preceded by the name of its lane.
function describeEvent(at) {
  if (isLateDelivery(at)) return `${captionOfLateRequest(messageOf[at])} arrives: ${nameOfMessage(messageOf[at], false)}`;
  const lane = data.lanes[ev.lane[at]], subject = !lane ? "" : lane.kind === "shards" ? `${lane.group}: ` : `${laneTitle(lane)} `;
  return subject + strings[ev.label[at]];
}
// Lists the latest notable events, newest first. Clicking an event jumps to it.
function showRecentEvents(now) {
  const recent = [];
  for (let at = now - 1; at >= 0 && recent.length < RECENT_MAX; at--) {
    const isNotable = isHop[at] ? isLateDelivery(at) : NOTABLE_TOPICS.has(topicOf(at)) || /connect|link|partition/.test(strings[ev.name[at]]);
    if (isNotable && ev.t[at] > 0) recent.push(at);
  }
  element("caption").replaceChildren(createTextElement("b", narrationBefore(now)), recent.length ? describeEvent(recent[0]) : "");
  element("recent").replaceChildren(...recent.map((at) => {
    const item = document.createElement("li"), button = createTextElement("button", describeEvent(at));
    button.title = describeEvent(at);
    button.prepend(createTextElement("span", formatSeconds(ev.t[at])));
    button.addEventListener("click", () => goToEvent(at));
    item.append(button);
    return item;
  }));
}

function showClients(now) {
  const lastOperationByClient = new Map();
  operations.forEach((operation, at) => { if (operation.from < now) lastOperationByClient.set(strings[operation.client], at); });
  element("clients").replaceChildren(...[...lastOperationByClient].sort().map(([client, at]) => {
    const operation = operations[at], isOver = operation.to !== null && operation.to < now, item = document.createElement("li");
    const { output = "", why } = isOver ? fieldsOf(operation.to) : {}, value = fieldsOf(operation.from).value;
    const result = !isOver ? "… waiting for an answer" : why ? `${output}: ${why}` : `✓ ${output}`;
    // The run numbers its clients, and the names of messages use those numbers.
    const inSchedule = stageFacts.client_names[Number(client.replace("client ", ""))] ?? client;
    item.append(createTextElement("b", inSchedule === client ? `${client} ` : `${inSchedule} (${client}) `), `${strings[operation.text]}${value ? ` = ${value}` : ""} `, result);
    return item;
  }));
}
