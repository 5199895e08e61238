//! `trine explain service`: which instances get traffic, why the others do not, and whether the
//! subscribers know.

use super::{NAMED_MAX, client_name, enumerate, similar};
use crate::{
    client::{Call, Client},
    command::service::ServiceArgs,
    output::{self, Format},
    problem::Failure,
};
use api_types::{Explanation, Instance, Service, Subscriber, Subscribers};
use serde::Serialize;

#[derive(Serialize)]
struct Report {
    exists: bool,
    instances: usize,
    /// Number of instances that are healthy and enabled, and have a weight.
    available: usize,
    /// Explanations of the first other instances.
    unavailable: Vec<Explanation>,
    subscribers: Subscribers,
    /// Only for a service without instances.
    similar: Vec<similar::Name>,
}

pub(super) async fn run(
    client: &Client,
    format: Format,
    args: &ServiceArgs,
) -> Result<(), Failure> {
    let report = Report::read(client, args).await?;
    let sentence = report.summary(args);
    match format {
        Format::Json => {
            let mut json = serde_json::json!(report);
            json["sentence"] = sentence.into();
            output::json(&json);
        }
        Format::Table => {
            for line in report.unavailable.iter().map(|it| &it.sentence).chain([&sentence]) {
                output::line(line);
            }
        }
    }
    output::require_answers(&report.subscribers.silent)
}

fn is_available(instance: &Instance) -> bool {
    instance.healthy && !instance.fallback && instance.enabled && instance.weight > 0.0
}

impl Report {
    async fn read(client: &Client, args: &ServiceArgs) -> Result<Self, Failure> {
        let ServiceArgs { name, scope } = args;
        let get = |subpath: &[&str]| {
            Call::get(&[&["v1", "services", name.as_str()], subpath].concat()).query(scope.query())
        };
        let service: Option<Service> = client.find(get(&[])).await?;
        let instances = service.as_ref().map_or(&[][..], |service| &service.instances);
        let mut unavailable = Vec::new();
        for instance in instances.iter().filter(|it| !is_available(it)).take(NAMED_MAX) {
            let Instance { ip, port, cluster, .. } = instance;
            let address = base::join_host_port(base::bare_host(ip), *port);
            let call = get(&["instances", &address, "explain"]).with("cluster", Some(cluster));
            unavailable.push(client.call(call).await?);
        }
        Ok(Self {
            exists: service.is_some(),
            instances: instances.len(),
            available: instances.iter().filter(|it| is_available(it)).count(),
            unavailable,
            subscribers: client.call(get(&["subscribers"])).await?,
            similar: match instances {
                [] => similar::find(client, "services", name, scope).await,
                _ => Vec::new(),
            },
        })
    }

    fn summary(&self, ServiceArgs { name, scope }: &ServiceArgs) -> String {
        let Self { instances, available, subscribers, .. } = self;
        let service = format!("{}/{}/{name}", scope.namespace.namespace, scope.group);
        let mut sentences = vec![match instances {
            0 if !self.exists => format!("{service} does not exist."),
            0 => format!("{service} has no instances; `trine service history` shows former ones."),
            _ => {
                format!("{service} has {available} of {instances} instances available for traffic.")
            }
        }];
        let unexplained = instances - available - self.unavailable.len();
        if unexplained > 0 {
            sentences.push(format!("`trine instance list` shows {unexplained} more that are not."));
        }
        let show = |it: &Subscriber| client_name(&it.address, &it.application);
        sentences.push(match enumerate(subscribers.items.iter().map(show)) {
            Some(clients) => format!("Subscribers ({}): {clients}.", subscribers.count),
            None if subscribers.silent.is_empty() => "It has no subscribers.".to_owned(),
            None => "It has no subscribers on the nodes that answered.".to_owned(),
        });
        let behind = enumerate(subscribers.items.iter().filter(|it| !it.current).map(show));
        sentences.extend(
            behind.map(|clients| format!("The newest list is not confirmed by {clients}.")),
        );
        sentences.extend(similar::sentence(&self.similar));
        sentences.join(" ")
    }
}
