// Draws the table of the servers' logs.

// In pixels, the width of one log entry, and the total width of the table's other columns.
const LOG_CELL_PIXELS = 26, OTHER_COLUMNS_PIXELS = 265;
// The number of log entries that fit into a table row. It is cached, because measuring forces the
// browser to lay out the page.
let cells = 4;
const updateLogCellsPerRow = () => { cells = Math.max(4, Math.floor((element("inside").clientWidth - OTHER_COLUMNS_PIXELS) / LOG_CELL_PIXELS)); };
function showLogs(known) {
  const hasEntries = known.some((server) => server?.length);
  element("logs").replaceChildren(...groupsOfServers().flatMap((lanes, place) => logTableRowsOfGroup(lanes, known, place === 0)));
  element("logs-legend").textContent = hasEntries ? "A number is the term of an entry. A thick bottom border means that this server knows it is committed, and a dot that it is applied." : "";
}

// Returns the first index from which a server's log is known to differ from `other`, or else 0.
function firstConflictingIndex(server, other) {
  let first = 0;
  for (let index = Math.min(server.length, other.length); index > server.snapshot; index--) {
    const [own, theirs] = [server.termOf(index), other.termOf(index)];
    // Two logs that have the same entry agree up to it.
    if (own !== null && own === theirs) break;
    if (own !== null && theirs !== null) first = index;
  }
  return first;
}

// Returns the log indexes that get a column, with null for each gap. If not all fit, those at which
// logs conflict come first, then the last entry of each log, and then the end of the longest.
function logIndexesToShow(servers) {
  const longest = servers.reduce((best, server) => (server.length > best.length ? server : best));
  const newest = Array.from({ length: Math.min(longest.length, cells) }, (_, place) => longest.length - place);
  const conflicts = longest.length > cells ? servers.map((server) => (server === longest ? 0 : firstConflictingIndex(server, longest))) : [];
  const wanted = new Set([longest.length, ...conflicts, ...servers.map(({ length }) => length), ...newest].filter(Boolean));
  const chosen = [...wanted].slice(0, cells).sort((one, other) => one - other);
  return chosen.flatMap((index, place) => (index > (chosen[place - 1] ?? 0) + 1 ? [null, index] : [index]));
}

// Returns the table rows of one group, with its own header of log indexes.
function logTableRowsOfGroup(lanes, known, isFirst) {
  const indices = logIndexesToShow(lanes.map((lane) => known[lane])), head = document.createElement("tr");
  const names = ["server", "role", "term", "voted for", indices.length ? "" : "log"].map((name) => (isFirst ? name : ""));
  head.append(...[...names, ...indices].map((text) => createTextElement("th", text ?? "…")));
  return [head, ...lanes.map((lane) => logRow(known[lane], lane, indices))];
}

function logRow(server, lane, indices) {
  const row = document.createElement("tr"), role = ROLE_LABELS[server.role] ?? "?";
  row.className = `${server.isDown ? "down" : ""} ${server.role}`;
  row.append(...[shortServerName(lane), server.isCut && !server.isDown ? `${role} ✂` : role, server.term ?? "?", server.vote === -1 ? "–" : server.vote ?? "?"].map((text) => createTextElement("td", text)));
  row.append(createTextElement("td", !server.isLogKnown ? "?" : server.length || indices.length ? "" : "empty"));
  for (const index of indices) {
    const cellOfIndex = document.createElement("td");
    if (index !== null && index <= server.length) cellOfIndex.append(logEntryElement(server, index));
    row.append(cellOfIndex);
  }
  return row;
}

// Returns the element that shows the entry at `index` in a server's log.
function logEntryElement(server, index) {
  const term = server.termOf(index), isOld = index <= server.snapshot;
  const result = createTextElement("span", isOld ? "" : term ?? "?");
  result.className = ["entry", index <= server.commit && "committed", isOld && "snapshot", index <= server.applied && "applied"].filter(Boolean).join(" ");
  if (term && !isOld) result.style.background = termColour(term);
  result.title = isOld ? "in the snapshot" : `entry ${index} of term ${term ?? "?"}${index <= server.commit ? ", committed" : ""}`;
  return result;
}
