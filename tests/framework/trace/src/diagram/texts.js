// Places labels in the diagram. A label that would cover something else is omitted.

// The term labels of the leaders' bars. `drawTerms` puts each at a position without marks, or omits
// it if there is no room.
let terms = [];
function drawTerms(pen) {
  pen.fillStyle = colours.ink;
  pen.textAlign = "left";
  for (const { lane, text, left, right } of terms) {
    const pixelWidth = pen.measureText(text).width;
    let from = left;
    for (const mark of marksDrawn) if (ev.lane[mark.at] === lane && mark.x + MARK_SIZE > from && mark.x - MARK_SIZE < from + pixelWidth) from = mark.x + MARK_SIZE + 2;
    if (from + pixelWidth < Math.min(right, view.width)) pen.fillText(text, from, laneCentreY(lane) + 0.5);
  }
}

// Draws text at the left end of a bar's visible part.
function drawTextInsideBar(pen, text, left, width, y) {
  pen.fillStyle = colours.ink;
  pen.textAlign = "left";
  const textX = Math.max(left, GUTTER_WIDTH) + 5;
  if (textX + pen.measureText(text).width < left + width) pen.fillText(text, textX, y + 0.5);
}

// Draws the labels of a lane's marks, the most important first. Marks whose labels do not fit get
// them when the user zooms in.
function drawCaptions(pen, lane, chosen) {
  pen.font = FONT_SMALL;
  pen.textAlign = "left";
  const rowOffsets = laneHeight[lane] > 76 ? [-16, -29, 17, 30] : laneHeight[lane] > 44 ? [-14, 15] : [-11];
  // Keep labels out of folded periods, which have their own text.
  const occupiedSpansByRow = rowOffsets.map(() => foldsDrawn.map(({ left, right }) => [left, right]));
  const priorityMin = chosen.length > CAPTIONS_MAX / 3 ? TOPICS_BY_PRIORITY.indexOf("SHARD") : 0;
  const eventsToLabel = chosen.filter((at) => rank[ev.topic[at]] >= priorityMin);
  for (const at of eventsToLabel.sort((one, other) => rank[ev.topic[other]] - rank[ev.topic[one]])) {
    const text = strings[ev.label[at]], pixelWidth = pen.measureText(text).width, mark = x(positionOfEvent(at)) - 3;
    // Put the label to the right of its mark, or else to the left. At the right edge, shift it into
    // view.
    const starts = [mark < view.width ? Math.min(mark, view.width - pixelWidth - 5) : mark, mark + 6 - pixelWidth];
    const isFree = (left, spans) => left >= GUTTER_WIDTH && spans.every(([from, to]) => left + pixelWidth + 5 < from || left - 5 > to);
    const left = starts.find((start) => occupiedSpansByRow.some((spans) => isFree(start, spans)));
    if (left === undefined) continue;
    const row = occupiedSpansByRow.findIndex((spans) => isFree(left, spans));
    occupiedSpansByRow[row].push([left, left + pixelWidth]);
    drawMarkCaption(pen, text, left, left + pixelWidth, laneCentreY(lane) + rowOffsets[row], topicColour(topicOf(at)));
  }
  pen.font = FONT;
}

// Draws one label on a translucent background.
function drawMarkCaption(pen, text, left, right, y, colour) {
  pen.fillStyle = colours.panel;
  pen.globalAlpha = 0.78;
  pen.fillRect(left - 1, y - 6.5, right - left + 2, 13);
  pen.globalAlpha = 1;
  pen.fillStyle = colour;
  pen.fillText(text, left, y);
}

// Returns the text, or its beginning with an ellipsis if it is wider than `room` pixels.
function shortenToWidth(pen, text, room) {
  if (pen.measureText(text).width <= room) return text;
  const letters = [...text], shortened = (count) => `${letters.slice(0, count).join("")}…`;
  return shortened(firstIndexWhereFalse(letters.length, (count) => pen.measureText(shortened(count + 1)).width <= room));
}
