//! The ways between the servers of a group, and from other groups to them. Each leads through a door of its own, which can be shut or made slow.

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

/// What a way does to bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// They pass.
    Open,
    /// They wait until it is open again, as on a network that sends them again.
    Cut,
    /// They take up to so long.
    Slow(Duration),
}

/// All ways: `ways[from][to]`. Behind the servers stands one more, for everybody else.
#[derive(Debug)]
pub struct Cables {
    ways: Vec<Vec<watch::Sender<Way>>>,
    /// What each connection carries at most, each way; 0: as much as it can.
    bytes_per_second: AtomicU64,
}

impl Cables {
    /// Open ways between so many servers, and everybody else.
    pub fn new(servers: usize) -> Arc<Cables> {
        let row = || (0..=servers).map(|_| watch::Sender::new(Way::Open)).collect();
        Arc::new(Cables {
            ways: (0..=servers).map(|_| row()).collect(),
            bytes_per_second: AtomicU64::new(0),
        })
    }

    /// Changes all ways.
    pub fn set_all(&self, way: Way) {
        self.ways.iter().flatten().for_each(|one| one.send_modify(|now| *now = way));
    }

    /// From now on, each connection carries so many bytes per second each way; 0: as much as it can.
    pub fn limit(&self, bytes_per_second: u64) {
        self.bytes_per_second.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Changes all ways to a server.
    pub fn set_to(&self, server: usize, way: Way) {
        self.ways.iter().for_each(|from| from[server].send_modify(|now| *now = way));
    }

    /// Changes all ways from and to a server.
    pub fn set_around(&self, server: usize, way: Way) {
        self.set_to(server, way);
        self.ways[server].iter().for_each(|to| to.send_modify(|now| *now = way));
    }

    /// An address by which `from` reaches `to`, which listens at `address`. For a client outside the group, `from` is their number.
    pub async fn lay(
        self: &Arc<Self>,
        from: usize,
        to: usize,
        address: SocketAddr,
    ) -> io::Result<SocketAddr> {
        let door = TcpListener::bind("127.0.0.1:0").await?;
        let outside = door.local_addr()?;
        let cables = self.clone();
        tokio::spawn(async move {
            while let Ok((near, _)) = door.accept().await {
                // Nobody is there: then the door is shut too, as `near` will notice.
                let Ok(far) = TcpStream::connect(address).await else { continue };
                cables.join(from, to, near, far);
            }
        });
        Ok(outside)
    }

    fn join(self: &Arc<Self>, from: usize, to: usize, near: TcpStream, far: TcpStream) {
        // Without this the proxy would add its own delays; if it fails, it does.
        near.set_nodelay(true).and(far.set_nodelay(true)).ok();
        let ((near_in, near_out), (far_in, far_out)) = (near.into_split(), far.into_split());
        tokio::spawn(self.clone().carry(near_in, far_out, self.ways[from][to].subscribe()));
        tokio::spawn(self.clone().carry(far_in, near_out, self.ways[to][from].subscribe()));
    }

    /// Until one side ends: then the other hears of it too.
    async fn carry(
        self: Arc<Self>,
        mut from: OwnedReadHalf,
        mut to: OwnedWriteHalf,
        mut way: watch::Receiver<Way>,
    ) -> io::Result<()> {
        let mut buffer = vec![0; 64 << 10];
        loop {
            let length = from.read(&mut buffer).await?;
            let way = *way.wait_for(|way| *way != Way::Cut).await.map_err(io::Error::other)?;
            if let Way::Slow(most) = way {
                tokio::time::sleep(most.mul_f64(rand::random())).await;
            }
            let most = self.bytes_per_second.load(Ordering::Relaxed);
            if most > 0 {
                tokio::time::sleep(Duration::from_secs_f64(length as f64 / most as f64)).await;
            }
            if length == 0 {
                return to.shutdown().await;
            }
            to.write_all(&buffer[..length]).await?;
        }
    }
}
