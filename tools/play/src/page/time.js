// Plays the run as an animation. `stage.now` is the time that is shown, on the same scale as the
// event times in `plain`. It always matches the diagram's cursor.
const playbackState = { now: 0, playing: false, last: 0 };
// Durations of the animation in milliseconds. One millisecond of the run (a message's usual delay)
// is played in MESSAGE_HOP_MILLISECONDS, and any longer gap between events is played in
// LONG_GAP_MILLISECONDS.
const MESSAGE_HOP_MILLISECONDS = 220, LONG_GAP_MILLISECONDS = 70;
// Repetitive periods are played this many times faster.
const REPETITION_SPEEDUP = 5;

const speed = () => 2 ** Number(element("speed").value);

// Returns the first event after a time.
const firstEventAfter = (moment) => firstIndexWhereFalse(COUNT, (at) => plain[at] <= moment);

// Returns how many milliseconds of animation the gap before the event `at` takes.
function animationMillisecondsBeforeEvent(at) {
  const gap = plain[at] - (plain[at - 1] ?? 0);
  return (gap > CLOCK_TICK_MICROS ? LONG_GAP_MILLISECONDS : (gap / CLOCK_TICK_MICROS) * MESSAGE_HOP_MILLISECONDS) / (foldOf[at] >= 0 ? REPETITION_SPEEDUP : 1) / speed();
}

// Returns the time in the run that playback reaches from `moment` after this many milliseconds of
// animation.
function timeAfterPlayback(moment, milliseconds) {
  let left = milliseconds;
  for (let at = firstEventAfter(moment); at < COUNT; at++) {
    const previousEventTime = plain[at - 1] ?? 0, gap = plain[at] - previousEventTime || 1, whole = animationMillisecondsBeforeEvent(at);
    const millisecondsToEvent = (whole * (plain[at] - moment)) / gap;
    if (millisecondsToEvent > left) return moment + (left / whole) * gap;
    left -= millisecondsToEvent;
    moment = plain[at];
  }
  return end.plain;
}

function goToMoment(moment) {
  playbackState.now = Math.max(0, Math.min(end.plain, moment));
  Object.assign(view, { cursor: positionOfTime(playbackState.now), selected: null, selectedMessage: null });
  const width = (view.width - GUTTER_WIDTH) / view.scale;
  if (view.cursor < view.left || view.cursor > view.left + width * 0.92) {
    view.left = view.cursor - width * 0.15;
    clampScrollPosition();
    redraw();
  }
  element("moment").textContent = `At ${formatSeconds(playbackState.now)}`;
  element("what").replaceChildren();
  showCursor();
  showStage();
}

// The cursor is a separate element, so moving it does not redraw the diagram.
function showCursor() {
  const left = view.cursor === null ? -1 : x(view.cursor), cursor = element("cursor");
  cursor.hidden = left < GUTTER_WIDTH || left > view.width;
  cursor.style.transform = `translateX(${left.toFixed(1)}px)`;
}
document.addEventListener("drawn", showCursor);

// Advances playback by one animation frame.
function playAnimationFrame(time) {
  if (!playbackState.playing) return;
  const elapsedMilliseconds = Math.min(100, time - playbackState.last);
  playbackState.last = time;
  // Stop for a choice, because it changes everything that follows.
  const choiceTime = timeOfNextChoice(), stopTime = playbackState.now < choiceTime ? Math.min(choiceTime, end.plain) : end.plain;
  goToMoment(Math.min(stopTime, timeAfterPlayback(playbackState.now, elapsedMilliseconds)));
  if (playbackState.now >= stopTime) return setPlaying(false);
  requestAnimationFrame(playAnimationFrame);
}

function setPlaying(playing) {
  if (playing && playbackState.now >= end.plain) playbackState.now = 0;
  playbackState.playing = playing;
  element("play").textContent = playing ? "❚❚ stop" : "▶ play";
  if (!playing) return updateStatePanel();
  closeMenu();
  playbackState.last = performance.now();
  requestAnimationFrame(playAnimationFrame);
}

// Moving the diagram's cursor stops playback, and shows the servers at the cursor's time.
document.addEventListener("moment", () => {
  if (view.cursor === null) return;
  playbackState.playing = false;
  element("play").textContent = "▶ play";
  playbackState.now = view.selected === null ? timeAt(view.cursor) : plain[view.selected];
  showCursor();
  showStage();
});
element("play").addEventListener("click", () => setPlaying(!playbackState.playing));
KEYBOARD_SHORTCUTS[" "] = () => setPlaying(!playbackState.playing);
