//! `trine cache adopt|release`.

use crate::{
    client::{Call, Client},
    output,
    problem::{Exit, Failure},
};
use api_types::CacheSwitches;
use http::Method;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Covers the time for the stores to answer, and a change of the leader.
const WAIT_MAX: Duration = Duration::from_secs(15);

/// Begins a switch with the route `verb`, and waits for its outcome.
pub(super) async fn run(client: &Client, verb: &str) -> Result<(), Failure> {
    let before: CacheSwitches =
        client.call(Call::new(Method::POST, &["v1", "cache", verb])).await?;
    let began = Instant::now();
    while began.elapsed() < WAIT_MAX {
        sleep(POLL_INTERVAL).await;
        let now: CacheSwitches = client.call(Call::get(&["v1", "cache", "switches"])).await?;
        let why = match now.last.filter(|switch| switch.index > before.version) {
            Some(switch) if !switch.ended => continue,
            Some(api_types::CacheSwitch { cancelled: Some(why), .. }) => why,
            Some(switch) => {
                output::result(
                    &switch,
                    &format!("the cache {} has the mode {}", switch.cache, switch.mode),
                );
                return Ok(());
            }
            None if now.version <= before.version => continue,
            None => "the map has changed meanwhile".to_owned(),
        };
        let next = "the cache goes on as before; remove the cause, and repeat the command";
        return Err(Failure::new(
            Exit::Conflict,
            "conflict",
            "the mode has not changed",
            why,
            next,
        ));
    }
    let why = format!("no entry has decided it within {} s", WAIT_MAX.as_secs());
    let next = "check `trine status`, and repeat the command";
    Err(Failure::new(Exit::TimedOut, "timeout", "the mode may still change", why, next))
}
