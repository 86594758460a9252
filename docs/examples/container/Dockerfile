# A plain container. From the root of the workspace:
#   docker build -f docs/examples/container/Dockerfile -t labs .
#   docker run --rm --network none --memory 2g \
#     -v "$PWD/submissions:/submissions:ro" -v "$PWD/grades:/grades" labs \
#     grade-all /submissions --out /grades --cache /cache --lab 2 --jobs 1
# For each job more, give it 2 GB more: a compiler that is killed for want of memory costs the student points.
FROM rust:1.95.0-bookworm
WORKDIR /labs
COPY . .
# All crates, the lab command, and a first build of what submissions share: from here on no network is needed.
RUN cargo fetch --locked \
    && cargo build --locked --workspace --bins \
    && target/debug/lab grade --lab 2 --out /tmp/trial --cache /cache/slot-1
ENTRYPOINT ["/labs/target/debug/lab"]
