// Starts the page. The diagram's scripts have already loaded the run.
//
// Returns the time in the run that the page shows when it opens.
function initialDisplayTime() {
  if (initialRunSettings.moment !== undefined) return initialRunSettings.moment;
  const secondsFromUrl = new URLSearchParams(location.hash.slice(1)).get("t");
  if (secondsFromUrl) return Number(secondsFromUrl) * 1e6;
  if (data.suspects.length) return plain[data.suspects[0].at];
  // Show the first message in flight after the schedule's first timed line, or after the first
  // election.
  const timedLineMatch = runRequest.lines.map(({ text }) => / at (\d+) ms: /.exec(text)).find(Boolean);
  const startEventIndex = ev.t.findIndex((time, at) => (timedLineMatch ? time >= Number(timedLineMatch[1]) * 1000 : isElection(at)));
  const messageIndex = startEventIndex < 0 ? -1 : messages.send.findIndex((at, one) => at >= startEventIndex && messages.deliver[one] >= 0);
  return messageIndex < 0 ? 0 : (plain[messages.send[messageIndex]] + plain[messages.deliver[messageIndex]]) / 2;
}

const EXAMPLE_REQUESTS = { 2: "start a", raft1: "start a", 3: "put x 1", "4A": "join 1", "4B": "put x 1" };
element("call").value = EXAMPLE_REQUESTS[initialRunSettings.part] ?? EXAMPLE_REQUESTS[initialRunSettings.part[0]] ?? "";

// Gives the diagram the height that remains below the stage (the picture of the servers).
function fitDiagramBelowStage() {
  updateLogCellsPerRow();
  document.body.dataset.room = String(Math.max(150, window.innerHeight - element("ring").offsetHeight - 250));
  layOutLanes();
}
window.addEventListener("resize", () => { fitDiagramBelowStage(); drawn = ""; redraw(); showStage(); });

indexRunEvents();
buildStage();
fitDiagramBelowStage();
// A link such as `#t=1.2&span=0.5` chooses its own zoom level.
if (location.hash.includes("span=")) showMomentFromUrl(); else showWholeRun();
if (answer.error) element("outcome").textContent = answer.error[1];
else recordTriedSchedule(initialRunSettings.chance ? `random faults of seed ${initialRunSettings.seed}` : runRequest.lines.length ? "the initial schedule" : "no faults", data, null);
if (initialRunSettings.chance) element("empty").textContent = `This run repeats the ${initialRunSettings.chance} random decisions that the test made, such as which messages are lost. To add a fault, click a server or a message.`;
showTitleAndDescription();
showSchedule();
goToMoment(initialDisplayTime());
// When this page is embedded in the documentation, only the picture of the servers fits, so offer a
// link to the full page.
element("alone").hidden = window === window.top;
element("alone").href = location.href;
if (!isSaved) pollForRebuilds();
document.body.dataset.stage = "ready";
