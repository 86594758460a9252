let foldsDrawn = [];

// Draws a folded period as its duration and its number of events, instead of its arrows.
function drawFolds(pen, range) {
  foldsDrawn = [];
  if (!view.fold) return;
  for (const fold of data.folds) {
    const [from, to] = [positionOfEvent(Math.max(0, fold.from - 1)), positionOfEvent(fold.to)];
    if (to < range.from || from > range.to) continue;
    const left = Math.max(x(from), GUTTER_WIDTH), right = Math.min(x(to), view.width), room = right - left - 10;
    pen.fillStyle = colours.panel;
    pen.globalAlpha = 0.86;
    pen.fillRect(left, AXIS_HEIGHT, right - left, view.height);
    pen.globalAlpha = 1;
    pen.strokeStyle = colours.soft;
    pen.setLineDash([2, 4]);
    pen.strokeRect(left + 0.5, AXIS_HEIGHT, right - left - 1, view.height - AXIS_HEIGHT - 8);
    pen.setLineDash([]);
    pen.fillStyle = colours.ink;
    pen.textAlign = "left";
    const lines = linesThatFit(pen, fold.text, room), rowsMax = Math.max(1, Math.floor((view.height - AXIS_HEIGHT - 16) / 16));
    if (lines.length > rowsMax) lines.splice(rowsMax - 1, Infinity, "…");
    lines.forEach((text, row) => pen.fillText(text, left + 5, AXIS_HEIGHT + 14 + row * 16));
    foldsDrawn.push({ left, right, fold });
  }
}

// Wraps text to this width. Returns a symbol instead if a line would fit only a few letters.
function linesThatFit(pen, text, room) {
  if (room < 50) return room > 8 ? ["⋮"] : [];
  const lines = [""];
  for (const word of text.split(" ").flatMap((word) => piecesThatFit(pen, word, room))) {
    const extendedLine = `${lines.at(-1)} ${word}`.trim();
    if (pen.measureText(extendedLine).width <= room) lines[lines.length - 1] = extendedLine; else lines.push(word);
  }
  return lines;
}

// Split a word that is wider than the line.
function piecesThatFit(pen, word, room) {
  const pieces = [""];
  for (const letter of word) {
    const extendedPiece = pieces.at(-1) + letter;
    if (pen.measureText(extendedPiece).width <= room) pieces[pieces.length - 1] = extendedPiece; else pieces.push(letter);
  }
  return pieces;
}
