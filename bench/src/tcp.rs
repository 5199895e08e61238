//! Opens the TCP connections of all clients.

use crate::{http::REPLY_TIMEOUT, problem::WrongReply};
use std::{
    io,
    net::{Ipv4Addr, SocketAddr},
};
use tokio::net::{TcpSocket, TcpStream};

pub(crate) async fn connect(address: SocketAddr) -> Result<TcpStream, WrongReply> {
    establish(address, TcpStream::connect(address)).await
}

/// Connects from an address of this machine. On Linux, all of 127.0.0.0/8 are such addresses.
pub(crate) async fn connect_from(
    source: Ipv4Addr,
    address: SocketAddr,
) -> Result<TcpStream, WrongReply> {
    let connecting = async {
        let socket = TcpSocket::new_v4()?;
        socket.bind((source, 0).into())?;
        socket.connect(address).await
    };
    establish(address, connecting).await
}

async fn establish(
    address: SocketAddr,
    connecting: impl Future<Output = io::Result<TcpStream>>,
) -> Result<TcpStream, WrongReply> {
    let failed = |error: io::Error| WrongReply(format!("connecting to {address}: {error}"));
    let connected = tokio::time::timeout(REPLY_TIMEOUT, connecting).await;
    let stream = connected.map_err(|elapsed| failed(elapsed.into()))?.map_err(failed)?;
    stream.set_nodelay(true).map_err(failed)?;
    Ok(stream)
}
