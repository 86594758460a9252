// The menus of actions on a server, a message or a link. Each action adds a line to the schedule.
const actionMenu = element("acts");
/** @type {HTMLElement | null} The element that opened the menu. */
let actor = null;

// Returns the next millisecond of the run's clock. An action takes effect at that time, so that
// earlier events stay the same.
const nextMillisecond = () => Math.floor(playbackState.now / CLOCK_TICK_MICROS) + 1;
const formatNextMillisecond = () => `${nextMillisecond()} ms`;

function nameOfMessage(m, isReply) {
  const name = `${strings[messages.method[m]].split(".").pop()} ${messages.number[m]} ${strings[messages.way[m]]}`;
  return isReply ? `reply to ${name}` : name;
}

// Returns the menu items for a message, as pairs of a label and a schedule line. It omits faults that
// would have no effect, because the message is undeliverable or already has a fault of that kind.
function messageActions(m, isReply) {
  if (fateOf(m) === "undeliverable") return [];
  const name = nameOfMessage(m, isReply), withoutDuration = (text) => text.replace(/[\d.]+ ?m?s$/, "");
  return [
    ["drop it", `${name}: lost`],
    ["delay it by 100 ms", `${name}: waits 100 ms`],
    ["delay it by a second", `${name}: waits 1000 ms`],
    ...(isReply ? [] : [["deliver it again 400 ms later", `${name}: again after 400 ms`]]),
  ].filter(([, line]) => !runRequest.lines.some(({ text, isOn }) => isOn && withoutDuration(text) === withoutDuration(line)));
}

function serverActions(lane) {
  const name = data.lanes[lane].name, known = serverStateAt(lane, playbackState.now), at = `${name} at ${formatNextMillisecond()}`;
  const { restarts, raft_commands } = initialRunSettings.offered;
  if (known.isDown) return restarts ? [["start it again", `${at}: restart`]] : [];
  return [
    ["crash it", `${at}: crash`],
    restarts && ["crash it for half a second", `${at}: crash for 500 ms`],
    known.isCut ? ["connect it again", `${at}: reconnect`] : ["cut it off", `${at}: cut`],
    ["slow it down for a second", `${at}: slow for 1000 ms`],
    restarts && ["restart it at once", `${at}: restart`],
    raft_commands && ["ask it to write a command", `client at ${formatNextMillisecond()}: calls start ${nextCommand()} on ${name}`],
  ].filter(Boolean);
}

function linkActions(one, other) {
  // A server that is down or cut off has no links, and gets all of them back when it returns.
  if ([one, other].map((lane) => serverStateAt(lane, playbackState.now)).some(({ isDown, isCut }) => isDown || isCut)) return [];
  const actionForDirection = (from, to) => {
    const [a, b] = [data.lanes[from].name, data.lanes[to].name], isCut = isLinkCut(from, to, playbackState.now);
    return [`${isCut ? "restore" : "cut"} ${shortServerName(from)} → ${shortServerName(to)}`, `${a} to ${b} at ${formatNextMillisecond()}: ${isCut ? "reconnect" : "cut"}`];
  };
  return [actionForDirection(one, other), actionForDirection(other, one)];
}

// Returns the next unused command: a, b, c and so on.
const nextCommand = () => String.fromCharCode(97 + (runRequest.lines.filter(({ text }) => text.includes(": calls ")).length % 26));

async function openMenu(event, title, list, details = []) {
  // Without this call, the Enter key that opens the menu would also press its first button.
  event.preventDefault();
  event.stopPropagation();
  setPlaying(false);
  actor = event.currentTarget;
  const offeredActions = await availableActions(list);
  const notes = [!list.length && "No fault would have an effect here.", !offeredActions.length && hasUndo() && "Press undo to try another fault.",
    list.length && isSaved && OTHER_FAULTS_ADVICE];
  actionMenu.replaceChildren(createTextElement("p", title), ...details.map((text) => createTextElement("small", text)), ...offeredActions.map(([words, text]) => {
    const button = createTextElement("button", words);
    button.setAttribute("role", "menuitem");
    button.title = text;
    button.addEventListener("click", () => addLinesAndRun(text));
    return button;
  }), ...notes.filter(Boolean).map((text) => createTextElement("small", text)));
  actionMenu.hidden = false;
  const box = actor.getBoundingClientRect(), left = Math.max(8, Math.min(box.right + 6, window.innerWidth - actionMenu.offsetWidth - 8));
  // If the menu does not fit on the right, open it below, so that it does not hide its target.
  const top = left < box.right ? box.bottom + 6 : box.top;
  actionMenu.style.left = `${left}px`;
  actionMenu.style.top = `${Math.max(8, Math.min(top, window.innerHeight - actionMenu.offsetHeight - 8))}px`;
  actionMenu.querySelector("button")?.focus();
}

function closeMenu() {
  if (actionMenu.hidden) return;
  actionMenu.hidden = true;
  if (actor?.isConnected) actor.focus({ preventScroll: true });
}

actionMenu.addEventListener("keydown", (event) => {
  const buttons = [...actionMenu.querySelectorAll("button")], here = buttons.indexOf(document.activeElement);
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (step) buttons[(here + step + buttons.length) % buttons.length].focus();
  if (event.key === "Escape") closeMenu();
  if (step || event.key === "Escape") event.preventDefault();
  // The diagram's shortcuts must not react to keys that are pressed in the menu.
  event.stopPropagation();
});
document.addEventListener("click", (event) => { if (!actionMenu.contains(event.target)) actionMenu.hidden = true; });

element("ask").addEventListener("submit", (event) => {
  event.preventDefault();
  const clientCall = element("call").value.trim();
  if (clientCall) addLinesAndRun(`${nextExtraClient()} at ${formatNextMillisecond()}: calls ${clientCall}`);
});

// Returns the name of a new client. Each request needs its own, because a client waits for its answer.
function nextExtraClient() {
  const numbers = runRequest.lines.map(({ text }) => /^extra client ?(\d*) at /.exec(text)).filter(Boolean).map(([, number]) => Number(number || 1));
  // The schedule does not yet have the requests whose runs are pending.
  lastExtraClient = Math.max(lastExtraClient, ...numbers) + 1;
  return lastExtraClient === 1 ? "extra client" : `extra client ${lastExtraClient}`;
}
let lastExtraClient = 0;

// --- The end of an arrow in the diagram can be dragged to a later moment ---

// The minimum length of a draggable arrow, in pixels. When zoomed out, every point is close to the
// end of some arrow.
const DRAGGABLE_ARROW_PIXELS_MIN = 16;
// The arrow that is being dragged, or null.
let held = null;

// Returns the draggable arrow whose end is under the pointer, if there is one.
function arrowEndUnderPointer(event) {
  const [px, py] = pointerPositionOnCanvas(event);
  return isSaved ? null
    : nearestWithinReach(arrowsDrawn.filter(({ x0, x1, end }) => end === "head" && x1 - x0 > DRAGGABLE_ARROW_PIXELS_MIN), ({ x1, y1 }) => Math.hypot(x1 - px, y1 - py));
}

// Returns how many milliseconds later the dragged message would arrive.
const draggedDelayMilliseconds = () => Math.round((timeAt(view.left + (held.x1 - GUTTER_WIDTH) / view.scale) - held.time) / 1000);

canvas.addEventListener("pointerdown", (event) => {
  // A second finger cancels the drag and starts to zoom the diagram.
  if (held) pressedPointers.set(held.finger, held.at);
  const grabbedArrow = held || pressedPointers.size ? null : arrowEndUnderPointer(event);
  held = null;
  if (!grabbedArrow) return;
  // Keep the diagram from scrolling during the drag.
  event.stopImmediatePropagation();
  canvas.setPointerCapture(event.pointerId);
  held = { ...grabbedArrow, finger: event.pointerId, at: pointerPositionOnCanvas(event), begin: grabbedArrow.x1, time: timeAt(view.left + (grabbedArrow.x1 - GUTTER_WIDTH) / view.scale), isReply: grabbedArrow.y1 === laneCentreY(messages.from[grabbedArrow.m]) };
}, true);

canvas.addEventListener("pointermove", (event) => {
  if (!held) { canvas.style.cursor = arrowEndUnderPointer(event) ? "ew-resize" : ""; return; }
  event.stopImmediatePropagation();
  held.at = pointerPositionOnCanvas(event);
  held.x1 = Math.max(held.x0 + 1, held.at[0]);
  redraw();
}, true);

canvas.addEventListener("pointerup", (event) => {
  if (!held) return;
  event.stopImmediatePropagation();
  const [name, by, isMoved] = [nameOfMessage(held.m, held.isReply), draggedDelayMilliseconds(), Math.abs(held.x1 - held.begin) > 3];
  held = null;
  if (isMoved) delayMessage(name, by); else handleCanvasClick(event);
  redraw();
}, true);

canvas.addEventListener("pointercancel", () => { held = null; redraw(); });

document.addEventListener("drawn", () => {
  if (held) drawArrow(canvas.getContext("2d"), { ...held, style: colours.ink, width: 2.6 });
});

// Adds `by` milliseconds to the delay of the message `name`. If no delay remains, the schedule line
// with the delay is removed.
const delayMessage = (name, by) => editScheduleAndRun(`${name} arrives ${Math.abs(by)} ms ${by < 0 ? "earlier" : "later"}`, (lines) => {
  const delayLineIndex = lines.findIndex(({ text, isOn }) => isOn && text.startsWith(`${name}: waits `));
  const totalDelayMilliseconds = by + (delayLineIndex < 0 ? 0 : parseFloat(lines[delayLineIndex].text.split(": waits ")[1]));
  if (delayLineIndex >= 0) lines.splice(delayLineIndex, 1);
  if (totalDelayMilliseconds > 0) lines.push({ text: `${name}: waits ${totalDelayMilliseconds} ms`, isOn: true });
});
