// Going from event to event: the next one, the next suspect, the next that a search finds; on all servers, or on one.

const isOnLane = (at) => view.lane === null || ev.lane[at] === view.lane;
// Of servers that emit no events, only their messages are there to go to.
const isSilent = () => data.states.every((state) => state[4] === null);
const isWanted = (at) => (!isHop[at] || isSilent()) && !isFolded(at) && topicShown[ev.topic[at]] && (ev.lane[at] < 0 || laneShown[ev.lane[at]]) && isOnLane(at);

// From where the reader is. Returns whether there was any.
function step(direction, isGoal = isWanted) {
  let at = view.selected ?? (view.cursor === null ? -1 : lower(positions(), view.cursor) - (direction > 0 ? 1 : 0));
  for (at += direction; at >= 0 && at < COUNT; at += direction) if (isGoal(at)) { goTo(at); return true; }
  return false;
}

// After the last one comes the first.
function stepAround(direction, isGoal) {
  if (step(direction, isGoal)) return true;
  const here = { selected: view.selected, cursor: view.cursor };
  Object.assign(view, { selected: direction > 0 ? -1 : COUNT, cursor: null });
  if (step(direction, isGoal)) return true;
  Object.assign(view, here);
  return false;
}

const nextElection = () => step(1, isElection);
const nextSuspect = (direction) => stepAround(direction, (at) => suspectAt.has(at));
const showFailure = () => { if (data.failure !== null) goTo(data.failure); };

// The next server, and after the last one all of them again.
function nextServer(direction) {
  const lanes = data.lanes.map((_, lane) => lane).filter((lane) => laneShown[lane] && data.lanes[lane].kind === "server");
  const places = [null, ...lanes];
  view.lane = places[(places.indexOf(view.lane) + direction + places.length) % places.length];
  showState();
  redraw();
}

const textsOf = (at) => [data.lanes[ev.lane[at]]?.name ?? "", topicOf(at), strings[ev.name[at]], strings[ev.label[at]], strings[ev.detail[at]]];

// What the search box asks for: any text of an event, or `line 123` of the trace.
function search(direction) {
  const wanted = element("search").value.trim().toLowerCase(), line = /^line (\d+)$/.exec(wanted);
  if (!wanted) return;
  const isFound = line ? (at) => ev.line[at] === Number(line[1])
    : (at) => !isHop[at] && textsOf(at).some((text) => text.toLowerCase().includes(wanted));
  const found = stepAround(direction, isFound);
  element("search").classList.toggle("missing", !found);
}

// Nothing is chosen any more.
function forget() {
  Object.assign(view, { lane: null, selected: null, selectedMessage: null, cursor: null });
  element("search").value = "";
  element("search").classList.remove("missing");
  /** @type {HTMLElement | null} */ (document.activeElement)?.blur();
  showState();
  redraw();
}

element("search").addEventListener("keydown", (event) => {
  if (event.key === "Enter") search(event.shiftKey ? -1 : 1);
  if (event.key === "Escape") forget();
});
