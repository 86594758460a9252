// Where runs come from: `lab play` does them, or the page has them in itself, as `pages.rs` writes them.
/** @typedef {{ answer: Answer, data: Run | null, number?: number }} Outcome Also which run it is, if the page has it in itself. */
/** @type {Promise<string[]>} What each run is followed by, compressed; the last line has what all of them say. The stage is there before them. */
const kept = new Promise((done) => document.addEventListener("DOMContentLoaded", () => done(element("runs").textContent.trimStart().split("\n").slice(0, -1))));
/** @type {any[]} The same, as it was needed. */
const opened = [];
const isSaved = played.isSaved;
document.body.classList.toggle("saved", isSaved);
/** @type {Outcome} */
const firstRun = { answer: played.answer, data };
/** Which of them is shown. */
let shownRun = 0;

/** @type {(lines: Line[]) => Promise<Outcome>} */
const runBy = (lines) => (isSaved ? fromPage(lines) : fromServer(lines));

// What the page cannot do.
const ELSEWHERE = `Any other fault, at any moment: make play${played.test.startsWith("TestPlay") ? `-${played.part}` : ` TEST=${played.test}`} SEED=${played.seed}`;

async function fromServer(lines) {
  const response = await fetch("run", { method: "POST", body: bodyOf(lines) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

async function fromPage(lines) {
  const texts = (some) => some.filter(({ isOn }) => isOn).map(({ text }) => text), [wanted, first] = [texts(lines), texts(linesOf(played.schedule))];
  const found = first.every((text) => wanted.includes(text)) && await runAfter(0, firstRun, wanted.filter((text) => !first.includes(text)));
  if (!found) throw new Error(`it is not on this page. ${ELSEWHERE}`);
  const said = found.number ? await openLine((await kept).length - 1) : {};
  return { answer: found.news.answer, data: { ...found.news.data, ...said }, number: found.number };
}

// The run in which all this happens too, whatever was wished for first; null: it is not on this page.
async function runAfter(number, news, wanted) {
  if (!wanted.length) return { number, news };
  const { first, lines, runs } = await followersOf(number);
  for (const [at, added] of lines.entries()) {
    const texts = added.split("\n");
    if (!texts.every((text) => wanted.includes(text))) continue;
    const found = await runAfter(first + at, unpacked(news, runs, at), wanted.filter((text) => !texts.includes(text)));
    if (found) return found;
  }
  return null;
}

/** @type {(number: number) => Promise<{ first: number, lines: string[], runs: any }>} */
const followersOf = async (number) => (number < (await kept).length - 1 && (await kept)[number] ? openLine(number) : { first: 0, lines: [], runs: null });

async function openLine(place) {
  const read = async () => (await fetch(`data:;base64,${(await kept)[place]}`)).body.pipeThrough(new DecompressionStream("deflate-raw"));
  return opened[place] ??= await new Response(await read()).json();
}
// The first click finds them open.
followersOf(0);

// One of the runs that are packed together: of a list, so many items at its beginning and at its end are as in the run before.
function unpacked(before, packed, at) {
  if (!Array.isArray(packed)) return Object.fromEntries(Object.entries(packed).map(([name, values]) => [name, unpacked(before[name], values, at)]));
  if (!Array.isArray(before) || !Array.isArray(packed[at])) return packed[at];
  const [first, last, ...own] = packed[at];
  return [...before.slice(0, first), ...own, ...before.slice(before.length - last)];
}

// What of these acts can be seen on this page: now, or at the next moment for which it has a run, or at the last one.
async function offered(acts) {
  if (!isSaved) return acts;
  const { lines } = await followersOf(shownRun);
  return acts.flatMap(([words, text]) => {
    const wish = numbered(text), alike = lines.filter((line) => numbered(line).rest === wish.rest);
    const found = alike.find((line) => numbered(line).number >= wish.number) ?? alike.at(-1);
    return found ? [[words, found]] : [];
  });
}

// A line without the moment, or the number of its message, that it names.
function numbered(text) {
  const [number] = /(?<= at )\d+(?= ms: )|(?<=^(?:reply to )?\w+ )\d+(?= from )/.exec(text) ?? [""];
  return { number: Number(number), rest: text.replace(number, "") };
}
