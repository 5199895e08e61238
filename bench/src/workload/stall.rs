//! The longest wait of a registration, at rest and while configs of 10 MiB are published.

use super::{config, naming};
use crate::{
    grpc::Grpc,
    http::Http,
    load,
    problem::{Problem, WrongReply},
    row::{Measure, Row},
    server::Server,
};
use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

const PAUSE: Duration = Duration::from_millis(300);

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let client = Grpc::open(server.grpc, None).await?;
    let register = async |client: &mut Grpc, number| {
        naming::register(client, "waits", ("10.0.0.1", 80), number % 100 + 1).await
    };
    let at_rest = load::closed_loop(server, length, vec![client.clone()], register).await?;
    // On a thread of its own, so that it does not delay the other client.
    let (api, runtime) = (server.api, crate::runtime()?);
    let publisher = std::thread::spawn(move || runtime.block_on(publish(api, length)));
    let mut meanwhile = load::closed_loop(server, length, vec![client], register).await?;
    meanwhile.check(publisher.join().expect("it does not panic"));
    Ok(vec![
        at_rest.with_measure("wait of a registration, at rest", Measure::Longest),
        meanwhile
            .with_measure("wait of a registration, while 10 MiB are published", Measure::Longest),
    ])
}

async fn publish(api: SocketAddr, length: Duration) -> Result<(), WrongReply> {
    let (mut client, began) = (Http::open(api).await?, Instant::now());
    for number in (0..).take_while(|_| began.elapsed() < length) {
        tokio::time::sleep(PAUSE).await;
        config::publish_http(&mut client, "large", &config::plain(number, config::LARGEST_BYTES))
            .await?;
    }
    Ok(())
}
