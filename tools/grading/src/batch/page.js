// A click on a column's heading sorts the table by that column. Numbers are compared by value, and
// other cells as text.
for (const head of document.querySelectorAll('th')) {
  let down = false;
  head.onclick = () => {
    const body = head.closest('table').tBodies[0], column = head.cellIndex;
    const cellText = row => row.cells[column].textContent;
    const compareText = (a, b) =>
      cellText(a).localeCompare(cellText(b), undefined, { numeric: true });
    const cellNumber = row => parseFloat(cellText(row));
    const compareNumbers = (a, b) =>
      isNaN(cellNumber(a) - cellNumber(b)) ? compareText(a, b) : cellNumber(a) - cellNumber(b);
    const rows = [...body.rows].sort(column === 0 ? compareText : compareNumbers);
    body.replaceChildren(...(down ? rows.reverse() : rows));
    down = !down;
  };
}
