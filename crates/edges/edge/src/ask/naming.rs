//! Requests to the service registry: see [`naming::Request`].

use super::{Failure, unavailable};
use crate::Request::Naming as wrap;
use base::{Duration, NodeId};
use naming::{
    ClientId, ClientName, ClusterNames, Edit, Instance, InstanceAddress, Outcome, Provider, Reply,
    Request, ServiceKey, ServiceMetadata, Subscriber, VerifyReport,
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
    Providers { service: ServiceKey, after: Option<InstanceAddress> } -> Vec<Provider>
        { Reply::Providers(providers) => providers }
    /// Finds a page of drains, and the cursor of the next page, if there is one.
    Drains { cursor: Option<naming::DrainCursor> } -> (Vec<naming::Drain>, Option<naming::DrainCursor>)
        { Reply::Drains { drains, next } => (drains, next) }
    Verify { after: Option<ServiceKey> } -> Box<VerifyReport> { Reply::VerifyReport(report) => report }
    Preserved { service: ServiceKey, address: InstanceAddress } -> Option<naming::Preserved> { Reply::Preserved(it) => it }
    DeclareDead { node: NodeId } -> () { Reply::Done => () }
    Repair { peer: NodeId } -> () { Reply::Done => () }
    RegisterBatch { client: ClientId, service: ServiceKey, instances: Vec<Instance> } -> () { Reply::Done => () }
    Unsubscribe { service: ServiceKey } -> () { Reply::Done => () }
    UpdateService { service: ServiceKey, metadata: ServiceMetadata } -> () { Reply::Done => () }
    UpdateCluster { service: ServiceKey, cluster_name: Arc<str>, settings: naming::ClusterSettings } -> ()
        { Reply::Done => () }
    SetHealth { service: ServiceKey, address: InstanceAddress, healthy: bool } -> () { Reply::Done => () }
    Switch { switch: naming::Switch } [Request::Switch(switch)] -> () { Reply::Done => () }
    Watch { pattern: naming::Pattern } -> () { Reply::Done => () }
    Unwatch { pattern: naming::Pattern } -> () { Reply::Done => () }
    Clusters { service: ServiceKey } -> BTreeMap<Arc<str>, Arc<naming::ClusterSettings>>
        { Reply::Clusters(clusters) => clusters }
    /// Finds a page of clients, and whether more follow.
    Clients { after: Option<ClientName> } -> (Vec<ClientName>, bool) { Reply::Clients { clients, more } => (clients, more) }
    /// Finds a page of registrations, and `after` for the next page, if there is one.
    PublishedBy { client: ClientName, after: Option<ServiceKey> } -> (Vec<(ServiceKey, InstanceAddress)>, Option<ServiceKey>)
        { Reply::Published { registrations, last } => (registrations, last) }
    SubscribedBy { client: ClientName } -> Vec<(ServiceKey, Subscriber)> { Reply::SubscribedBy(all) => all }
    PublishersOf { service: ServiceKey } -> Vec<(ClientName, InstanceAddress)> { Reply::Publishers(all) => all }
    Subscribers { service: ServiceKey } -> Vec<Subscriber> { Reply::Subscribers(all) => all }
    ResponsibleFor { client: ClientId } -> NodeId { Reply::Responsible(node) => node }
    Count {} -> naming::Counts { Reply::Counts(counts) => counts }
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
