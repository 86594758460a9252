//! Chooses the ports at which servers listen.

use std::{
    iter, mem,
    net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket},
    ops::Range,
};

use anyhow::Context;

/// The ports for servers. They are below the ephemeral range, so that no outgoing connection takes
/// a port while its server is being restarted.
const PORTS: Range<u16> = 10_000..32_000;
/// How many random ports are tried before the search gives up.
const ATTEMPTS_MAX: usize = 1000;

/// Returns a loopback address with a free TCP port. Until this process exits, no other call returns
/// the same address, in this process or in another one.
///
/// # Errors
/// Returns an error if no free port is found.
pub fn reserve_address() -> anyhow::Result<SocketAddr> {
    let ports = iter::repeat_with(|| rand::random_range(PORTS));
    ports.take(ATTEMPTS_MAX).find_map(try_to_reserve).context("no port is free")
}

/// Reserves `port` and returns its address, unless it is reserved or in use already.
///
/// The TCP port must stay unbound for the server, so it cannot record the reservation. The UDP port
/// with the same number serves as a lock instead. The system releases it when this process exits.
fn try_to_reserve(port: u16) -> Option<SocketAddr> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    let lock = UdpSocket::bind(address).ok()?;
    TcpListener::bind(address).ok()?;
    mem::forget(lock);
    Some(address)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All addresses are chosen before the first server starts, so none of them is in use yet.
    #[test]
    fn a_port_is_reserved_even_while_no_server_listens_at_it() {
        let address = reserve_address().expect("a port is free");
        assert_eq!(try_to_reserve(address.port()), None);
    }

    #[test]
    fn a_port_that_is_in_use_is_not_reserved() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a port is free");
        let address = listener.local_addr().expect("the socket is bound");
        assert_eq!(try_to_reserve(address.port()), None);
    }
}
