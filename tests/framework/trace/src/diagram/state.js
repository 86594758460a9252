// The panel next to the diagram: what happened, and what every server knew at that moment.

// Returns the state that the server in this lane last reported at or before `position`, or null if
// it has reported none.
function stateAt(lane, position) {
  const eventsWithState = stated[lane], column = positions();
  const next = firstIndexWhereFalse(eventsWithState.length, (at) => column[eventsWithState[at]] <= position);
  return next ? data.states[ev.state[eventsWithState[next - 1]]] : null;
}

// Returns whether the lane has a span of this kind, such as "down", at `position`.
function hasSpanAt(kind, lane, position) {
  return spans.some((span) => span.kind === kind && span.lane === lane && positionOfEvent(span.from) <= position &&
    (span.to === null || positionOfEvent(span.to) > position));
}

// Appends a cell with this text to a table row. `name` is an optional CSS class.
function appendCell(row, text, name) {
  const result = row.insertCell();
  result.textContent = text;
  if (name) result.className = name;
  return result;
}

// Shows the selected event or message, and every server's state at the selected moment.
function updateStatePanel() {
  const position = view.cursor;
  const time = view.selected === null ? timeAt(position) : ev.t[view.selected];
  element("moment").textContent = position === null ? "At the end (click for another moment)" : `At ${formatSeconds(time)}`;
  element("what").replaceChildren(...describeSelection());
  updateHistoryLink(position === null ? null : time);
  const body = element("all");
  body.replaceChildren();
  data.lanes.forEach((lane, at) => {
    if (lane.kind === "server") fillServerStateRow(body.insertRow(), lane, at, position ?? endPosition());
  });
  document.dispatchEvent(new Event("moment"));
}

function fillServerStateRow(row, lane, at, position) {
  const state = stateAt(at, position), isDown = hasSpanAt("down", at, position);
  const faults = [isDown && "crashed", hasSpanAt("cut", at, position) && "cut off", hasSpanAt("minority", at, position) && "in a minority"].filter(Boolean);
  row.classList.toggle("chosen", view.lane === at || (view.selected !== null && ev.lane[view.selected] === at));
  appendCell(row, lane.name);
  if (hasProcesses()) {
    const hasStarted = positionOfEvent(shown[at][0]) <= position;
    appendCell(row, ["paused", "ended"].find((kind) => hasSpanAt(kind, at, position)) ?? (hasStarted ? "running" : "not started"));
    return;
  }
  const role = appendCell(row, [!isDown && state ? strings[state[1]] : "", ...faults].filter(Boolean).join(", ") || "?");
  if (!isDown && state && strings[state[1]] === "leader") role.style.background = termColour(state[0]);
  const [term, , vote, commit, log] = state ?? [null, 0, null, null, null];
  [term, vote === -1 ? "-" : vote, commit].forEach((text) => appendCell(row, String(text ?? "?")));
  appendCell(row, log === null ? "?" : strings[log] || "empty", "log");
}

// Creates an element with the tag `name` and this text.
function createTextElement(name, text) {
  const result = document.createElement(name);
  result.textContent = text;
  return result;
}

/** @type {Record<Fate, string>} What became of a message, unless its reply returned. */
const FATE_DESCRIPTIONS = {
  returned: "", undeliverable: "LOST: the sender could not reach the receiver", request_lost: "LOST: the call failed, and no arrival in time is recorded",
  reply_lost: "LOST: the request arrived, but no reply did",
  request_under_way: "UNDER WAY: the trace has neither an arrival nor a failure", unanswered: "UNANSWERED: the trace ends before the handler replies",
  reply_under_way: "UNDER WAY: the trace has neither the arrival of the reply nor a failure",
};

// Returns a message's route and method, such as `0 → 1: request_vote`.
function messageTitle(m) {
  const [, from, to] = /^from (.*) to (.*)$/s.exec(strings[messages.way[m]]);
  return `${from || "?"} → ${to || "?"}: ${strings[messages.method[m]]}`;
}

// Describes each step of a message.
function messageLines(m) {
  /** @type {[string, number[]][]} */
  const messageSteps = [["sent", messages.send], ["delivered", messages.deliver], ["answered", messages.reply], ["returned", messages.back],
    [`reported to the caller as failed (${strings[messages.why[m]]})`, messages.lost], ["NOT AWAITED; the caller gave up", messages.abandoned],
    ["delivered late or again", messages.late]];
  const times = messageSteps.filter(([, column]) => column[m] >= 0).map(([word, column]) => `${word} at ${formatSeconds(ev.t[column[m]])}`);
  const answer = strings[messages.answer[m]] && `answer: ${strings[messages.answer[m]]}`;
  return [messageTitle(m), strings[messages.says[m]], answer, FATE_DESCRIPTIONS[fateOf(m)], messages.bytes[m] && `${messages.bytes[m]} bytes`, ...times].filter(Boolean);
}

function eventLines(at) {
  const lanePrefix = ev.lane[at] >= 0 ? `${data.lanes[ev.lane[at]].name}: ` : "";
  const detail = strings[ev.detail[at]].split("\n").filter(Boolean);
  const source = `${formatSeconds(ev.t[at])} · ${topicOf(at)} · ${strings[ev.name[at]]} · line ${ev.line[at]}`;
  const errorLines = suspectAt.has(at) && at !== data.failure ? [`WRONG HERE: ${suspectAt.get(at)}`] : [];
  return [`${lanePrefix}${strings[ev.label[at]]}`, ...errorLines, source, ...detail];
}

function operationLines(index) {
  const operation = operations[index];
  const answerTimeText = operation.to === null ? "not answered" : `answered at ${formatSeconds(ev.t[operation.to])}`;
  const output = operation.to === null ? [] : strings[ev.detail[operation.to]].split("\n").filter((text) => /^(output|why)/.test(text));
  return [`${strings[operation.client]}: ${strings[operation.text]}`, `called at ${formatSeconds(ev.t[operation.from])}, ${answerTimeText}`,
    ...strings[ev.detail[operation.from]].split("\n").filter((text) => text.startsWith("value")), ...output];
}

// Returns the elements that describe the selected event or message.
function describeSelection() {
  const lines = view.selectedMessage !== null ? messageLines(view.selectedMessage) : view.selected !== null ? eventLines(view.selected) : [];
  return lines.map((text, index) => createTextElement(index ? "div" : "b", text));
}
