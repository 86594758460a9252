// Starts the page. The diagram's scripts have already loaded the run.
//
// Returns the time in the run that the page shows when it opens.
function initialDisplayTime() {
  const secondsFromUrl = new URLSearchParams(location.hash.slice(1)).get("t");
  if (secondsFromUrl) return Number(secondsFromUrl) * 1e6;
  if (initialRunSettings.moment !== null) return initialRunSettings.moment;
  if (data.suspects.length) return plain[data.suspects[0].at];
  // Show the first message in flight after the schedule's first timed line, or after the first
  // election.
  const timedLineMatch = runRequest.lines.map(({ text }) => / at (\d+) ms: /.exec(text)).find(Boolean);
  const startEventIndex = ev.t.findIndex((time, at) => (timedLineMatch ? time >= Number(timedLineMatch[1]) * 1000 : isElection(at)));
  const messageIndex = startEventIndex < 0 ? -1 : messages.send.findIndex((at, one) => at >= startEventIndex && messages.deliver[one] >= 0);
  return messageIndex < 0 ? 0 : (plain[messages.send[messageIndex]] + plain[messages.deliver[messageIndex]]) / 2;
}

const EXAMPLE_REQUESTS = { 2: "start a", raft1: "start a", 3: "put x 1", "4A": "join 3", "4B": "put a 1" };
element("call").value = EXAMPLE_REQUESTS[initialRunSettings.part] ?? EXAMPLE_REQUESTS[initialRunSettings.part[0]] ?? "";
element("ask").hidden = !initialRunSettings.offered.requests;

// Gives the diagram the height that remains below the stage (the picture of the servers).
function fitDiagramBelowStage() {
  updateLogCellsPerRow();
  document.body.dataset.room = String(Math.max(150, window.innerHeight - element("ring").offsetHeight - 250));
  layOutLanes();
}
window.addEventListener("resize", () => { fitDiagramBelowStage(); drawn = ""; redraw(); showStage(); });

// Follows the theme of the book, which sends it to the pages that it embeds.
window.addEventListener("message", ({ source, data: message }) => { if (source === window.parent && "isDark" in Object(message)) setDarkTheme(Boolean(message.isDark)); });
document.addEventListener("theme", () => { clearStage(); showStage(); });

// Brings back the schedules that were tried before a reload, and runs the one that was shown.
async function restoreTriedSchedules(stored) {
  triedSchedules.splice(0, Infinity, ...stored.triedSchedules);
  ({ current, visits, buildNumber, isCodeBuilt } = stored);
  // The first run has replaced them in the storage, and the user may reload again at once.
  storeTriedSchedules();
  await enqueue(() => runTriedSchedule(stored.current));
}

const storedSchedules = isSaved ? null : loadTriedSchedules(), randomDecisionCount = initialRunSettings.randomDecisions.split("\n").length - 1;
stageFacts = answer.stage;
indexRunEvents();
buildStage();
fitDiagramBelowStage();
// A link such as `#t=1.2&span=0.5` chooses its own zoom level.
if (location.hash.includes("span=")) showMomentFromUrl(); else showWholeRun();
recordTriedSchedule(randomDecisionCount ? `random faults of seed ${initialRunSettings.seed}` : runRequest.lines.length ? "the initial schedule" : "no faults", buildNumber);
if (randomDecisionCount) element("empty").textContent = `This run repeats the ${randomDecisionCount} random decisions that the test made, such as which messages are lost. To add a fault, click a server or a message.`;
showTitleAndDescription();
showSchedule();
goToMoment(initialDisplayTime());
// When this page is embedded in the documentation, only the picture of the servers fits, so offer a
// link to the full page.
element("alone").hidden = window === window.top;
element("alone").href = location.href;
(async () => {
  if (storedSchedules) await restoreTriedSchedules(storedSchedules);
  if (!isSaved) pollForRebuilds();
  else if (!(await childRunsOf(0)).lines.length) element("empty").textContent = `This page contains only one run. ${OTHER_FAULTS_ADVICE}`;
  document.body.dataset.stage = "ready";
})();
