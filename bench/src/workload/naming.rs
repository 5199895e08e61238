//! Registry requests of the workloads.

use crate::{
    grpc::{self, Grpc},
    http::Http,
    problem::WrongReply,
};
use http::Method;
use serde::Deserialize;
use std::net::SocketAddr;

/// Number of hosts of the queried service.
pub(crate) const HOSTS: u16 = 10;

#[derive(Deserialize)]
pub(crate) struct Host {
    pub(crate) ip: String,
    pub(crate) port: u16,
    pub(crate) weight: f64,
}

/// Fields of a `ServiceInfo` that the workloads verify.
#[derive(Deserialize)]
pub(crate) struct ServiceInfo {
    pub(crate) hosts: Vec<Host>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct QueryResponse {
    service_info: ServiceInfo,
}

impl ServiceInfo {
    /// Checks that the list contains exactly the hosts from `register_hosts`.
    pub(crate) fn verify(&self, hosts: u16) -> Result<(), WrongReply> {
        let right = |host: &Host| host.ip == "10.0.0.1" && (1..=hosts).contains(&host.port);
        let mut ports: Vec<u16> =
            self.hosts.iter().filter(|host| right(host)).map(|host| host.port).collect();
        ports.sort_unstable();
        ports.dedup();
        if ports.len() == usize::from(hosts) && self.hosts.len() == ports.len() {
            return Ok(());
        }
        let (right, all) = (ports.len(), self.hosts.len());
        Err(WrongReply(format!("{all} hosts, {right} of the {hosts} that were registered")))
    }
}

/// Number of hosts that a node lists for a service over HTTP v1.
pub(crate) async fn count(client: &mut Http, service: &str) -> Result<usize, WrongReply> {
    let path = format!("/nacos/v1/ns/instance/list?serviceName={service}");
    let reply = client.call(Method::GET, &path, String::new()).await?;
    let listed: Result<ServiceInfo, _> = serde_json::from_slice(&reply);
    listed.map(|listed| listed.hosts.len()).map_err(|_| WrongReply::expected("a list", &reply))
}

/// The framework whose metadata an instance has.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Framework {
    /// Spring Cloud: two keys, equal for all instances.
    Spring,
    /// Dubbo, by interface: 16 keys, of which some differ by service and some by instance.
    Dubbo,
}

impl Framework {
    pub(crate) fn metadata(self, service: &str, number: u64) -> String {
        let (pid, time) = (number % 400 + 1, 1_790_000_000_000 + number);
        match self {
            Self::Spring => r#"{"preserved.register.source":"SPRING_CLOUD","management.endpoints.web.base-path":"/actuator"}"#.into(),
            Self::Dubbo => format!(
                r#"{{"anyhost":"true","application":"shop","category":"providers","deprecated":"false","dubbo":"2.0.2","dynamic":"true","generic":"false","interface":"com.example.{service}","methods":"cancel,create,find,list,update","path":"com.example.{service}","pid":"{pid}","protocol":"dubbo","release":"3.2.14","service-name-mapping":"true","side":"provider","timestamp":"{time}"}}"#
            ),
        }
    }
}

/// A different address for each number.
pub(crate) fn ip(number: u64) -> String {
    format!("10.{}.{}.{}", number >> 16 & 255, number >> 8 & 255, number & 255)
}

/// JSON of one instance.
pub(crate) fn instance((ip, port): (&str, u16), weight: u64, metadata: &str) -> String {
    format!(
        r#"{{"ip":"{ip}","port":{port},"weight":{weight}.0,"healthy":true,"enabled":true,"ephemeral":true,"clusterName":"DEFAULT","metadata":{metadata}}}"#
    )
}

/// Registers 10.0.0.1 with the ports 1 to `hosts` in one request.
pub(crate) async fn register_hosts(
    client: &mut Grpc,
    service: &str,
    hosts: u16,
) -> Result<(), WrongReply> {
    register_batch(client, service, ("10.0.0.1", hosts)).await
}

/// Registers instances of Spring Cloud with the ports 1 to `hosts` in one request.
pub(crate) async fn register_batch(
    client: &mut Grpc,
    service: &str,
    (ip, hosts): (&str, u16),
) -> Result<(), WrongReply> {
    let metadata = Framework::Spring.metadata(service, 0);
    let instances: Vec<_> = (1..=hosts).map(|port| instance((ip, port), 1, &metadata)).collect();
    let json = format!(
        r#"{{"namespace":"public","serviceName":"{service}","groupName":"DEFAULT_GROUP","type":"batchRegisterInstance","requestId":"1","instances":[{}]}}"#,
        instances.join(",")
    );
    client.ask("BatchInstanceRequest", &json, "BatchInstanceResponse").await.map(drop)
}

/// Fills a service with 10 instances, or a multiple of 100. They exist as long as the returned
/// connections.
pub(crate) async fn fill(
    grpc: SocketAddr,
    service: &str,
    hosts: u16,
) -> Result<Vec<Grpc>, WrongReply> {
    let mut owners = Vec::new();
    for owner in 0..hosts.div_ceil(100) {
        let mut client = Grpc::open(grpc, None).await?;
        register_batch(&mut client, service, (&ip(owner.into()), hosts.min(100))).await?;
        owners.push(client);
    }
    Ok(owners)
}

/// Registers an instance of Spring Cloud.
pub(crate) async fn register(
    client: &mut Grpc,
    service: &str,
    address: (&str, u16),
    weight: u64,
) -> Result<(), WrongReply> {
    let instance = instance(address, weight, &Framework::Spring.metadata(service, 0));
    change(client, service, "registerInstance", &instance).await
}

pub(crate) async fn change(
    client: &mut Grpc,
    service: &str,
    kind: &str,
    instance: &str,
) -> Result<(), WrongReply> {
    let json = format!(
        r#"{{"namespace":"public","serviceName":"{service}","groupName":"DEFAULT_GROUP","type":"{kind}","requestId":"1","instance":{instance}}}"#
    );
    client.ask("InstanceRequest", &json, "InstanceResponse").await.map(drop)
}

/// Checks the number of instances in these services together.
pub(crate) async fn verify_count(
    api: SocketAddr,
    services: impl IntoIterator<Item = String>,
    expected: u64,
) -> Result<(), WrongReply> {
    let (mut client, mut listed) = (Http::open(api).await?, 0);
    for service in services {
        listed += count(&mut client, &service).await? as u64;
    }
    if listed == expected {
        Ok(())
    } else {
        Err(WrongReply(format!("{listed} of {expected} instances")))
    }
}

pub(crate) async fn query(client: &mut Grpc, service: &str, hosts: u16) -> Result<(), WrongReply> {
    let json = format!(
        r#"{{"namespace":"public","serviceName":"{service}","groupName":"DEFAULT_GROUP","cluster":"","healthyOnly":false,"udpPort":0,"requestId":"1"}}"#
    );
    let reply = client.ask("ServiceQueryRequest", &json, "QueryServiceResponse").await?;
    grpc::read::<QueryResponse>(&reply)?.service_info.verify(hosts)
}
