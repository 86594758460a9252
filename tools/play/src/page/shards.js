// Lab 4: shows which group owns each shard in the newest configuration, and whether the shard has
// arrived there.
let configurations, steps;

function indexShards() {
  [configurations, steps] = [[], []];
  for (let at = 0; at < COUNT; at++) {
    const name = strings[ev.name[at]], isAnswer = topicOf(at) === "CLIENT" && name === "return";
    if (topicOf(at) !== "SHARD" && !isAnswer) continue;
    const fields = fieldsOf(at);
    // The controller's replies to clients also list the owner of each of the ten shards.
    const ownersText = name === "configuration" ? fields.shards : isAnswer ? fields.output : null;
    if (ownersText && /^\[\d+(, \d+){9}\]$/.test(ownersText)) configurations.push({ at, num: Number(fields.num ?? 0), owners: ownersText.match(/\d+/g) });
    else if (fields.shard !== undefined) steps.push({ at, name, gid: fields.gid, shard: Number(fields.shard), num: Number(fields.num) });
  }
}

function showShards(now) {
  const table = element("shards"), past = configurations.filter(({ at }) => at < now);
  table.hidden = !past.length;
  if (!past.length) return;
  const newest = past.reduce((best, one) => (one.num >= best.num ? one : best)), before = past.findLast(({ num }) => num === newest.num - 1);
  const ownersRow = document.createElement("tr"), head = document.createElement("tr");
  head.append(createTextElement("th", "shard"), ...newest.owners.map((_, shard) => createTextElement("th", shard)));
  ownersRow.append(createTextElement("td", "group"), ...newest.owners.map((gid, shard) => {
    const cellOfShard = document.createElement("td"), mark = createTextElement("span", gid === "0" ? "–" : gid), source = before?.owners[shard] ?? "0";
    const hasArrived = source === gid || source === "0" || steps.some((step) => step.at < now && step.shard === shard && step.gid === gid
      && step.num === newest.num && /installed|served|settled/.test(step.name));
    mark.className = hasArrived ? "entry committed" : "entry";
    mark.style.background = gid === "0" ? "" : termColour(Number(gid));
    mark.title = gid === "0" ? "no group owns this shard" : hasArrived ? `group ${gid} has this shard` : `on its way from group ${source} to group ${gid}`;
    cellOfShard.append(mark);
    return cellOfShard;
  }));
  table.replaceChildren(head, ownersRow);
}
