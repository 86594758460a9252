# The servers of Labs 3 and 4. Build it from the workspace root, as compose.yaml does.
FROM rust:1.95.0-slim AS build
COPY . /labs
WORKDIR /labs
RUN cargo build --locked --release --manifest-path real/Cargo.toml --target-dir target \
    --package kv-cluster

FROM debian:stable-slim
COPY --from=build /labs/target/release/kvserver /labs/target/release/ctrlerd \
    /labs/target/release/shardserver /labs/target/release/kvctl /usr/local/bin/
