// Navigation to the next event, the next wrong event or the next search result, on all servers or
// on one.

const isOnLane = (at) => view.lane === null || ev.lane[at] === view.lane;
// If the servers emit no events, navigate between their messages instead.
const isSilent = () => data.states.every((state) => state[4] === null);
const isWanted = (at) => (!isHop[at] || isSilent()) && !isFolded(at) && topicShown[ev.topic[at]] && (ev.lane[at] < 0 || laneShown[ev.lane[at]]) && isOnLane(at);

// Searches from the current position. Returns whether it found an event.
function step(direction, isGoal = isWanted) {
  let at = view.selected ?? (view.cursor === null ? -1 : lower(positions(), view.cursor) - (direction > 0 ? 1 : 0));
  for (at += direction; at >= 0 && at < COUNT; at += direction) if (isGoal(at)) { goTo(at); return true; }
  return false;
}

// Wrap around after the last one.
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

// Selects the next server, or all servers after the last one.
function nextServer(direction) {
  const lanes = data.lanes.map((_, lane) => lane).filter((lane) => laneShown[lane] && data.lanes[lane].kind === "server");
  const places = [null, ...lanes];
  view.lane = places[(places.indexOf(view.lane) + direction + places.length) % places.length];
  showState();
  redraw();
}

const textsOf = (at) => [data.lanes[ev.lane[at]]?.name ?? "", topicOf(at), strings[ev.name[at]], strings[ev.label[at]], strings[ev.detail[at]]];

// Matches the search box's text against an event. `line 123` selects that line of the trace.
function search(direction) {
  const wanted = element("search").value.trim().toLowerCase(), line = /^line (\d+)$/.exec(wanted);
  if (!wanted) return;
  const isFound = line ? (at) => ev.line[at] === Number(line[1])
    : (at) => !isHop[at] && textsOf(at).some((text) => text.toLowerCase().includes(wanted));
  const found = stepAround(direction, isFound);
  element("search").classList.toggle("missing", !found);
}

// Clear the selection.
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
