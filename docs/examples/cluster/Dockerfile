# The programs of Labs 3 and 4. Built from the root of the workspace; compose.yaml does it.
FROM rust:1.95.0-slim AS build
COPY . /labs
WORKDIR /labs
RUN cargo build --locked --release --workspace --features shardkv/programs,kvraft/read-index \
    --bin kvserver --bin ctrlerd --bin shardserver --bin kvctl

FROM debian:stable-slim
COPY --from=build /labs/target/release/kvserver /labs/target/release/ctrlerd \
    /labs/target/release/shardserver /labs/target/release/kvctl /usr/local/bin/
