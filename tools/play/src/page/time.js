// The moment on the stage. It is a place in the order of events (`plain`), and the same moment as the diagram's cursor.
const stage = { now: 0, playing: false, last: 0 };
// One millisecond of the run, which is how long a message takes without faults, lasts so long on the screen; and any longer time without an event this.
const HOP = 220, PAUSE = 70;
// What only repeats is played so many times faster.
const HURRY = 5;

const speed = () => 2 ** Number(element("speed").value);

// The first event after a moment.
const nextAfter = (moment) => firstNot(COUNT, (at) => plain[at] <= moment);

// How long the time between an event and the one before it lasts on the screen.
function lasting_ms(at) {
  const gap = plain[at] - (plain[at - 1] ?? 0);
  return (gap > TICK ? PAUSE : (gap / TICK) * HOP) / (foldOf[at] >= 0 ? HURRY : 1) / speed();
}

// Where the stage is so many milliseconds of the screen later.
function later(moment, milliseconds) {
  let left = milliseconds;
  for (let at = nextAfter(moment); at < COUNT; at++) {
    const before = plain[at - 1] ?? 0, gap = plain[at] - before || 1, whole = lasting_ms(at);
    const rest = (whole * (plain[at] - moment)) / gap;
    if (rest > left) return moment + (left / whole) * gap;
    left -= rest;
    moment = plain[at];
  }
  return end.plain;
}

function goToMoment(moment) {
  stage.now = Math.max(0, Math.min(end.plain, moment));
  Object.assign(view, { cursor: placeOfTime(stage.now), selected: null, selectedMessage: null });
  const width = (view.width - GUTTER) / view.scale;
  if (view.cursor < view.left || view.cursor > view.left + width * 0.92) {
    view.left = view.cursor - width * 0.15;
    clamp();
    redraw();
  }
  element("moment").textContent = `At ${seconds(stage.now)}`;
  showCursor();
  showStage();
}

// The cursor is an element above the diagram, which need not be drawn again for it.
function showCursor() {
  const left = view.cursor === null ? -1 : x(view.cursor), cursor = element("cursor");
  cursor.hidden = left < GUTTER || left > view.width;
  cursor.style.transform = `translateX(${left.toFixed(1)}px)`;
}
document.addEventListener("drawn", showCursor);

function frame(time) {
  if (!stage.playing) return;
  const passed = Math.min(100, time - stage.last);
  stage.last = time;
  goToMoment(later(stage.now, passed));
  if (stage.now >= end.plain) return setPlaying(false);
  requestAnimationFrame(frame);
}

function setPlaying(playing) {
  if (playing && stage.now >= end.plain) stage.now = 0;
  stage.playing = playing;
  element("play").textContent = playing ? "❚❚ stop" : "▶ play";
  if (!playing) return showState();
  closeActs();
  stage.last = performance.now();
  requestAnimationFrame(frame);
}

// Whatever moves the diagram's cursor moves the stage.
document.addEventListener("moment", () => {
  if (view.cursor === null) return;
  stage.playing = false;
  element("play").textContent = "▶ play";
  stage.now = view.selected === null ? timeAt(view.cursor) : plain[view.selected];
  showCursor();
  showStage();
});
element("play").addEventListener("click", () => setPlaying(!stage.playing));
KEYS[" "] = () => setPlaying(!stage.playing);
