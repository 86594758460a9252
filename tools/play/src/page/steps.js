// Shows the description of the run, and the choices of a schedule that is played step by step.
/** @typedef {{ text: string, schedule: string, start_ms: number, next: Step[] }} Step One step of a schedule, as parsed by `steps.rs`. */

/** Splits a description into sentences, of which the first is its title. @type {(text: string) => string[]} */
const splitIntoSentences = (text) => text.split(/(?<=[.?!]) (?=\S)/);

// Returns the last step whose lines are all in the schedule.
/** @type {(step?: Step) => Step} */
function currentStep(step = initialRunSettings.outline) {
  const isDone = (next) => parseScheduleLines(next.schedule).every(({ text, isOn }) => !isOn || runRequest.lines.some((one) => one.isOn && one.text === text));
  const next = step.next.find(isDone);
  return next ? currentStep(next) : step;
}

// Returns the time just before the reader's next choice takes effect, or Infinity if there is none.
const timeOfNextChoice = () => Math.min(...currentStep().next.map(({ start_ms }) => start_ms * 1000 - 1));

function showSteps() {
  const step = currentStep(), [title, ...text] = splitIntoSentences(step.text);
  element("steps").hidden = !initialRunSettings.outline.next.length;
  element("step").replaceChildren(createTextElement("b", step === initialRunSettings.outline ? "" : title), ` ${step === initialRunSettings.outline ? "" : text.join(" ")}`);
  element("choices").replaceChildren(...step.next.map((next) => {
    const button = createTextElement("button", splitIntoSentences(next.text)[0]);
    button.addEventListener("click", () => addLinesAndRun(button.textContent, parseScheduleLines(next.schedule)));
    return button;
  }));
}

// Uses the description's first sentence as the title. Without a description, the title stays the
// test's name.
function showTitleAndDescription() {
  const [title, ...text] = splitIntoSentences(initialRunSettings.outline.text);
  if (title) element("title").textContent = document.title = title.replace(/\.$/, "");
  element("about").textContent = text.join(" ");
}
