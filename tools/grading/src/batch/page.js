// A click on a column's heading sorts the table by that column. Numbers are compared by value, and
// other cells as text.
for (const head of document.querySelectorAll('th')) {
  let down = false;
  head.onclick = () => {
    const body = head.closest('table').tBodies[0], at = head.cellIndex;
    const value = row => row.cells[at].textContent;
    const order = (a, b) => value(a).localeCompare(value(b), undefined, { numeric: true });
    const number = row => parseFloat(value(row));
    const numbers = (a, b) => isNaN(number(a) - number(b)) ? order(a, b) : number(a) - number(b);
    const rows = [...body.rows].sort(at === 0 ? order : numbers);
    body.replaceChildren(...(down ? rows.reverse() : rows));
    down = !down;
  };
}
