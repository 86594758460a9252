<?php
// A test program that uses phpredis. Arguments: single or cluster, and the servers' addresses.
[, $mode] = $argv;
$addresses = array_slice($argv, 2);

function connect(string $mode, array $addresses): Redis|RedisCluster {
    if ($mode === "cluster") {
        return new RedisCluster(null, $addresses);
    }
    $client = new Redis();
    [$host, $port] = explode(":", $addresses[0]);
    $client->connect($host, (int) $port);
    return $client;
}

function expect(mixed $found, mixed $expected): void {
    if ($found !== $expected) {
        throw new Exception(var_export($found, true) . " is not " . var_export($expected, true));
    }
}

$client = connect($mode, $addresses);
[$key, $other] = ["{phpredis-$mode}key", "{phpredis-$mode}other"];
expect($client->set($key, "1"), true);
expect($client->set($key, "2", ["nx"]), false);
expect($client->incrBy($key, 41), 42);
expect($client->mget([$key, $other]), ["42", false]);
expect($client->multi()->set($key, "a")->append($key, "b")->get($key)->exec(), [true, 2, "ab"]);
expect($client->del($key, $other), 1);

stream_set_blocking(STDIN, false);
for ($count = 0; !feof(STDIN) && fread(STDIN, 1) !== null; $count++) {
    try {
        // Reconnect after an error, as the next request to a web server would.
        $client ??= connect($mode, $addresses);
        if ($client->append("list-phpredis-$mode", "$count,") === false) {
            throw new RedisException($client->getLastError() ?? "no answer");
        }
        echo "$count\n";
    } catch (RedisException | RedisClusterException $error) {
        echo "? $count: ", get_class($error), ": ", $error->getMessage(), "\n";
        $client = null;
    }
}
