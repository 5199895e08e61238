//! Config publish over HTTP by 32 clients, each with its own key. Afterwards all configs are read
//! back.

use super::config::{self, PUBLISHERS};
use crate::{
    http::Http,
    load,
    problem::Problem,
    row::{Measure, Row},
    server::Server,
};
use std::{cell::RefCell, rc::Rc, time::Duration};

pub(crate) async fn run(server: &Server, length: Duration) -> Result<Vec<Row>, Problem> {
    let workers = publishers(server).await?;
    let taken = Rc::new(RefCell::new(vec![String::new(); PUBLISHERS]));
    let newest = taken.clone();
    let operation = async move |(own, client): &mut (usize, Http), number| {
        let (data_id, content) = (format!("published-{own}"), config::content(number));
        config::publish_http(client, &data_id, &content).await?;
        newest.borrow_mut()[*own] = content;
        Ok(())
    };
    let mut row = load::closed_loop(server, length, workers, operation).await?;
    let taken = taken.take();
    for (number, content) in taken.iter().enumerate() {
        let data_id = format!("published-{number}");
        if let Err(wrong) = config::wait_until_readable(server.api, &data_id, content).await {
            row.wrong += 1;
            row.first_wrong.get_or_insert(wrong);
        }
    }
    let name = format!("config publish HTTP, {PUBLISHERS} clients");
    Ok(vec![row.with_measure(&name, Measure::Cpu)])
}

/// Opens one connection per publisher. Each is paired with the number of the config that it
/// publishes.
pub(crate) async fn publishers(server: &Server) -> Result<Vec<(usize, Http)>, Problem> {
    let mut workers = Vec::new();
    for number in 0..PUBLISHERS {
        workers.push((number, Http::open(server.api).await?));
    }
    Ok(workers)
}
