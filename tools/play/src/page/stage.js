// Servers in a ring, messages as dots between them.
const scene = element("scene");
const WIDE = 500, TALL = 400;
let spots = [], nodes = [], dots = new Map(), drawn = "";

function svg(name, attributes = {}, ...children) {
  const result = document.createElementNS("http://www.w3.org/2000/svg", name);
  for (const [key, value] of Object.entries(attributes)) result.setAttribute(key, value);
  result.append(...children);
  return result;
}

const serverLanes = () => data.lanes.map((_, lane) => lane).filter((lane) => data.lanes[lane].kind === "server");
const shortName = (lane) => data.lanes[lane].name.replace(/^server-/, "");

// The servers of each group, by their lanes.
function groupsOfServers() {
  const names = [...new Set(serverLanes().map((lane) => data.lanes[lane].group))];
  return names.map((name) => serverLanes().filter((lane) => data.lanes[lane].group === name));
}

// Each group has a ring of its own; clients are in the corner.
function layStage() {
  const groups = groupsOfServers(), columns = Math.ceil(Math.sqrt(groups.length));
  const rowsOfRings = Math.ceil(groups.length / columns), [w, h] = [WIDE / columns, TALL / rowsOfRings];
  spots = [];
  groups.forEach((members, index) => {
    const count = members.length, half = Math.min(w, h) / 2, gap = 2 * Math.sin(Math.PI / Math.max(2, count));
    // The largest circles that leave room for a message between neighbours.
    const room = count > 6 ? 26 : 40, radius = Math.min(60, (gap * (half - 8) - room) / (gap + 2)), ring = half - radius - 8;
    // Three in a ring have more room below them than above.
    const [cx, cy] = [(index % columns) * w + w / 2, Math.floor(index / columns) * h + h / 2 + (count === 3 ? ring / 4 : 0)];
    members.forEach((lane, place) => {
      const angle = (place / count) * 2 * Math.PI - Math.PI / 2, wide = w > h * 1.2 ? 1.22 : 1;
      spots[lane] = { x: cx + ring * Math.cos(angle) * wide, y: cy + ring * Math.sin(angle), radius };
    });
  });
  const clients = data.lanes.findIndex((lane) => lane.kind === "clients");
  if (clients >= 0) spots[clients] = { x: 44, y: 26, radius: 24 };
}

function buildStage() {
  layStage();
  scene.setAttribute("viewBox", `0 0 ${WIDE} ${TALL}`);
  scene.replaceChildren();
  scene.classList.toggle("crowd", serverLanes().length > 6);
  clearStage();
  const lanes = serverLanes();
  for (const one of lanes) for (const other of lanes) {
    if (one < other && data.lanes[one].group === data.lanes[other].group) scene.append(...buildLink(one, other));
  }
  nodes = data.lanes.map((lane, at) => (spots[at] ? (lane.kind === "server" ? buildServer(at) : buildClients(at)) : null));
}

// Without messages; and whatever else there is, is shown again.
function clearStage() {
  element("caption").classList.toggle("scene", scenes.length > 0);
  dots.forEach((dot) => dot.remove());
  dots = new Map();
  drawn = "";
}

function buildLink(one, other) {
  const ends = { x1: spots[one].x, y1: spots[one].y, x2: spots[other].x, y2: spots[other].y };
  const hit = svg("line", { ...ends, class: "link-hit" });
  hit.addEventListener("click", (event) => openActs(event, `between ${shortName(one)} and ${shortName(other)}`, linkActs(one, other)));
  return [svg("line", { ...ends, class: "link", "data-link": `${one}-${other}` }), hit];
}

function buildClients(lane) {
  const { x, y, radius } = spots[lane];
  const node = svg("g", { transform: `translate(${x} ${y})` }, svg("rect", { x: -radius - 8, y: -16, width: 2 * radius + 16, height: 32, rx: 8, class: "link", fill: "var(--panel)" }));
  const text = svg("text", { y: 4, "font-size": 12 });
  text.textContent = "clients";
  node.append(text);
  scene.append(node);
  return { node };
}

function buildServer(lane) {
  const { x, y, radius } = spots[lane], size = Math.max(9.5, radius / 4.4);
  const node = svg("g", { transform: `translate(${x} ${y})`, tabindex: 0, role: "button", class: "server", "data-server": data.lanes[lane].name });
  const texts = ["name", "role", "soft"].map((name, row) =>
    svg("text", { class: name, y: (row - 0.9) * size * 1.3 + size * 0.3, "font-size": row ? size : size * 1.15 }));
  const waiting = svg("path", { class: "waiting" });
  node.append(svg("circle", { r: radius, class: "body" }), waiting, ...texts);
  const open = (event) => openActs(event, `server ${shortName(lane)}`, serverActs(lane));
  node.addEventListener("click", open);
  node.addEventListener("keydown", (event) => { if (event.key === "Enter") open(event); });
  scene.append(node);
  return { node, texts, waiting };
}

const ROLES = { leader: "★ leads", candidate: "candidate", follower: "follows", down: "✕ crashed" };

function showServer(lane, known) {
  const { node, texts, waiting } = nodes[lane], { radius } = spots[lane];
  const name = /^\d+$/.test(shortName(lane)) && radius > 30 ? `server ${shortName(lane)}` : shortName(lane);
  const role = known.isCut && !known.isDown ? `${known.role === "leader" ? "★" : "✂"} cut off` : ROLES[known.role] ?? "";
  const term = known.term === null ? "" : `term ${known.term}`;
  [name, role, term].forEach((text, row) => { if (texts[row].textContent !== text) texts[row].textContent = text; });
  node.setAttribute("class", `server ${known.role}${known.isCut && !known.isDown ? " cut" : ""}`);
  node.setAttribute("aria-label", `${name}, ${role}, ${term}`);
  const colour = termColour(known.term ?? 1);
  node.firstChild.style.fill = known.role === "leader" ? colour : known.role === "candidate" ? `color-mix(in srgb, ${colour} 30%, var(--panel))` : "";
  waiting.setAttribute("d", known.isDown || known.role === "leader" ? "" : arc(radius + 5, Math.min(0.999, known.silence / 1e6)));
}

// So much of a circle, from the top.
function arc(radius, share) {
  if (share < 0.01) return "";
  const angle = share * 2 * Math.PI;
  return `M 0 ${-radius} A ${radius} ${radius} 0 ${share > 0.5 ? 1 : 0} 1 ${radius * Math.sin(angle)} ${-radius * Math.cos(angle)}`;
}

// --- Messages ---

// When a message is sent and delivered, when its answer is sent and arrives, and when it is lost; null where that does not happen.
const stationsOf = (m) => [messages.send, messages.deliver, messages.reply, messages.back, messages.lost].map((column) => (column[m] >= 0 ? plain[column[m]] : null));

// The end of its last way; none if it leads from or to somebody who is not on the stage.
function lastSeen(m) {
  if (messages.to[m] < 0 || messages.from[m] < 0) return -1;
  const [sent, delivered, replied, back, lost] = stationsOf(m);
  // What leads to nobody is gone at once, even if its sender learns it seconds later.
  if (delivered === null) return lost === null ? end.plain : strings[messages.why[m]] === "undeliverable" ? sent + 1.5 * TICK : Math.max(lost, sent + TICK);
  if (replied === null) return delivered;
  return back ?? (lost === null ? delivered : replied + TICK);
}

// Where a message is: on its way there, or back; lost on the way, or not there at all.
function whereIs(m, moment) {
  const [sent, delivered, replied, , lost] = stationsOf(m), until = seenUntil[m];
  const way = (from, to, isReply) => ({ share: Math.min(1, (moment - from) / (to - from || 1)), isReply, isLost: lost !== null });
  if (delivered === null) return way(sent, until, false);
  if (moment < delivered) return { ...way(sent, delivered, false), isLost: false };
  return replied === null || moment < replied ? null : way(replied, until, true);
}

const letterOf = (method) => (/submit/i.test(method) ? "C" : /vote/i.test(method) ? "V" : /append_entries|heartbeat/i.test(method) ? "A" : /snapshot/i.test(method) ? "S" : method.split(".").pop()[0].toUpperCase());

// What a message says, as far as its kind and its size show it. Only with entries an append is long.
function wordsIn(m, isReply) {
  const method = strings[messages.method[m]], isLong = messages.bytes[m] > 15;
  if (/vote/i.test(method)) return isReply ? "my vote" : "vote for me";
  if (/append_entries|heartbeat/i.test(method)) return isReply ? "ok" : isLong ? "write this" : "I lead";
  return "";
}

function showMessages(moment) {
  const seen = new Set();
  for (let m = 0; m < messages.send.length && plain[messages.send[m]] <= moment; m++) {
    // All that ever was is looked at in each frame.
    if (seenUntil[m] <= moment || !spots[messages.to[m]] || !spots[messages.from[m]]) continue;
    const place = whereIs(m, moment);
    if (!place) continue;
    const key = `${m}${place.isReply}`;
    seen.add(key);
    if (!dots.has(key)) dots.set(key, buildDot(m, place.isReply));
    moveDot(dots.get(key), m, place);
  }
  for (const [key, dot] of dots) if (!seen.has(key)) { dot.remove(); dots.delete(key); }
}

function buildDot(m, isReply) {
  const colour = isReply ? replyColour(m) : messageColour(m), method = strings[messages.method[m]];
  const dot = svg("g", { class: "message", tabindex: 0, role: "button", "aria-label": nameOfMessage(m, isReply), "data-message": nameOfMessage(m, isReply) });
  const text = svg("text", { y: 3.6 });
  text.textContent = letterOf(method);
  text.style.fill = isReply ? colours.ink : colours.panel;
  const circle = svg("circle", { r: 8.5 });
  Object.assign(circle.style, { fill: isReply ? colours.panel : colour, stroke: colour });
  const open = (event) => openActs(event, nameOfMessage(m, isReply), messageActs(m, isReply), messageLines(m).slice(1));
  const words = svg("text", { y: 20, class: "words" });
  words.textContent = wordsIn(m, isReply);
  dot.append(svg("circle", { r: 17, class: "hit" }), circle, text, words, svg("path", { class: "cross" }));
  dot.addEventListener("click", open);
  dot.addEventListener("keydown", (event) => { if (event.key === "Enter") open(event); });
  scene.append(dot);
  return dot;
}

// From edge to edge, a little to the right of the line, so that what goes there and back does not meet.
function moveDot(dot, m, { share, isReply, isLost }) {
  const [a, b] = isReply ? [spots[messages.to[m]], spots[messages.from[m]]] : [spots[messages.from[m]], spots[messages.to[m]]];
  const [dx, dy] = [b.x - a.x, b.y - a.y], far = Math.hypot(dx, dy) || 1, [ux, uy] = [dx / far, dy / far];
  const way = a.radius + 8 + (isLost ? Math.min(share, 0.5) : share) * (far - a.radius - b.radius - 16);
  const [left, top] = aside(a.x + ux * way - uy * 9, a.y + uy * way + ux * 9, [a, b]);
  dot.setAttribute("transform", `translate(${left.toFixed(1)} ${top.toFixed(1)})`);
  dot.lastChild.setAttribute("d", isLost && share >= 0.5 ? "M -10 -10 L 10 10 M 10 -10 L -10 10" : "");
}

// What passes a server on its way does not hide its name.
function aside(left, top, ends) {
  const over = spots.find((spot) => spot && !ends.includes(spot) && Math.hypot(left - spot.x, top - spot.y) < spot.radius + 9);
  if (!over) return [left, top];
  const [dx, dy] = [left - over.x, top - over.y], stretch = (over.radius + 9) / (Math.hypot(dx, dy) || 1);
  return [over.x + dx * stretch, over.y + dy * stretch];
}

// --- All of it ---

function showStage() {
  const moment = stage.now, now = nextAfter(moment);
  element("now").textContent = seconds(moment);
  showMessages(moment);
  const known = data.lanes.map((lane, at) => (lane.kind === "server" ? serverAt(at, moment) : null));
  known.forEach((server, lane) => { if (server) showServer(lane, server); });
  // Tables change with events only.
  const key = `${now} ${COUNT}`;
  if (key === drawn) return;
  drawn = key;
  for (const link of scene.querySelectorAll("[data-link]")) {
    const [one, other] = link.dataset.link.split("-").map((lane) => data.lanes[lane].name);
    link.classList.toggle("cut", isLinkCut(one, other, moment) || isLinkCut(other, one, moment));
  }
  showLogs(known);
  showShards(now);
  showClients(now);
  showRecent(now);
}

// What a scenario says of itself: its text stays until the next one.
function sceneAt(now) {
  const last = scenes.findLast((at) => at < now);
  return last === undefined ? "" : strings[ev.label[last]];
}

// What servers did last, in words, the latest on top. A click goes there.
const NOTABLE = new Set(["LEADER", "VOTE", "TIMER", "COMMIT", "LOG", "CRASH", "SNAP", "SHARD", "TEST"]), RECENT_MAX = 9;
const wordsOf = (at) => `${ev.lane[at] >= 0 ? `${nameOf(data.lanes[ev.lane[at]])} ` : ""}${strings[ev.label[at]]}`;
function showRecent(now) {
  const recent = [];
  for (let at = now - 1; at >= 0 && recent.length < RECENT_MAX; at--) {
    if (!isHop[at] && (NOTABLE.has(topicOf(at)) || /connect|link|partition/.test(strings[ev.name[at]])) && ev.t[at] > 0) recent.push(at);
  }
  element("caption").replaceChildren(line("b", sceneAt(now)), recent.length ? wordsOf(recent[0]) : "");
  element("recent").replaceChildren(...recent.map((at) => {
    const item = document.createElement("li"), button = line("button", wordsOf(at));
    button.prepend(line("span", seconds(ev.t[at])));
    button.addEventListener("click", () => goTo(at));
    item.append(button);
    return item;
  }));
}

const CELL = 26, COLUMNS = 245;
// How many entries of a log there is room for. Measured once: to measure again and again would lay out the page for each event.
let cells = 4;
const measureLogs = () => { cells = Math.max(4, Math.floor((element("inside").clientWidth - COLUMNS) / CELL)); };
function showLogs(known) {
  const hasEntries = known.some((server) => server?.length);
  element("logs").replaceChildren(...groupsOfServers().flatMap((lanes, place) => logOfGroup(lanes, known, place === 0)));
  element("logs-legend").textContent = hasEntries ? "A number is the term of an entry. Thick below: committed, as far as this server knows. With a dot: applied." : "";
}

// Each group has a log of its own, and so the indices of its last entries.
function logOfGroup(lanes, known, isFirst) {
  const longest = Math.max(...lanes.map((lane) => known[lane].length)), first = Math.max(1, longest - cells + 1);
  const indices = Array.from({ length: Math.min(longest, cells) }, (_, place) => first + place), head = document.createElement("tr");
  const names = ["server", "role", "term", "voted for", longest ? "" : "log"].map((name) => (isFirst ? name : ""));
  head.append(...[...names, ...indices].map((text) => line("th", text)));
  return [head, ...lanes.map((lane) => logRow(known[lane], lane, indices))];
}

function logRow(server, lane, indices) {
  const row = document.createElement("tr"), role = ROLES[server.role] ?? "?";
  row.className = `${server.isDown ? "down" : ""} ${server.role}`;
  row.append(...[shortName(lane), server.isCut && !server.isDown ? `${role} ✂` : role, server.term ?? "?", server.vote === -1 ? "–" : server.vote ?? "?"].map((text) => line("td", text)));
  row.append(line("td", !server.isLogKnown ? "?" : server.length || indices.length ? "" : "empty"));
  for (const index of indices) {
    const cellOfIndex = document.createElement("td");
    if (index <= server.length) cellOfIndex.append(entry(server, index));
    row.append(cellOfIndex);
  }
  return row;
}

function entry(server, index) {
  const term = server.termOf(index), isOld = index <= server.snapshot;
  const result = line("span", isOld ? "" : term ?? "?");
  result.className = ["entry", index <= server.commit && "committed", isOld && "snapshot", index <= server.applied && "applied"].filter(Boolean).join(" ");
  if (term && !isOld) result.style.background = termColour(term);
  result.title = isOld ? "in the snapshot" : `entry ${index} of term ${term ?? "?"}${index <= server.commit ? ", committed" : ""}`;
  return result;
}

function showClients(now) {
  const last = new Map();
  operations.forEach((operation, at) => { if (operation.from < now) last.set(strings[operation.client], at); });
  element("clients").replaceChildren(...[...last].sort().map(([client, at]) => {
    const operation = operations[at], isOver = operation.to !== null && operation.to < now, item = document.createElement("li");
    // A trace keeps the end of long answers.
    const output = isOver ? (fieldsOf(operation.to).output ?? "").replace(/^(?!\[)(.*\])$/, "… $1") : "", value = fieldsOf(operation.from).value;
    item.append(line("b", `${client} `), `${strings[operation.text]}${value ? ` = ${value}` : ""} `, isOver ? `✓ ${output}` : "… waits for an answer");
    return item;
  }));
}
