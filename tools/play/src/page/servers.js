// Reconstructs each server's state at any time: its role, its log, what it has applied, and when it
// last heard from a leader.

let heard, applied, logsAt, seenUntil, scenes;
/** @type {Map<string, { at: number, isCut: boolean }[]>} The history of each link. */
let cutLinks;

// Indexes the run's events. Called once for each run.
function indexRunEvents() {
  const emptyListPerLane = () => data.lanes.map(() => []);
  [heard, applied, logsAt, cutLinks] = [emptyListPerLane(), emptyListPerLane(), emptyListPerLane(), new Map()];
  messages.deliver.forEach((at, m) => {
    if (at >= 0 && messages.to[m] >= 0 && /append|heartbeat|install/i.test(strings[messages.method[m]])) heard[messages.to[m]].push(plain[at]);
  });
  for (let at = 0; at < COUNT; at++) indexEvent(at);
  heard.forEach((list) => list.sort((one, other) => one - other));
  seenUntil = Float64Array.from(messages.send, (_, m) => messageDisappearanceTime(m));
  scenes = whole.filter((at) => strings[ev.name[at]] === "scene");
  indexShards();
}

function indexEvent(at) {
  const lane = ev.lane[at], name = strings[ev.name[at]], topic = topicOf(at);
  if (lane < 0 && name.startsWith("link")) recordLinkState(at, fieldsOf(at).from, fieldsOf(at).to, name === "link cut");
  if (lane < 0 && name === "partition") recordPartition(at);
  if (lane < 0) return;
  // Reconnecting a server restores all of its links.
  if (name === "connect") for (const other of data.lanes) recordLinkStateInBothDirections(at, data.lanes[lane].name, other.name, false);
  if (ev.state[at] >= 0) recordLogTail(lane, at);
  if (topic === "APPLY") applied[lane].push({ at, index: Number(fieldsOf(at)[name === "commands" ? "to" : "index"]) });
  if (topic === "SNAP") recordSnapshot(lane, at);
  // A restarted server applies its log from the beginning.
  if (topic === "CRASH") { applied[lane].push({ at, index: 0 }); if (name === "start") heard[lane].push(plain[at]); }
}

const fieldsOf = (at) => Object.fromEntries(strings[ev.detail[at]].split("\n").filter(Boolean).map((text) => {
  const separatorIndex = text.indexOf(": ");
  return [text.slice(0, separatorIndex), text.slice(separatorIndex + 2)];
}));

const lastItem = (list) => list[list.length - 1];

// Records the server's log as of the event `at`. An event contains only the end of the log, from
// the index `first` on. Earlier entries are looked up in earlier events.
function recordLogTail(lane, at) {
  const tail = strings[data.states[ev.state[at]][4]], before = lastItem(logsAt[lane]);
  if (tail === undefined || before?.tail === tail) return;
  const entries = tail.split(" ").filter(Boolean).map((text) => text.split(":").map(Number)), first = entries[0]?.[0] ?? 1;
  logsAt[lane].push({ at, tail, first, terms: entries.map(([, term]) => term), length: first - 1 + entries.length, snapshot: before?.snapshot ?? 0 });
}

// Records that the server's log has a new snapshot as of the event `at`.
function recordSnapshot(lane, at) {
  const previousLog = lastItem(logsAt[lane]) ?? { tail: "", first: 1, terms: [], length: 0 }, index = Number(fieldsOf(at).index);
  logsAt[lane].push({ ...previousLog, at, length: Math.max(previousLog.length, index), snapshot: index });
}

// Returns an entry's term according to the latest event up to `moment`, or null if no event shows
// it.
function termAt(lane, moment, index) {
  const logHistory = logsAt[lane];
  for (let place = lastIndexUpTo(logHistory, moment); place >= 0; place--) if (index >= logHistory[place].first) return logHistory[place].terms[index - logHistory[place].first] ?? null;
  return null;
}

// Returns the index of the last item up to `moment` in a list that is sorted by time, or -1.
const lastIndexUpTo = (list, moment) => firstIndexWhereFalse(list.length, (one) => plain[list[one].at] <= moment) - 1;

// Returns the state of the server in this lane at the time `moment`.
function serverStateAt(lane, moment) {
  const stateEvents = stated[lane], state = data.states[ev.state[stateEvents[firstIndexWhereFalse(stateEvents.length, (one) => plain[stateEvents[one]] <= moment) - 1]]];
  const isLasting = (kind) => spans.some((span) => span.kind === kind && span.lane === lane && plain[span.from] <= moment
    && (span.to === null || plain[span.to] > moment));
  const latestLog = logsAt[lane][lastIndexUpTo(logsAt[lane], moment)], isDown = isLasting("down");
  const lastHeardTime = heard[lane][firstIndexWhereFalse(heard[lane].length, (one) => heard[lane][one] <= moment) - 1] ?? 0;
  const role = isDown ? "down" : state ? strings[state[1]] : "?";
  return { role, isDown, isCut: isLasting("cut"), term: state?.[0] ?? null, vote: state?.[2] ?? null, commit: state?.[3] ?? 0,
    isLogKnown: latestLog !== undefined, length: latestLog?.length ?? 0, termOf: (index) => termAt(lane, moment, index), snapshot: latestLog?.snapshot ?? 0,
    applied: applied[lane][lastIndexUpTo(applied[lane], moment)]?.index ?? 0, silence: moment - lastHeardTime };
}

// Records that the event `at` cuts or restores the link from one server to another.
function recordLinkState(at, from, to, isCut) {
  const linkHistory = cutLinks.get(`${from} ${to}`) ?? [];
  if ((lastItem(linkHistory)?.isCut ?? false) !== isCut) cutLinks.set(`${from} ${to}`, [...linkHistory, { at, isCut }]);
}
const recordLinkStateInBothDirections = (at, one, other, isCut) => { recordLinkState(at, one, other, isCut); recordLinkState(at, other, one, isCut); };

// Records the links that a partition cuts. A partition event identifies servers by number, which is
// ambiguous if there are several groups, so the event is then ignored.
function recordPartition(at) {
  const groups = groupsOfServers(), { one, other } = fieldsOf(at);
  if (groups.length !== 1) return;
  const sides = [one, other].map((side) => JSON.parse(side).map((server) => data.lanes[groups[0][server]]?.name));
  for (const here of sides) for (const name of here) for (const peer of sides.flat()) recordLinkStateInBothDirections(at, name, peer, !here.includes(peer));
}

const isLinkCut = (from, to, moment) => {
  const linkHistory = cutLinks.get(`${from} ${to}`) ?? [];
  return linkHistory[lastIndexUpTo(linkHistory, moment)]?.isCut ?? false;
};
