// A test program that uses node-redis or ioredis. Arguments: the library, single or cluster, and
// the servers' addresses.
const assert = require("node:assert/strict");
const [library, mode, ...addresses] = process.argv.slice(2);
const places = addresses.map((address) => {
  const colon = address.lastIndexOf(":");
  return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
});

// Connects, and gives both libraries the same interface.
async function connect() {
  if (library === "ioredis") {
    const Redis = require("ioredis");
    const client = mode === "single" ? new Redis(places[0]) : new Redis.Cluster(places);
    client.on("error", () => {}); // The client reconnects by itself.
    return {
      ask: (...words) => client.call(...words),
      transaction: async (...commands) => {
        const answers = await client.multi(commands).exec();
        return answers.map(([error, answer]) => error ?? answer);
      },
      end: () => client.disconnect(),
    };
  }
  const redis = require("redis");
  const client =
    mode === "single"
      ? redis.createClient({ socket: places[0] })
      : redis.createCluster({ rootNodes: places.map((socket) => ({ socket })) });
  client.on("error", () => {});
  await client.connect();
  return {
    ask: (...words) => (mode === "single" ? client.sendCommand(words) : client.sendCommand(words[1], false, words)),
    transaction: (...commands) =>
      commands.reduce((multi, [name, ...words]) => multi[name](...words), client.multi()).exec(),
    end: () => client.destroy(),
  };
}

async function main() {
  const { ask, transaction, end } = await connect();
  const name = `${library}-${mode}`;
  const [key, other] = [`{${name}}key`, `{${name}}other`];
  assert.equal(await ask("SET", key, "1"), "OK");
  assert.equal(await ask("INCRBY", key, "41"), 42);
  assert.deepEqual(await ask("MGET", key, other), ["42", null]);
  assert.deepEqual(await transaction(["set", key, "a"], ["append", key, "b"], ["get", key]), ["OK", 2, "ab"]);
  await assert.rejects(ask("SET", key, "x", "EX", "10"), /do not expire/);
  assert.equal(await ask("GETDEL", key), "ab");
  assert.equal(await ask("DEL", key, other), 0);

  let ended = false;
  process.stdin.on("end", () => (ended = true)).resume();
  for (let count = 0; !ended; count++) {
    await ask("APPEND", `list-${name}`, `${count},`).then(
      () => console.log(count),
      (error) => console.log(`? ${count}: ${error}`),
    );
  }
  end();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
