//! TCP proxies between the servers of a group, and from other groups to them. Each link has its own
//! proxy, so it can be cut or slowed down separately.

use std::{
    io,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{
        TcpListener, TcpStream,
        tcp::{OwnedReadHalf, OwnedWriteHalf},
    },
    sync::watch,
};

/// What a link does to the bytes that pass through it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LinkState {
    /// The bytes are forwarded at once.
    Open,
    /// The bytes are held back until the link is open again, as if TCP were retransmitting them.
    Cut,
    /// The bytes are delayed by a random time up to this limit.
    Slow(Duration),
}

/// The links of one group, indexed as `links[from][to]`. The last index stands for all servers
/// outside the group.
#[derive(Debug)]
pub struct Proxies {
    links: Vec<Vec<watch::Sender<LinkState>>>,
    /// The bandwidth of each connection in each direction. 0 means unlimited.
    bytes_per_second: AtomicU64,
}

impl Proxies {
    /// Creates open links for a group of this size.
    pub fn new(servers: usize) -> Arc<Proxies> {
        let row = || (0..=servers).map(|_| watch::Sender::new(LinkState::Open)).collect();
        Arc::new(Proxies {
            links: (0..=servers).map(|_| row()).collect(),
            bytes_per_second: AtomicU64::new(0),
        })
    }

    /// Sets the state of all links.
    pub fn set_all_links(&self, state: LinkState) {
        self.links.iter().flatten().for_each(|link| link.send_modify(|now| *now = state));
    }

    /// Limits the bandwidth of each connection in each direction. 0 means unlimited.
    pub fn limit_bandwidth(&self, bytes_per_second: u64) {
        self.bytes_per_second.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Sets the state of all links to a server.
    pub fn set_incoming_links(&self, server: usize, state: LinkState) {
        self.links.iter().for_each(|from| from[server].send_modify(|now| *now = state));
    }

    /// Sets the state of all links from and to a server.
    pub fn set_links_of_server(&self, server: usize, state: LinkState) {
        self.set_incoming_links(server, state);
        self.links[server].iter().for_each(|to| to.send_modify(|now| *now = state));
    }

    /// Starts a proxy through which `from` reaches server `to` at `address`, and returns the
    /// proxy's address. For a caller outside the group, `from` is the size of the group.
    pub async fn start_proxy(
        self: &Arc<Self>,
        from: usize,
        to: usize,
        address: SocketAddr,
    ) -> io::Result<SocketAddr> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let proxy_address = listener.local_addr()?;
        let proxies = self.clone();
        tokio::spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                // If the server is down, drop the caller's connection too.
                let Ok(far) = TcpStream::connect(address).await else { continue };
                proxies.forward_both_ways(from, to, near, far);
            }
        });
        Ok(proxy_address)
    }

    /// Forwards bytes in both directions between the caller's connection `near` and the server's
    /// connection `far`.
    fn forward_both_ways(
        self: &Arc<Self>,
        from: usize,
        to: usize,
        near: TcpStream,
        far: TcpStream,
    ) {
        // Without `TCP_NODELAY`, the proxy would add delays of its own. A failure is harmless.
        near.set_nodelay(true).and(far.set_nodelay(true)).ok();
        let ((near_in, near_out), (far_in, far_out)) = (near.into_split(), far.into_split());
        tokio::spawn(self.clone().forward(near_in, far_out, self.links[from][to].subscribe()));
        tokio::spawn(self.clone().forward(far_in, near_out, self.links[to][from].subscribe()));
    }

    /// Forwards bytes in one direction, and passes on the end of the stream.
    async fn forward(
        self: Arc<Self>,
        mut from: OwnedReadHalf,
        mut to: OwnedWriteHalf,
        mut state: watch::Receiver<LinkState>,
    ) -> io::Result<()> {
        let mut buffer = vec![0; 64 << 10];
        loop {
            let length = from.read(&mut buffer).await?;
            let state = *state
                .wait_for(|state| *state != LinkState::Cut)
                .await
                .map_err(io::Error::other)?;
            if let LinkState::Slow(limit) = state {
                tokio::time::sleep(limit.mul_f64(rand::random())).await;
            }
            let limit = self.bytes_per_second.load(Ordering::Relaxed);
            if limit > 0 {
                tokio::time::sleep(Duration::from_secs_f64(length as f64 / limit as f64)).await;
            }
            if length == 0 {
                return to.shutdown().await;
            }
            to.write_all(&buffer[..length]).await?;
        }
    }
}
