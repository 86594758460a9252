// Hands out the displayed run as a command, a schedule, a page or a test.

/** @type {(name: string, text: string, type: string) => void} */
function download(name, text, type) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([text], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 1000);
}

// Does `work` once the pending changes have run, and shows the text that it returns, or why it failed.
/** @type {(work: () => Promise<string>) => Promise<void>} */
async function keepAndReport(work) {
  await enqueue(() => {});
  try {
    if (document.body.classList.contains("outdated")) throw new Error(element("outcome").textContent);
    Object.assign(element("kept"), { textContent: await work(), className: "" });
  } catch (error) {
    Object.assign(element("kept"), { textContent: error.name === "AbortError" ? "" : `Not saved: ${error.message}`, className: "failed" });
  }
}

// Removes the reason why an earlier run was not saved.
function forgetFailureToSave() {
  if (element("kept").className === "failed") Object.assign(element("kept"), { textContent: "", className: "" });
}

// The test's own random decisions belong to the run as much as the user's lines do.
const fullSchedule = () => formatScheduleLines(runRequest.lines) + initialRunSettings.randomDecisions;
/** @type {(file: string) => string} */
const replayCommand = (file) => `${initialRunSettings.testCommand} ARGS='--schedule ${file}'`;

// A copied command writes its schedule into `target`, where it overwrites none of the user's files.
const COPIED_SCHEDULE_FILE = "target/copied.schedule";
element("copy").addEventListener("click", () => keepAndReport(async () => {
  await navigator.clipboard.writeText(`mkdir -p target && cat > ${COPIED_SCHEDULE_FILE} <<'END'\n${fullSchedule()}END\n${replayCommand(COPIED_SCHEDULE_FILE)}\n`);
  return "Copied. Paste it into a terminal in your workspace.";
}));

element("save").addEventListener("click", () => keepAndReport(async () => {
  const file = `${initialRunSettings.test}.schedule`;
  download(file, `# ${replayCommand(file)}\n${fullSchedule()}`, "text/plain");
  return "";
}));

/** @type {AbortController | null} Cancels the building of a page. */
let savingPage = null;

// Saves a page that opens with the displayed run, and on which a reader can add this many faults.
/** @type {(faults: number) => Promise<string>} */
async function savePage(faults) {
  savingPage?.abort();
  savingPage = new AbortController();
  const body = requestBodyOf(runRequest.lines, { faults, moment: playbackState.now, description: currentStep().text });
  const stop = createTextElement("button", "stop"), progress = createTextElement("span", "Running … ");
  stop.addEventListener("click", () => savingPage.abort());
  forgetFailureToSave();
  element("kept").replaceChildren(progress, stop);
  for await (const { done, all, page, failed } of updatesOf(await post("page", body, savingPage.signal))) {
    if (failed) throw new Error(failed);
    if (page) {
      download(`${initialRunSettings.test}.html`, page, "text/html");
      return `Saved as ${initialRunSettings.test}.html.`;
    }
    progress.textContent = `Running every fault: ${done} of ${all} `;
  }
  throw new Error("`lab play` has exited");
}
element("save-page").addEventListener("click", () => keepAndReport(() => savePage(0)));
element("save-all").addEventListener("click", () => keepAndReport(() => savePage(1)));

// Asks for a name before the run is saved as a test.
const testNameForm = element("naming"), testName = element("test-name");
let isSavingTest = false;
element("save-test").addEventListener("click", () => {
  testNameForm.hidden = !testNameForm.hidden;
  testName.value ||= lastItem(runRequest.lines)?.text.split(": ").pop().slice(0, testName.maxLength) ?? "no faults";
  testName.select();
});
testNameForm.addEventListener("submit", (event) => {
  event.preventDefault();
  // A second Enter must not save the test again.
  if (testNameForm.hidden || isSavingTest) return;
  isSavingTest = true;
  keepAndReport(async () => {
    const command = await (await post("test", requestBodyOf(runRequest.lines, { name: testName.value }))).text();
    testNameForm.hidden = true;
    return `Saved. To run it: ${command}`;
  }).finally(() => { isSavingTest = false; });
});
