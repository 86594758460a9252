"""A test program that uses redis-py. Arguments: single or cluster, and the servers' addresses."""

import sys
import threading

import redis
from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException

mode, *addresses = sys.argv[1:]
nodes = [address.rsplit(":", 1) for address in addresses]
if mode == "single":
    client = redis.Redis(host=nodes[0][0], port=int(nodes[0][1]), decode_responses=True)
else:
    startup = [ClusterNode(host, int(port)) for host, port in nodes]
    client = RedisCluster(startup_nodes=startup, decode_responses=True)


def expect(found, expected):
    assert found == expected, f"{found!r} is not {expected!r}"


key, number, other = [f"{{redis-py-{mode}}}{name}" for name in ("key", "number", "other")]
expect(client.set(key, ""), True)
expect(client.set(key, "b", nx=True), None)
expect(client.get(key), "")
expect(client.getset(key, "a"), "")
expect(client.incr(number), 1)
expect(client.incrby(number, 41), 42)
expect(client.decr(number, 2), 40)
expect(client.mget(key, number, other), ["a", "40", None])
expect(client.mset({key: "hello", other: "x"}), True)
expect(client.getrange(key, 1, -2), "ell")
expect((client.strlen(key), client.type(key), client.ttl(key), client.persist(key)), (5, "string", -1, False))
expect(sorted(client.scan_iter(match=f"{{redis-py-{mode}}}*")), sorted([key, number, other]))
expect(client.exists(key, number, other), 3)
with client.pipeline() as pipeline:
    pipeline.set(key, "1").append(key, "2").incr(key).get(key)
    expect(pipeline.execute(), [True, 2, 13, "13"])
if mode == "single":
    with client.pipeline() as pipeline:
        pipeline.set(key, "changed").lpush(other, "x")
        try:
            pipeline.execute()
            raise AssertionError("a transaction with a command that does not exist was executed")
        except redis.ResponseError as error:
            assert "unknown command" in str(error), error
    expect(client.get(key), "13")
try:
    client.set(key, "x", ex=10)
    raise AssertionError("SET with EX was accepted")
except redis.ResponseError as error:
    assert "do not expire" in str(error), error
expect(client.getdel(key), "13")
expect(client.delete(number, other, key), 2)

ended = threading.Event()
threading.Thread(target=lambda: (sys.stdin.read(), ended.set()), daemon=True).start()
count = 0
while not ended.is_set():
    try:
        client.append(f"list-redis-py-{mode}", f"{count},")
        print(count, flush=True)
    except (redis.RedisError, RedisClusterException) as error:
        print(f"? {count}: {type(error).__name__}: {error}", flush=True)
    count += 1
