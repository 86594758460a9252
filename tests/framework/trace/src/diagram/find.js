// Navigation to the next event, the next wrong event or the next search result, on all servers or
// on one.

// Returns whether the event with index `at` is in the lane to which navigation is restricted.
// Returns true if navigation is not restricted.
const isOnLane = (at) => view.lane === null || ev.lane[at] === view.lane;
// Returns whether the servers emit no events with their logs. If so, navigation steps through their
// messages instead.
const serversReportNoLogs = () => data.states.every((state) => state[4] === null);
// Returns whether the filters show this event, or the arrow of its message.
const passesFilters = (at) => topicShown[ev.topic[at]]
  && (messageOf[at] < 0 ? [ev.lane[at]] : [messages.from[messageOf[at]], messages.to[messageOf[at]]]).every((lane) => lane < 0 || laneShown[lane]);
// Returns whether "next event" and "previous event" stop at this event.
const isNavigationStop = (at) => (!isHop[at] || serversReportNoLogs()) && !isFolded(at) && passesFilters(at) && isOnLane(at);

// Selects the next event in `direction` (1 or -1) that satisfies `isGoal`. Returns whether there is
// such an event.
function selectNextEvent(direction, isGoal = isNavigationStop) {
  let at = view.selected ?? (view.cursor === null ? -1 : lowerBound(positions(), view.cursor) - (direction > 0 ? 1 : 0));
  for (at += direction; at >= 0 && at < COUNT; at += direction) if (isGoal(at)) { goToEvent(at); return true; }
  return false;
}

// Like `selectNextEvent`, but continues from the other end of the run if it finds no event.
function stepWithWraparound(direction, isGoal) {
  if (selectNextEvent(direction, isGoal)) return true;
  const previousSelection = { selected: view.selected, cursor: view.cursor };
  Object.assign(view, { selected: direction > 0 ? -1 : COUNT, cursor: null });
  if (selectNextEvent(direction, isGoal)) return true;
  Object.assign(view, previousSelection);
  return false;
}

const selectNextElection = () => selectNextEvent(1, (at) => isElection(at) && passesFilters(at));
const selectNextSuspect = (direction) => stepWithWraparound(direction, (at) => suspectAt.has(at));
const showFailure = () => { if (data.failure !== null) goToEvent(data.failure); };

// Restricts navigation to the next server in `direction`. After the last server, navigation covers
// all servers again.
function restrictNavigationToNextServer(direction) {
  const lanes = data.lanes.map((_, lane) => lane).filter((lane) => laneShown[lane] && data.lanes[lane].kind === "server");
  const laneChoices = [null, ...lanes];
  view.lane = laneChoices[(laneChoices.indexOf(view.lane) + direction + laneChoices.length) % laneChoices.length];
  updateStatePanel();
  redraw();
}

const searchableTextsOf = (at) => [data.lanes[ev.lane[at]]?.name ?? "", topicOf(at), strings[ev.name[at]], strings[ev.label[at]], strings[ev.detail[at]]];

const searchableTextsOfMessage = (m) => [messageTitle(m), strings[messages.says[m]], strings[messages.answer[m]], strings[messages.why[m]], FATE_DESCRIPTIONS[fateOf(m)]];

// Selects the next event or message that contains the text of the search box, unless a filter hides
// it. `line 123` selects that line of the trace in any case.
function search(direction) {
  const searchText = element("search").value.trim().toLowerCase(), line = /^line (\d+)$/.exec(searchText);
  if (!searchText) return;
  // A message is found once, at the event at which it is sent.
  const textsOf = (at) => (!isHop[at] ? searchableTextsOf(at) : messages.send[messageOf[at]] === at ? searchableTextsOfMessage(messageOf[at]) : []);
  const isFound = line ? (at) => ev.line[at] === Number(line[1]) : (at) => passesFilters(at) && textsOf(at).some((text) => text.toLowerCase().includes(searchText));
  const found = stepWithWraparound(direction, isFound);
  element("search").classList.toggle("missing", !found);
}

// Clear the selection.
function clearSelection() {
  Object.assign(view, { lane: null, selected: null, selectedMessage: null, cursor: null });
  element("search").value = "";
  element("search").classList.remove("missing");
  /** @type {HTMLElement | null} */ (document.activeElement)?.blur();
  updateStatePanel();
  redraw();
}

element("search").addEventListener("keydown", (event) => {
  if (event.key === "Enter") search(event.shiftKey ? -1 : 1);
  if (event.key === "Escape") clearSelection();
});
