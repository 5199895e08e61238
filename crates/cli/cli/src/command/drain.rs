//! `trine drain`: takes an instance out of traffic, and waits until every subscriber has confirmed
//! a list without it. `trine instance drains` lists such instances.

use super::{instance::InstanceArgs, service::print_remaining, shared::watch::data};
use crate::{
    client::{Call, Client},
    options::{NamespacedListOptions, duration},
    output::{self, Format, Rows},
    problem::{Exit, Failure},
    progress::Bar,
};
use api_types::{
    Drain, DrainEvent, DrainResult, DrainState, DrainedInstance, DrainingSubscriber, List, Problem,
};
use edge::HostPort;
use http::Method;
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Maximum number of subscribers and nodes that an error lists.
const NAMED_MAX: usize = 10;

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    #[command(flatten)]
    pub(super) instance: InstanceArgs,
    /// Extra time to wait after the last subscriber has confirmed, because callers may cache the
    /// instance list; Spring Cloud LoadBalancer caches it for 35s
    #[arg(long, value_parser = duration, value_name = "DURATION")]
    settle: Option<Duration>,
    // Replaces the global option of this name.
    /// Maximum time until every subscriber has confirmed a list without the instance
    #[arg(long, default_value = "60s", value_parser = duration, value_name = "DURATION")]
    timeout: Duration,
    /// Drain the instance even if it is the last one that takes traffic. Its callers will keep
    /// using it, because SDKs ignore an empty list
    #[arg(long)]
    last: bool,
    /// Keep the instance disabled until `trine instance enable`; default: the drain also ends 60s
    /// after the instance has gone
    #[arg(long)]
    keep: bool,
}

pub(super) async fn list(
    client: &Client,
    format: Format,
    options: &NamespacedListOptions,
) -> Result<(), Failure> {
    let found: List<DrainedInstance> =
        client.call(Call::get(&["v1", "drains"]).query(options.query())).await?;
    output::write(format, &found, || rows(&found.items));
    print_remaining(&found);
    Ok(())
}

fn rows(drains: &[DrainedInstance]) -> Rows {
    let mut rows =
        Rows::new(&["NAMESPACE", "GROUP", "SERVICE", "INSTANCE", "CLUSTER", "STATE", "UNTIL"]);
    for drain in drains {
        rows.push([
            drain.namespace.to_string(),
            drain.group.to_string(),
            drain.service.to_string(),
            HostPort { host: drain.ip.to_string(), port: drain.port }.to_string(),
            drain.cluster.to_string(),
            if drain.present { "present" } else { "gone" }.to_owned(),
            if drain.keep { "enabled" } else { "enabled, or gone for 60s" }.to_owned(),
        ]);
    }
    rows
}

pub(crate) async fn run(client: &Client, format: Format, args: &Args) -> Result<(), Failure> {
    let ms = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    let (settle_ms, timeout_ms) = (args.settle.map(ms), Some(ms(args.timeout)));
    let options = Drain { settle_ms, timeout_ms, last: args.last, keep: args.keep };
    let call = args.instance.call(Method::POST, &["drain"]).json(&options);
    let mut stream = client.events(call).await?;
    let mut callers = BTreeMap::new();
    let mut confirmed = BTreeSet::new();
    let bar = Bar::of_items("callers that have confirmed");
    while let Some(event) = stream.next().await? {
        if event.name == "end" {
            return Err(Failure::of(data::<Problem>(&event)?));
        }
        let event: DrainEvent = data(&event)?;
        if format == Format::Json {
            output::json_line(&event);
        }
        match event {
            DrainEvent::Subscriber(caller) => {
                if format == Format::Table {
                    output::line(&format!("{}  {}", state(caller.state), name(&caller)));
                }
                if caller.state == DrainState::Confirmed {
                    confirmed.insert(caller.connection.clone());
                } else {
                    confirmed.remove(&caller.connection);
                }
                if caller.state == DrainState::Reconnected {
                    callers.remove(&caller.connection);
                } else {
                    callers.insert(caller.connection.clone(), caller);
                }
                bar.set(confirmed.len(), callers.len());
            }
            DrainEvent::Settling(settling) => {
                output::message(&format!(
                    "every caller has confirmed; waiting until {}",
                    settling.until
                ));
            }
            DrainEvent::Done(result) => return finish(&args.instance.address, &result, &callers),
        }
    }
    Err(Failure::new(
        Exit::Unavailable,
        "interrupted",
        format!("it is unknown whether all callers have dropped {}", args.instance.address),
        "the server ended the stream: it is stopping",
        "run the command again; the instance stays disabled",
    ))
}

fn finish(
    address: &str,
    result: &DrainResult,
    callers: &BTreeMap<String, DrainingSubscriber>,
) -> Result<(), Failure> {
    if result.drained {
        let count = result.confirmed;
        output::message(&format!(
            "drained {address}: every caller has a list without it ({count})"
        ));
        return Ok(());
    }
    let open = callers.values().filter(|caller| caller.state != DrainState::Confirmed);
    let mut open: Vec<String> =
        open.map(|caller| format!("{}: {}", name(caller), state(caller.state))).collect();
    let behind = result.behind.iter();
    open.extend(behind.map(|node| format!("{node} does not answer, or still lists the instance")));
    if result.unlisted > 0 {
        open.push(format!("{} more that the nodes do not list", result.unlisted));
    }
    let more = open.len().saturating_sub(NAMED_MAX);
    open.truncate(NAMED_MAX);
    if more > 0 {
        open.push(format!("{more} more"));
    }
    Err(Failure::new(
        Exit::TimedOut,
        "not-drained",
        format!("not every caller has dropped {address}"),
        open.join("; "),
        "check these callers, then run the command again; `trine instance enable` undoes it",
    ))
}

fn name(caller: &DrainingSubscriber) -> String {
    let application = if caller.application.is_empty() { "unknown" } else { &caller.application };
    output::replace_control_characters(&format!(
        "{} ({application}, {}, at {})",
        caller.address, caller.sdk, caller.node
    ))
}

fn state(state: DrainState) -> &'static str {
    match state {
        DrainState::Confirmed => "confirmed",
        DrainState::Pending => "not confirmed",
        DrainState::Polls => "has not polled yet",
        DrainState::Gone => "disconnected before it confirmed",
        DrainState::Reconnected => "has connected again",
    }
}
