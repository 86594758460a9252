// Gets runs from `lab play`, or, on a saved page, from the data that `pages.rs` has embedded.
/** @typedef {{ answer: Answer, data: Run | null, number?: number }} Outcome On a saved page, `number` identifies the run. */
/** @type {Promise<string[]>} The compressed children of each run, followed by the strings that all runs share. */
const embeddedLines = new Promise((done) => document.addEventListener("DOMContentLoaded", () => done(element("runs").textContent.trimStart().split("\n").slice(0, -1))));
/** @type {any[]} The lines of `embeddedLines` that have been decompressed. */
const decompressedLines = [];
const isSaved = initialRunSettings.isSaved;
document.body.classList.toggle("saved", isSaved);
/** @type {Outcome} */
const firstRun = { answer: initialRunSettings.answer, data };
/** The number of the embedded run that is shown. */
let shownRun = 0;

/** @type {(lines: Line[], signal?: AbortSignal) => Promise<Outcome>} */
const runSchedule = (lines, signal) => (isSaved ? findRunInSavedPage(lines) : fetchRunFromServer(lines, signal));

// Tells the reader of a saved page how to try faults that it does not contain.
const OTHER_FAULTS_ADVICE = `To try any other fault: make play${initialRunSettings.test.startsWith("TestPlay") ? `-${initialRunSettings.part}` : ` TEST=${initialRunSettings.part === "raft1" ? "raft1/" : ""}${initialRunSettings.test}`} SEED=${initialRunSettings.seed}`;

// Sends a request to `lab play`, and returns its response. Throws an error with a message for the
// user if the request fails.
/** @type {(route: string, body: string, signal?: AbortSignal) => Promise<Response>} */
async function post(route, body, signal) {
  const response = await fetch(route, { method: "POST", body, signal }).catch((error) => {
    throw signal?.aborted ? error : new Error("`lab play` has exited");
  });
  if (!response.ok) throw new Error(await response.text());
  return response;
}

/** Yields the update in each line of a response. @type {(response: Response) => AsyncGenerator<any>} */
async function* updatesOf(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = part.value.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop();
    yield* lines.map((text) => JSON.parse(text));
  }
}

const fetchRunFromServer = async (lines, signal) => (await post("run", requestBodyOf(lines), signal)).json();

// Looks up the run with this schedule among the runs that are embedded in a saved page.
async function findRunInSavedPage(lines) {
  const path = await pathToEmbeddedRun(lines);
  if (!path) throw new Error(`this saved page does not contain a run with that schedule. ${OTHER_FAULTS_ADVICE}`);
  const news = path.reduce((parent, { runs, at }) => rebuildRunFromDifference(parent, runs, at), firstRun);
  const sharedStrings = path.length ? await decompressEmbeddedLine((await embeddedLines).length - 1) : {};
  const recorded = [...enabledLineTexts(parseScheduleLines(initialRunSettings.schedule)), ...path.flatMap(({ texts }) => texts)];
  const results = news.answer.results.map((result, place) => ({ ...result, line: recorded[place] }));
  return { answer: { ...news.answer, results }, data: { ...news.data, ...sharedStrings }, number: path.at(-1)?.number ?? 0 };
}
/** @type {(lines: Line[]) => string[]} */
const enabledLineTexts = (lines) => lines.filter(({ isOn }) => isOn).map(({ text }) => text);
const isRunInSavedPage = async (lines) => (await pathToEmbeddedRun(lines)) !== null;

// Returns the children that lead from the first run to the run with this schedule, or null if the
// page lacks that run.
async function pathToEmbeddedRun(lines) {
  const [wanted, first] = [lines, parseScheduleLines(initialRunSettings.schedule)].map((some) => new Set(enabledLineTexts(some)));
  return [...first].every((text) => wanted.has(text)) ? pathWithAddedLines(0, [...wanted].filter((text) => !first.has(text))) : null;
}

// Returns the children that add all of the `wanted` lines, in any order, to the run with this
// `number`. Returns null if there are none.
async function pathWithAddedLines(number, wanted) {
  if (!wanted.length) return [];
  const { first, lines, runs } = await childRunsOf(number);
  for (const [at, added] of lines.entries()) {
    const texts = added.split("\n").filter(Boolean);
    if (!texts.every((text) => wanted.includes(text))) continue;
    const rest = await pathWithAddedLines(first + at, wanted.filter((text) => !texts.includes(text)));
    if (rest) return [{ runs, at, texts, number: first + at }, ...rest];
  }
  return null;
}

// Returns the children of an embedded run, which are the runs that add a fault or a step to its
// schedule.
/** @type {(number: number) => Promise<{ first: number, lines: string[], runs: any }>} */
const childRunsOf = async (number) => (number < (await embeddedLines).length - 1 && (await embeddedLines)[number] ? decompressEmbeddedLine(number) : { first: 0, lines: [], runs: null });

// Decompresses and parses one line of the embedded data, and caches the result.
async function decompressEmbeddedLine(place) {
  const openDecompressedStream = async () => (await fetch(`data:;base64,${(await embeddedLines)[place]}`)).body.pipeThrough(new DecompressionStream("deflate-raw"));
  return decompressedLines[place] ??= await new Response(await openDecompressedStream()).json();
}
// Decompress the children of the first run now, so that the first click is fast.
childRunsOf(0);

// Rebuilds one run from its difference to its parent. A list is stored as the lengths of the common
// prefix and suffix, followed by the items between them.
function rebuildRunFromDifference(before, packed, at) {
  if (!Array.isArray(packed)) return Object.fromEntries(Object.entries(packed).map(([name, values]) => [name, rebuildRunFromDifference(before[name], values, at)]));
  if (!Array.isArray(before) || !Array.isArray(packed[at])) return packed[at];
  const [first, last, ...own] = packed[at];
  return [...before.slice(0, first), ...own, ...before.slice(before.length - last)];
}

// Returns those of the menu actions `acts` that are available. A saved page contains runs only for
// certain times and messages, so it moves each action to the next of those, or else to the last one.
// The label then names the other time or message.
async function availableActions(acts) {
  if (!isSaved) return acts;
  const { lines } = await childRunsOf(shownRun);
  return acts.flatMap(([words, text]) => {
    const requestedAction = splitNumberFromLine(text), alike = lines.filter((line) => splitNumberFromLine(line).rest === requestedAction.rest);
    const found = alike.find((line) => splitNumberFromLine(line).number >= requestedAction.number) ?? alike.at(-1);
    return found ? [[found === text ? words : labelOfSubstitute(words, found), found]] : [];
  });
}

// Returns the label for a line that replaces the one that `words` describes.
/** @type {(words: string, line: string) => string} */
function labelOfSubstitute(words, line) {
  const [, message] = /^((?:reply to )?\w+ \d+) from /.exec(line) ?? [];
  return message ? `${words.replace(/\bit\b/, "a similar one")} (${message})` : `${words} (at ${formatSeconds(splitNumberFromLine(line).number * 1000)})`;
}

// Splits a schedule line into its number (a time or a message number) and the remaining text.
function splitNumberFromLine(text) {
  const pattern = /(?<= at )\d+(?= ms: )|(?<=^(?:reply to )?\w+ )\d+(?= from )/;
  return { number: Number(pattern.exec(text)?.[0]), rest: text.replace(pattern, "") };
}
