//! Connections to a real server.

use super::Server;
use base::Duration;
use std::{
    collections::BTreeMap,
    io::{Read, Write},
    net::TcpStream,
    thread,
};

pub struct Redis {
    address: String,
    connections: BTreeMap<char, TcpStream>,
}

/// Timeout for each read. If nothing arrives for this long, the output of the server is complete.
const SILENCE: Duration = Duration::from_millis(30);

impl Redis {
    /// Connects to a server and deletes all its keys.
    pub fn new(address: &str) -> Self {
        let mut redis = Self { address: address.to_owned(), connections: BTreeMap::new() };
        redis.send('?', "FLUSHALL");
        redis.receive();
        redis
    }
}

impl Server for Redis {
    fn send(&mut self, client: char, line: &str) {
        let connection = self.connections.entry(client).or_insert_with(|| {
            let connection = TcpStream::connect(&self.address).expect("a server listens there");
            connection.set_read_timeout(Some(SILENCE)).expect("a valid timeout");
            connection
        });
        connection.write_all(format!("{line}\r\n").as_bytes()).expect("the server reads");
    }

    fn receive(&mut self) -> BTreeMap<char, Vec<u8>> {
        let mut received = BTreeMap::new();
        for (client, connection) in &mut self.connections {
            let (mut bytes, mut buffer) = (Vec::new(), [0; 65536]);
            while let Ok(count @ 1..) = connection.read(&mut buffer) {
                bytes.extend_from_slice(&buffer[..count]);
            }
            if !bytes.is_empty() {
                received.insert(*client, bytes);
            }
        }
        received
    }

    fn advance(&mut self, time: Duration) {
        thread::sleep(time);
    }
}
