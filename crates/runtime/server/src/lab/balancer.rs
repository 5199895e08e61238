//! The Redis port of `trine dev`, which belongs to no node. It takes the place of the load balancer
//! that a deployment has in front of its primary endpoints.

use super::LabNode;
use crate::{
    Limits,
    net::accept::{ACCEPT_BACKOFF, ConnectionPermits},
    resp::TOO_MANY_CLIENTS,
    tasks::spawn::spawn,
};
use std::{convert::Infallible, io, net::SocketAddr};
use store::endpoint::{PROBE_INTERVAL, WAIT_MAX, is_serving};
use tokio::{
    io::{AsyncWriteExt, copy_bidirectional},
    net::{TcpListener, TcpStream},
    sync::watch,
    time::{sleep, timeout},
};

const NO_PRIMARY: &[u8] =
    b"-LOADING No running node has the primary: see `trine lab faults` and `trine cache shards`\r\n";

/// An open port that leads Redis clients to the cache's primary.
pub struct RedisBalancer {
    socket: TcpListener,
    /// Listen address.
    pub address: SocketAddr,
}

impl RedisBalancer {
    /// Opens the port.
    ///
    /// # Errors
    /// If the address is in use or does not belong to this machine.
    pub async fn bind(address: SocketAddr) -> io::Result<Self> {
        let socket = TcpListener::bind(address).await?;
        crate::server::bind::configure_listener(&socket)?;
        Ok(Self { address: socket.local_addr()?, socket })
    }

    /// Accepts clients until the future is dropped, and connects each to one of the `running`
    /// nodes.
    pub async fn serve(self, running: watch::Receiver<Vec<LabNode>>, limits: Limits) -> Infallible {
        let permits = ConnectionPermits::new(&limits);
        loop {
            let Ok((mut client, from)) = self.socket.accept().await else {
                sleep(ACCEPT_BACKOFF).await;
                continue;
            };
            let permit = permits.acquire(from.ip());
            let running = running.clone();
            spawn(async move {
                // The client learns of an error by the end of its connection.
                let _ = match permit {
                    Ok(_permit) => relay(client, &running).await,
                    Err(_) => client.write_all(TOO_MANY_CLIENTS).await,
                };
            });
        }
    }
}

async fn relay(mut client: TcpStream, running: &watch::Receiver<Vec<LabNode>>) -> io::Result<()> {
    let Ok(mut endpoint) = timeout(WAIT_MAX, connect_to_primary(running)).await else {
        return client.write_all(NO_PRIMARY).await;
    };
    client.set_nodelay(true)?;
    endpoint.set_nodelay(true)?;
    copy_bidirectional(&mut client, &mut endpoint).await.map(drop)
}

/// Uses the endpoint of the primary's own node, because any other node may be partitioned from it.
async fn connect_to_primary(running: &watch::Receiver<Vec<LabNode>>) -> TcpStream {
    loop {
        let address = running.borrow().iter().find_map(endpoint_if_primary);
        if let Some(address) = address
            && let Ok(endpoint) = TcpStream::connect(address).await
        {
            return endpoint;
        }
        sleep(PROBE_INTERVAL).await;
    }
}

fn endpoint_if_primary(node: &LabNode) -> Option<SocketAddr> {
    let shared = node.shared.borrow();
    let status = shared.stores.first()?.status();
    node.redis_primary.filter(|_| is_serving(&status, shared.clock.instant()))
}
