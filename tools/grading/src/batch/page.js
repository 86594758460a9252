// Sorts each table by a column, and filters the rows of the main table. The choices are kept in the
// page's address, which the Back button restores. Session storage is unreliable for local files.
const choices = { filter: '', orders: {} };
// An address without valid choices leaves the defaults.
try { Object.assign(choices, JSON.parse(decodeURIComponent(location.hash.slice(1)))); } catch {}
const saveChoices = () =>
  history.replaceState(null, '', `#${encodeURIComponent(JSON.stringify(choices))}`);

// Empty cells come last in both directions.
const collator = new Intl.Collator(undefined, { numeric: true });
function sortTable(table, { heading, isDescending }) {
  const heads = [...table.tHead.rows[0].cells];
  const head = heads.find(one => one.textContent === heading);
  if (!head) return;
  const compare = head.classList.contains('number') ? (a, b) => a - b : collator.compare;
  const body = table.tBodies[0], sign = isDescending ? -1 : 1;
  const rows = [...body.rows].map(row => [row.cells[head.cellIndex].textContent, row]);
  rows.sort(([a], [b]) => (a === '') - (b === '') || sign * compare(a, b));
  body.replaceChildren(...rows.map(([, row]) => row));
  heads.forEach(one => one.removeAttribute('aria-sort'));
  head.setAttribute('aria-sort', isDescending ? 'descending' : 'ascending');
}

for (const table of document.querySelectorAll('table')) {
  if (choices.orders[table.id]) sortTable(table, choices.orders[table.id]);
  for (const head of table.tHead.rows[0].cells) {
    head.onclick = () => {
      const isDescending = head.getAttribute('aria-sort') === 'ascending';
      choices.orders[table.id] = { heading: head.textContent, isDescending };
      sortTable(table, choices.orders[table.id]);
      saveChoices();
    };
  }
}

// A row is shown if its cells or its keywords contain every word of the filter, ignoring case and
// accents.
const simplify = text => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase();
const filter = document.getElementById('filter');
const searched = [...document.querySelector('table').tBodies[0].rows]
  .map(row => [row, [...row.cells].map(cell => cell.textContent).concat(row.dataset.keywords)])
  .map(([row, texts]) => [row, simplify(texts.join(' '))]);
function applyFilter() {
  const words = simplify(filter.value).split(/\s+/);
  for (const [row, text] of searched) row.hidden = !words.every(word => text.includes(word));
  const count = searched.filter(([row]) => !row.hidden).length;
  document.getElementById('shown').textContent = `${count} of ${searched.length} rows`;
}
filter.value = choices.filter;
filter.oninput = () => {
  choices.filter = filter.value;
  applyFilter();
  saveChoices();
};
applyFilter();
