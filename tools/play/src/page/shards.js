// Lab 4: draws the owner of each shard in the newest configuration. `trace::shards` decides what
// the run proves about a shard's data.

/** Shows the table that holds before the event `now`. @type {(now: number) => void} */
function showShards(now) {
  const table = element("shards"), newest = stageFacts.shard_tables.findLast(({ at }) => at < now);
  table.hidden = !newest;
  if (!newest) return;
  const ownersRow = document.createElement("tr"), head = document.createElement("tr");
  head.append(createTextElement("th", "shard"), ...newest.shards.map((_, shard) => createTextElement("th", shard)));
  ownersRow.append(createTextElement("td", "group"), ...newest.shards.map(({ owner, is_in_place, description }) => {
    const cellOfShard = document.createElement("td"), mark = createTextElement("span", owner || "–");
    mark.className = is_in_place ? "entry committed" : "entry";
    mark.style.background = owner ? termColour(owner) : "";
    mark.title = description;
    cellOfShard.append(mark);
    return cellOfShard;
  }));
  const legend = newest.shards.every(({ is_in_place }) => is_in_place) ? "" : " A dashed shard is not known to have reached its group.";
  table.replaceChildren(createTextElement("caption", `Configuration ${newest.num}.${legend}`), head, ownersRow);
}
