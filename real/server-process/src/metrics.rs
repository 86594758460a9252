//! Serves metrics to Prometheus at `GET /metrics`.

use std::{fs, io, time::Duration};

use labrpc_tcp::Wire;
use raft_disk::Storage;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::status::{ServerStatus, StatusReporter};

const REQUEST_BYTES_MAX: usize = 8 << 10;
const REQUEST_HEADERS_MAX: usize = 100;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The response to a client that exceeds the connection limit.
pub(crate) const TOO_MANY_CLIENTS_RESPONSE: &str =
    "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

/// Answers one HTTP request, and closes the connection.
pub(crate) async fn serve(mut wire: Box<dyn Wire>, reporter: StatusReporter) -> io::Result<()> {
    let mut bytes = Vec::new();
    let path =
        tokio::time::timeout(REQUEST_TIMEOUT, read_request_path(&mut wire, &mut bytes)).await;
    // A connection that has sent nothing is a health check, and not an error.
    if bytes.is_empty() {
        return Ok(());
    }
    let path = path??;
    // Ignore the query parameters that Prometheus may add.
    let (status, text) = match path.as_deref().and_then(|path| path.split('?').next()) {
        Some("/metrics") => (
            "200 OK",
            render_prometheus_metrics(&reporter.report().await, reporter.raft.persister()),
        ),
        _ => ("404 Not Found", "not found; try GET /metrics\n".into()),
    };
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/plain; version=0.0.4\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        text.len()
    );
    wire.write_all((head + &text).as_bytes()).await?;
    wire.shutdown().await
}

/// Reads a request into `bytes` and returns its path, or `None` if the method is not GET.
async fn read_request_path(
    wire: &mut Box<dyn Wire>,
    bytes: &mut Vec<u8>,
) -> io::Result<Option<String>> {
    while wire.read_buf(bytes).await? > 0 && bytes.len() <= REQUEST_BYTES_MAX {
        let mut headers = [httparse::EMPTY_HEADER; REQUEST_HEADERS_MAX];
        let mut request = httparse::Request::new(&mut headers);
        if request.parse(bytes).map_err(io::Error::other)?.is_complete() {
            return Ok(request.path.filter(|_| request.method == Some("GET")).map(str::to_owned));
        }
    }
    Err(io::Error::new(io::ErrorKind::InvalidData, "not an HTTP request"))
}

/// Formats the metrics in the text format of Prometheus.
fn render_prometheus_metrics(server: &ServerStatus, persister: &Storage) -> String {
    let store_bytes_max = persister.bytes_max().unwrap_or_default() as u64;
    let metrics = [
        ("raft_term", "gauge", "Latest term seen.", server.term),
        (
            "raft_is_leader",
            "gauge",
            "1 if this server believes it is the leader.",
            server.leads().into(),
        ),
        (
            "raft_commit_index",
            "gauge",
            "Highest log index known to be committed.",
            server.commit_index,
        ),
        (
            "raft_last_applied",
            "gauge",
            "Highest log index that Raft has delivered to the service.",
            server.last_applied,
        ),
        ("raft_log_entries", "gauge", "Entries in the log.", server.log_entries),
        (
            "raft_state_bytes",
            "gauge",
            "Size of the Raft state, log included.",
            server.raft_state_bytes,
        ),
        ("raft_snapshot_bytes", "gauge", "Size of the last snapshot.", server.snapshot_bytes),
        (
            "store_bytes",
            "gauge",
            "Size of the stored keys and values.",
            persister.used_bytes() as u64,
        ),
        (
            "store_bytes_max",
            "gauge",
            "Size limit of the store. Writes beyond it are refused.",
            store_bytes_max,
        ),
        (
            "process_resident_memory_bytes",
            "gauge",
            "Resident memory size in bytes.",
            resident_bytes(),
        ),
    ];
    let line = |(name, kind, help, value)| {
        format!("# HELP {name} {help}\n# TYPE {name} {kind}\n{name} {value}\n")
    };
    metrics.into_iter().map(line).collect()
}

/// Returns the resident memory of this process on Linux, and 0 on other systems.
fn resident_bytes() -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok()).unwrap_or(0) * 1024
}

#[cfg(test)]
mod tests {
    use labrpc::{Latency, Network};
    use raft::apply_channel;
    use raft_durable::DurableRaft;
    use tokio::{io::duplex, task::yield_now};

    use super::*;
    use crate::status::tests::server;

    /// Sends a request in these pieces, disconnects, and returns the path that the server has read.
    async fn requested_path(pieces: &[&str]) -> io::Result<Option<String>> {
        let (mut client, server) = duplex(REQUEST_BYTES_MAX);
        let client_task = async {
            for piece in pieces {
                client.write_all(piece.as_bytes()).await.expect("the server reads");
                yield_now().await;
            }
            drop(client);
        };
        let mut wire: Box<dyn Wire> = Box::new(server);
        let mut bytes = Vec::new();
        tokio::join!(read_request_path(&mut wire, &mut bytes), client_task).0
    }

    #[tokio::test]
    async fn a_request_may_arrive_in_pieces() {
        let pieces = ["GET /met", "rics HTTP/1.1\r\nHost: a", "\r\n\r", "\n"];
        assert_eq!(
            requested_path(&pieces).await.expect("the request is complete"),
            Some("/metrics".into())
        );
        assert_eq!(
            requested_path(&["POST /metrics HTTP/1.1\r\n\r\n"])
                .await
                .expect("the request is complete"),
            None
        );
        requested_path(&pieces[..3]).await.expect_err("the end is missing");
    }

    /// A connection with an incomplete request must not count towards the limit forever.
    #[tokio::test(start_paused = true)]
    async fn waiting_for_a_request_times_out() {
        let (persister, end) =
            (Storage::in_memory(), Network::new(1, Latency::None).make_end("me").client());
        let raft = DurableRaft::on_storage(vec![end], 0, persister.clone(), apply_channel().0);
        let reporter = StatusReporter { name: "me".into(), raft, redis: None };
        let (mut client, server) = duplex(1);
        client.write_all(b"G").await.expect("the buffer has room");
        let client_task =
            tokio::time::timeout(2 * REQUEST_TIMEOUT, serve(Box::new(server), reporter)).await;
        let silence = client_task.expect("it ends").expect_err("the request is incomplete");
        assert_eq!(silence.kind(), io::ErrorKind::TimedOut);
    }

    /// A client that speaks another protocol must not make the server use unlimited memory.
    #[tokio::test]
    async fn an_endless_request_is_rejected() {
        let (mut client, server) = duplex(REQUEST_BYTES_MAX);
        let reader = tokio::spawn(async move {
            read_request_path(&mut (Box::new(server) as Box<dyn Wire>), &mut Vec::new()).await
        });
        client
            .write_all(&[b'x'; 4 * REQUEST_BYTES_MAX])
            .await
            .expect_err("the server stops reading");
        reader.await.expect("the task does not panic").expect_err("the input is not a request");
    }

    #[test]
    fn each_metric_has_the_right_value() {
        let server = ServerStatus {
            commit_index: 2,
            last_applied: 3,
            log_entries: 4,
            raft_state_bytes: 5,
            snapshot_bytes: 6,
            ..server("me", "leader", 7)
        };
        let persister = Storage::in_memory().limited(9);
        persister.count(Some(8));
        let page = render_prometheus_metrics(&server, &persister);
        let samples: Vec<&str> = page.lines().filter(|line| !line.starts_with('#')).collect();
        let expected = [
            "raft_term 7",
            "raft_is_leader 1",
            "raft_commit_index 2",
            "raft_last_applied 3",
            "raft_log_entries 4",
            "raft_state_bytes 5",
            "raft_snapshot_bytes 6",
            "store_bytes 8",
            "store_bytes_max 9",
        ];
        assert_eq!(samples[..9], expected);
        assert!(samples[9].starts_with("process_resident_memory_bytes "));
    }
}
