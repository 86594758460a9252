# A container for grading. Run these commands in the workspace root:
#   docker build -f docs/examples/container/Dockerfile -t labs .
#   docker run --rm --network none --memory 2g \
#     -v "$PWD/submissions:/submissions:ro" -v "$PWD/grades:/grades" labs \
#     grade-all /submissions --out /grades --cache /cache --lab 2 --jobs 1
# The sandbox needs a host with Landlock and Linux 5.19 or later. On another host, `grade-all`
# refuses to grade. If you trust the code, add --allow-missing-sandbox.
# Add 2 GB for each additional job. If the compiler runs out of memory, you must grade again.
FROM rust:1.95.0-bookworm
WORKDIR /labs
COPY . .
# Download all crates, build `lab`, and build the code that all submissions share. After this step,
# no network is needed.
RUN cargo fetch --locked \
    && cargo build --locked --workspace --bins \
    && target/debug/lab grade --lab 2 --out /tmp/trial --cache /cache/slot-1
ENTRYPOINT ["/labs/target/debug/lab"]
