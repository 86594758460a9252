# The servers of Labs 3 and 4. Build it from the workspace root, as compose.yaml does.
FROM rust:1.95.0-slim AS build
COPY . /labs
WORKDIR /labs
RUN cargo install --locked --path real/kv-cluster --root /programs

FROM debian:stable-slim
COPY --from=build /programs/bin/ /usr/local/bin/
