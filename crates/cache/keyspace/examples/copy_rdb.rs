//! Reads an RDB file from Redis or Valkey, and writes its keys to another RDB file:
//! `cargo run -p keyspace --example copy_rdb FROM TO [valkey]`.
//! With `valkey`, hash fields that have an expiry are written in Valkey's format.
#![allow(clippy::disallowed_methods)] // an example program may read arguments and files

use base::{Now, Rng};
use keyspace::{Keyspace, Loader};
use rdb::Dialect;
use std::{
    env,
    error::Error,
    fs::File,
    io::{Read, Write},
};

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().skip(1).collect();
    let (from, to, dialect) = match arguments.as_slice() {
        [from, to] => (from, to, Dialect::Redis),
        [from, to, name] if name == "valkey" => (from, to, Dialect::Valkey),
        _ => return Err("usage: copy_rdb FROM TO [valkey]".into()),
    };
    let mut keyspace = Keyspace::new(Now::START, Rng::from_seed([0; 32]));
    let (mut file, mut loader) = (File::open(from)?, Loader::default());
    let mut buffer = vec![0; 64 * 1024];
    loop {
        let length = file.read(&mut buffer)?;
        if length == 0 {
            break;
        }
        loader.receive(&mut keyspace, &buffer[..length])?;
    }
    loader.end()?;
    let mut snapshot = keyspace.snapshot(dialect, &[("redis-ver", "7.0.15")]);
    let mut file = File::create(to)?;
    while let Some(part) = snapshot.next_part() {
        file.write_all(&part)?;
    }
    println!("{} keys, {} of them expire", keyspace.len(), keyspace.expiring());
    Ok(())
}
