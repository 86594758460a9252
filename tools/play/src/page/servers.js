// Reconstructs each server's state at any time: its role, its log, what it has applied, and when it
// last heard from a leader.

let heard, applied, logsAt, seenUntil, scenes;

// Indexes the run's events. Called once for each run.
function indexRunEvents() {
  const emptyListPerLane = () => data.lanes.map(() => []);
  [heard, applied, logsAt] = [emptyListPerLane(), emptyListPerLane(), emptyListPerLane()];
  messages.deliver.forEach((at, m) => {
    const [sender, receiver] = [data.lanes[messages.from[m]], data.lanes[messages.to[m]]];
    const isFromPeer = sender?.kind === "server" && sender.group === receiver?.group;
    if (at >= 0 && isFromPeer && /append|heartbeat|install/i.test(strings[messages.method[m]])) heard[messages.to[m]].push(plain[at]);
  });
  for (let at = 0; at < COUNT; at++) if (ev.lane[at] >= 0) indexEvent(ev.lane[at], at);
  heard.forEach((list) => list.sort((one, other) => one - other));
  seenUntil = Float64Array.from(messages.send, (_, m) => messageDisappearanceTime(m));
  scenes = whole.filter((at) => strings[ev.name[at]] === "scene");
}

function indexEvent(lane, at) {
  const name = strings[ev.name[at]], topic = topicOf(at);
  if (ev.state[at] >= 0) recordLogTail(lane, at);
  if (topic === "APPLY" && name !== "unread") applied[lane].push({ at, index: Number(fieldsOf(at)[name === "commands" ? "to" : "index"]) });
  if (topic === "SNAP") recordSnapshot(lane, at);
  // A restarted server applies its log from the beginning.
  if (name === "crash" && topic === "CRASH") applied[lane].push({ at, index: 0 });
  if (name === "start" && topic === "CRASH") heard[lane].push(plain[at]);
}

const fieldsOf = (at) => Object.fromEntries(strings[ev.detail[at]].split("\n").filter(Boolean).map((text) => {
  const separatorIndex = text.indexOf(": ");
  return [text.slice(0, separatorIndex), text.slice(separatorIndex + 2)];
}));

const lastItem = (list) => list[list.length - 1];

// Records the server's log as of the event `at`. An event contains only the end of the log, from
// the index `first` on. Earlier entries are looked up in earlier events, unless they may have been
// replaced since, which is the case from the index `replacedFrom` on.
function recordLogTail(lane, at) {
  const [, role, , commit, log] = data.states[ev.state[at]], tail = strings[log], before = lastItem(logsAt[lane]), name = strings[ev.name[at]];
  if (tail === undefined) return;
  if (before?.tail === tail && name !== "stored") { before.commit = commit ?? 0; return; }
  const entries = tail.split(" ").filter(Boolean).map((text) => text.split(":").map(Number)), first = entries[0]?.[0] ?? 1;
  const terms = entries.map(([, term]) => term), snapshot = before?.snapshot ?? 0;
  // A log that was sampled with `status()` does not show where a follower's entries were replaced.
  const mayBeReplaced = terms.length === 1 && before !== undefined && strings[role] !== "leader" && terms[0] !== lastItem(before.terms);
  const replacedFrom = name === "stored" ? Number(fieldsOf(at).from) : mayBeReplaced ? before.commit + 1 : Infinity;
  logsAt[lane].push({ at, tail, first, terms, replacedFrom, commit: commit ?? 0, length: Math.max(snapshot, first - 1 + entries.length), snapshot });
}

// Records that the server's log has a new snapshot as of the event `at`.
function recordSnapshot(lane, at) {
  const previousLog = lastItem(logsAt[lane]) ?? { tail: "", first: 1, terms: [], commit: 0, length: 0 }, index = Number(fieldsOf(at).index);
  logsAt[lane].push({ ...previousLog, at, length: Math.max(previousLog.length, index), snapshot: index });
}

// Returns an entry's term according to the latest event up to `moment`, or null if no event shows
// it.
function termAt(lane, moment, index) {
  const logHistory = logsAt[lane];
  for (let place = lastIndexUpTo(logHistory, moment); place >= 0; place--) {
    const { first, terms, replacedFrom } = logHistory[place];
    if (index >= first) return terms[index - first] ?? null;
    if (index >= replacedFrom) break;
  }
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

// Returns whether the link from one lane to another is cut at the time `moment`.
const isLinkCut = (sender, receiver, moment) => data.cuts.some((cut) => cut.sender === sender && cut.receiver === receiver
  && plain[cut.from] <= moment && (cut.to === null || plain[cut.to] > moment));
