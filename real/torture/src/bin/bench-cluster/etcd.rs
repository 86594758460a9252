//! Runs etcd, and implements the three gRPC calls that the benchmark needs.

use std::{
    net::SocketAddr,
    path::Path,
    process::{Child, Command, Stdio},
};

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use h2::client::SendRequest;
use http::Request;
use tokio::net::TcpStream;

/// Three etcd servers on this machine.
pub(crate) struct EtcdCluster {
    servers: Vec<Child>,
    addresses: Vec<SocketAddr>,
}

impl EtcdCluster {
    /// Starts the servers with their default settings, and their data in `folder`.
    pub(crate) fn start(
        folder: &Path,
        addresses: &[(SocketAddr, SocketAddr)],
    ) -> anyhow::Result<EtcdCluster> {
        let peer = |(number, (_, peer)): (usize, &(SocketAddr, SocketAddr))| {
            format!("{number}=http://{peer}")
        };
        let cluster = addresses.iter().enumerate().map(peer).collect::<Vec<_>>().join(",");
        let start = |(number, (client, peer)): (usize, &(SocketAddr, SocketAddr))| {
            let (client, peer) = (format!("http://{client}"), format!("http://{peer}"));
            let mut command = Command::new("etcd");
            command.args([
                "--name",
                &number.to_string(),
                "--initial-cluster",
                &cluster,
                "--log-level",
                "error",
            ]);
            command.args(["--listen-client-urls", &client, "--advertise-client-urls", &client]);
            command.args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer]);
            command.arg("--data-dir").arg(folder.join(format!("etcd-{number}")));
            command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .context("cannot start etcd; install it with `apt install etcd-server`")
        };
        let servers = addresses.iter().enumerate().map(start).collect::<anyhow::Result<_>>()?;
        Ok(EtcdCluster {
            servers,
            addresses: addresses.iter().map(|(client, _)| *client).collect(),
        })
    }

    /// Returns the index of the leader, if there is one.
    pub(crate) async fn leader(&self) -> Option<usize> {
        for (number, &address) in self.addresses.iter().enumerate() {
            let Ok(connection) = Connection::open(address).await else { continue };
            if connection.is_leader().await.unwrap_or(false) {
                return Some(number);
            }
        }
        None
    }

    /// Returns a server's address for clients.
    pub(crate) fn address(&self, server: usize) -> SocketAddr {
        self.addresses[server]
    }

    /// Returns the process IDs of all servers.
    pub(crate) fn pids(&self) -> Vec<u32> {
        self.servers.iter().map(Child::id).collect()
    }

    /// Kills a server with SIGKILL.
    pub(crate) fn kill(&mut self, server: usize) -> std::io::Result<()> {
        self.servers[server].kill()?;
        self.servers[server].wait().map(drop)
    }
}

impl Drop for EtcdCluster {
    /// Kills all servers that are still running.
    fn drop(&mut self) {
        for server in &mut self.servers {
            server.kill().and_then(|()| server.wait().map(drop)).ok();
        }
    }
}

/// A connection to one server. Clones share it, and their calls run concurrently.
#[derive(Clone)]
pub(crate) struct Connection {
    requests: SendRequest<Bytes>,
}

impl Connection {
    /// Connects to a server.
    pub(crate) async fn open(address: SocketAddr) -> anyhow::Result<Connection> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        let (requests, connection) = h2::client::handshake(stream).await?;
        tokio::spawn(connection);
        Ok(Connection { requests })
    }

    /// Sets the value of a key.
    pub(crate) async fn put(&self, key: &str, value: &str) -> anyhow::Result<()> {
        let message =
            [encode_bytes_field(1, key.as_bytes()), encode_bytes_field(2, value.as_bytes())]
                .concat();
        self.call_grpc_method("/etcdserverpb.KV/Put", &message).await.map(drop)
    }

    /// Reads a key. etcd's reads are linearizable by default.
    pub(crate) async fn get(&self, key: &str) -> anyhow::Result<()> {
        self.call_grpc_method("/etcdserverpb.KV/Range", &encode_bytes_field(1, key.as_bytes()))
            .await
            .map(drop)
    }

    /// Returns whether this server is the leader. In the reply to a status request, the header
    /// holds the server's own ID, and field 4 holds the leader's ID.
    async fn is_leader(&self) -> anyhow::Result<bool> {
        let answer = self.call_grpc_method("/etcdserverpb.Maintenance/Status", &[]).await?;
        let header = find_bytes_field(&answer, 1).context("a header")?;
        let (me, leader) = (find_number_field(header, 2), find_number_field(&answer, 4));
        Ok(me.is_some() && me == leader)
    }

    /// Calls a gRPC method with an encoded request, and returns the encoded reply.
    async fn call_grpc_method(&self, method: &str, message: &[u8]) -> anyhow::Result<Vec<u8>> {
        let request = Request::post(format!("http://etcd{method}"))
            .header("content-type", "application/grpc")
            .header("te", "trailers")
            .body(())?;
        let (answer, mut body) =
            self.requests.clone().ready().await?.send_request(request, false)?;
        let mut frame = vec![0];
        frame.extend((message.len() as u32).to_be_bytes());
        frame.extend(message);
        body.send_data(frame.into(), true)?;
        let answer = answer.await?;
        if let Some(status) = answer.headers().get("grpc-status") {
            bail!("etcd returned status {status:?}");
        }
        let (mut answer, mut bytes) = (answer.into_body(), Vec::new());
        while let Some(chunk) = answer.data().await {
            let chunk = chunk?;
            answer.flow_control().release_capacity(chunk.len())?;
            bytes.extend(chunk);
        }
        let trailers = answer.trailers().await?.context("no trailers")?;
        ensure!(
            trailers.get("grpc-status").is_some_and(|status| status == "0"),
            "etcd returned {trailers:?}"
        );
        Ok(bytes.split_off(5.min(bytes.len())))
    }
}

// A minimal encoder and decoder for Protocol Buffers.

/// Encodes `bytes` as a length-delimited Protocol Buffers field with this number.
fn encode_bytes_field(number: u8, bytes: &[u8]) -> Vec<u8> {
    let mut out = vec![number << 3 | 2];
    let mut length = bytes.len();
    while length >= 0x80 {
        out.push(length as u8 | 0x80);
        length >>= 7;
    }
    out.push(length as u8);
    out.extend(bytes);
    out
}

enum ProtobufValue<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// Returns the value of the first field with the number `wanted` in a Protocol Buffers message.
fn find_protobuf_field(mut message: &[u8], wanted: u64) -> Option<ProtobufValue<'_>> {
    loop {
        let tag = take_varint(&mut message)?;
        let value = match tag & 7 {
            0 => ProtobufValue::Number(take_varint(&mut message)?),
            2 => {
                let length = take_varint(&mut message)? as usize;
                let (value, rest) = message.split_at_checked(length)?;
                message = rest;
                ProtobufValue::Bytes(value)
            }
            _ => return None,
        };
        if tag >> 3 == wanted {
            return Some(value);
        }
    }
}

/// Returns the field with the number `wanted` in a protobuf message, if it holds an integer.
fn find_number_field(message: &[u8], wanted: u64) -> Option<u64> {
    match find_protobuf_field(message, wanted)? {
        ProtobufValue::Number(number) => Some(number),
        ProtobufValue::Bytes(_) => None,
    }
}

/// Returns the field with the number `wanted` in a protobuf message, if it holds bytes.
fn find_bytes_field(message: &[u8], wanted: u64) -> Option<&[u8]> {
    match find_protobuf_field(message, wanted)? {
        ProtobufValue::Bytes(bytes) => Some(bytes),
        ProtobufValue::Number(_) => None,
    }
}

/// Removes a variable-length integer from the start of `message`, and returns it.
fn take_varint(message: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..64).step_by(7) {
        let (&byte, rest) = message.split_first()?;
        *message = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return Some(number);
        }
    }
    None
}
