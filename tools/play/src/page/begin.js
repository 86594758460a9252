// The first picture. The diagram has begun already, and knows the run.
function firstMoment() {
  if (played.moment !== undefined) return played.moment;
  const wished = new URLSearchParams(location.hash.slice(1)).get("t");
  if (wished) return Number(wished) * 1e6;
  if (data.suspects.length) return plain[data.suspects[0].at];
  // What the schedule says first has happened, or else somebody leads; and a message is on its way.
  const said = order.lines.map(({ text }) => / at (\d+) ms: /.exec(text)).find(Boolean);
  const begin = ev.t.findIndex((time, at) => (said ? time >= Number(said[1]) * 1000 : isElection(at)));
  const m = begin < 0 ? -1 : messages.send.findIndex((at, one) => at >= begin && messages.deliver[one] >= 0);
  return m < 0 ? 0 : (plain[messages.send[m]] + plain[messages.deliver[m]]) / 2;
}

const ASKS = { 2: "start a", 3: "put x 1", "4A": "join 1", "4B": "put x 1" };
element("call").value = ASKS[played.part] ?? ASKS[played.part[0]] ?? "";

// The diagram has the height that the stage leaves it.
function makeRoom() {
  measureLogs();
  document.body.dataset.room = String(Math.max(150, window.innerHeight - element("ring").offsetHeight - 250));
  layLanes();
}
window.addEventListener("resize", () => { makeRoom(); drawn = ""; redraw(); showStage(); });

study();
buildStage();
makeRoom();
// `#t=1.2&span=0.5` has come near already.
if (location.hash.includes("span=")) followLink(); else fit();
if (answer.error) element("outcome").textContent = answer.error[1];
else remember(played.chance ? `chance decides, by seed ${played.seed}` : order.lines.length ? "as it was opened" : "no faults", data, null);
if (played.chance) element("empty").textContent = `Chance has decided ${played.chance} things. What you do comes on top: click on a server or on a message.`;
introduce();
showLines();
goToMoment(firstMoment());
// In a chapter there is room for the stage only.
element("alone").hidden = window === window.top;
element("alone").href = location.href;
if (!isSaved) followCode();
document.body.dataset.stage = "ready";
