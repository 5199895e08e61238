//! Requests to the service registry: see [`naming::Request`].

use super::{Failure, unavailable};
use crate::Request::Naming as wrap;
use base::{Duration, NodeId};
use naming::{
    ClientId, ClusterNames, Edit, Instance, InstanceAddress, Outcome, Provider, Reply, Request,
    ServiceKey, ServiceMetadata, Subscriber, VerifyReport,
};
use std::{collections::BTreeMap, sync::Arc};

requests! {
    Register { client: ClientId, service: ServiceKey, instance: Instance } -> () { Reply::Done => () }
    RegisterPersistent { service: ServiceKey, instance: Instance } -> () { Reply::Done => () }
    Deregister { client: ClientId, service: ServiceKey, ip: Arc<str>, port: u16, cluster_name: Arc<str> } -> ()
        { Reply::Done => () }
    DeregisterPersistent { service: ServiceKey, ip: Arc<str>, port: u16 } -> () { Reply::Done => () }
    /// The answer tells whether the instance is known, and the time until the next beat.
    Beat { client: ClientId, service: ServiceKey, full: Option<Instance>, ip: Arc<str>, port: u16, cluster_name: Arc<str> }
        -> (bool, Duration) { Reply::Beat { known, interval } => (known, interval) }
    EditInstances { service: ServiceKey, addresses: Vec<InstanceAddress>, edit: Edit } -> Vec<InstanceAddress>
        { Reply::Outcome(Outcome::Edited(addresses)) => addresses }
    CreateService { service: ServiceKey, metadata: ServiceMetadata } -> () { Reply::Done => () }
    /// The answer tells whether something has changed.
    PatchService { service: ServiceKey, protect_threshold: Option<f64>, metadata: Option<BTreeMap<Arc<str>, Arc<str>>> }
        -> bool { Reply::Done => true, Reply::Outcome(Outcome::Unchanged) => false }
    RemoveService { service: ServiceKey } -> () { Reply::Done => () }
    Subscribe { service: ServiceKey, clusters: ClusterNames, subscriber: Subscriber } -> () { Reply::Done => () }
    SubscribingClients { service: ServiceKey } -> naming::SubscribingClients
        { Reply::SubscribingClients(clients) => clients }
    CountSubscribers { services: Vec<ServiceKey> } -> Vec<usize> { Reply::SubscriberCounts(counts) => counts }
    Providers { service: ServiceKey } -> Vec<Provider> { Reply::Providers(providers) => providers }
    Verify { after: Option<ServiceKey> } -> Box<VerifyReport> { Reply::VerifyReport(report) => report }
    Repair { peer: NodeId } -> () { Reply::Done => () }
}

type Answer<T> = T;

fn read<T>(reply: crate::Reply, answer: fn(Reply) -> T) -> Result<T, Failure> {
    let crate::Reply::Naming(reply) = reply else { return Err(unavailable(reply)) };
    match reply {
        Reply::Refused(why) | Reply::Outcome(Outcome::Refused(why)) => Err(Failure::Naming(why)),
        Reply::Outcome(Outcome::Done) => Ok(answer(Reply::Done)),
        reply => Ok(answer(reply)),
    }
}
