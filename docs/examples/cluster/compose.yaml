# Three servers of Lab 3 in containers: docker compose -f docs/examples/cluster/compose.yaml up
# Found the new store once, in another terminal:
#   docker compose -f docs/examples/cluster/compose.yaml exec kv-0 kvctl --servers kv-0:7100,kv-1:7100,kv-2:7100 init
# Then: redis-cli -p 6380 SET greeting hello
# The servers trust every client on their network. Only this machine can reach their ports.
x-server: &server
  build:
    context: ../../..
    dockerfile: docs/examples/cluster/Dockerfile
  restart: on-failure

services:
  kv-0:
    <<: *server
    command: kvserver --insecure --id 0 --peers kv-0:7100,kv-1:7100,kv-2:7100 --data /data --redis 0.0.0.0:6379 --advertise 127.0.0.1:6380
    ports: ["127.0.0.1:6380:6379"]
    volumes: ["kv-0:/data"]
  kv-1:
    <<: *server
    command: kvserver --insecure --id 1 --peers kv-0:7100,kv-1:7100,kv-2:7100 --data /data --redis 0.0.0.0:6379 --advertise 127.0.0.1:6381
    ports: ["127.0.0.1:6381:6379"]
    volumes: ["kv-1:/data"]
  kv-2:
    <<: *server
    command: kvserver --insecure --id 2 --peers kv-0:7100,kv-1:7100,kv-2:7100 --data /data --redis 0.0.0.0:6379 --advertise 127.0.0.1:6382
    ports: ["127.0.0.1:6382:6379"]
    volumes: ["kv-2:/data"]

volumes:
  kv-0:
  kv-1:
  kv-2:
