//! A name server for A and AAAA records, which a test can change while it runs.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, UdpSocket},
    sync::{Arc, Mutex},
    thread,
    time::Duration,
};

const HEADER_BYTES: usize = 12;
const A: u8 = 1;
const AAAA: u8 = 28;
const NO_SUCH_NAME: u8 = 3;

type Records = BTreeMap<String, Vec<IpAddr>>;

/// It ends soon after this value is dropped.
pub struct NameServer {
    pub ip: Ipv4Addr,
    records: Arc<Mutex<Records>>,
}

impl NameServer {
    pub fn start(ip: Ipv4Addr) -> Self {
        let socket = UdpSocket::bind((ip, 53)).expect("port 53 of the bridge");
        socket.set_read_timeout(Some(Duration::from_millis(100))).expect("a socket");
        let records = Arc::new(Mutex::default());
        let shared = Arc::downgrade(&records);
        thread::spawn(move || {
            let mut query = [0; 512];
            while let Some(records) = shared.upgrade() {
                if let Ok((len, from)) = socket.recv_from(&mut query) {
                    let response = respond(&query[..len], &records.lock().expect("no panic"));
                    let _ = socket.send_to(&response, from);
                }
            }
        });
        Self { ip, records }
    }

    pub fn set(&self, name: &str, ips: &[IpAddr]) {
        self.records.lock().expect("no panic").insert(name.to_owned(), ips.to_vec());
    }
}

/// The response to a query with one question (RFC 1035, 4.1).
fn respond(query: &[u8], records: &Records) -> Vec<u8> {
    let (mut labels, mut at) = (Vec::new(), HEADER_BYTES);
    while query[at] != 0 {
        let end = at + 1 + usize::from(query[at]);
        labels.push(String::from_utf8_lossy(&query[at + 1..end]));
        at = end;
    }
    let (kind, question) = (query[at + 2], &query[HEADER_BYTES..at + 5]);
    let ips = records.get(&labels.join("."));
    let data = |ip: &IpAddr| match ip {
        IpAddr::V4(ip) => (kind == A).then(|| ip.octets().to_vec()),
        IpAddr::V6(ip) => (kind == AAAA).then(|| ip.octets().to_vec()),
    };
    let answers: Vec<_> = ips.into_iter().flatten().filter_map(data).collect();
    let code = if ips.is_some() { 0 } else { NO_SUCH_NAME };
    let mut response = query[..2].to_vec();
    response.extend([0x85, 0x80 | code, 0, 1, 0, answers.len() as u8, 0, 0, 0, 0]);
    response.extend(question);
    for data in answers {
        // A pointer to the name, the type, the class IN, a TTL of 0, and the length.
        response.extend([0xc0, HEADER_BYTES as u8, 0, kind, 0, 1, 0, 0, 0, 0, 0, data.len() as u8]);
        response.extend(data);
    }
    response
}
