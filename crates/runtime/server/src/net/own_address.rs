//! The addresses at which others reach this node: the host that it advertises, and the IP address
//! that its stores announce to Redis clients.
//!
//! What a machine knows about its own name is often wrong. Debian maps it to 127.0.1.1, and the
//! name of a new pod resolves to nothing, or to its predecessor. Yet behind NAT, only the name
//! leads to the right address.

use super::{listen::has_family, resolver::Resolver};
use crate::{
    Auth, Settings, StartError,
    machine::clock::Clock,
    tasks::{phase::Phase, spawn::spawn},
};
use host::Host;
use membership::{Address, is_loopback};
use settings::cluster::PEER_PORT;
use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
    sync::Arc,
    time::Duration,
};
use tokio::{
    sync::watch,
    time::{sleep, timeout},
};

/// Time for a lookup while a node determines its own address. One dead name server takes 5 s of it.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(8);
/// Interval at which the address of the stores is determined again.
const REFRESH_INTERVAL: Duration = Duration::from_secs(5);
/// Addresses that are reserved for documentation (RFC 5737 and 3849), so that the default routes
/// lead to them.
const EXTERNAL_IPS: [IpAddr; 2] = [
    IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)),
    IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1)),
];

/// Host at which other nodes reach this one, if its peer listener has the address `listen`.
///
/// # Errors
/// If other nodes may be elsewhere, but this machine has only loopback addresses.
pub(crate) async fn advertised_host(
    settings: &Settings,
    listen: Option<SocketAddr>,
    resolver: &Resolver,
) -> Result<String, StartError> {
    if let Some(advertise) = &settings.cluster.advertise {
        return Ok(advertise.host.clone());
    }
    let listen = listen.map_or(Ipv6Addr::UNSPECIFIED.into(), |listen| listen.ip());
    if !listen.is_unspecified() {
        return Ok(listen.to_string());
    }
    let detected = detect(listen, &settings.cluster.join, resolver).await;
    detected.map(|ip| ip.to_string()).ok_or(StartError::NoAddress)
}

/// Host at which clients reach an API that listens on `listen`. `host` is the advertised host of
/// the node.
pub(crate) fn api_host(settings: &Settings, listen: IpAddr, host: &str) -> String {
    // A detected host belongs to the peer listener, which may use another interface.
    let has_own_interface = !listen.is_unspecified() && settings.cluster.advertise.is_none();
    // An API on a loopback address is not reachable at the advertised host.
    if listen.is_loopback() || has_own_interface { listen.to_string() } else { host.to_owned() }
}

/// Determines the IP address at which clients reach the stores of this node.
pub(crate) struct StoreAddress {
    /// The address, if it follows from the settings.
    fixed: Option<IpAddr>,
    /// Result of the last refresh that has had one.
    current: Option<IpAddr>,
    /// The advertised host, with any port.
    name: Option<Address>,
    listen: IpAddr,
    join: Vec<Address>,
    resolver: Resolver,
}

impl StoreAddress {
    /// For stores that listen on `listen`. `host` is the advertised host of the node.
    pub(crate) fn new(settings: &Settings, listen: IpAddr, host: &str, resolver: Resolver) -> Self {
        let specific = Some(listen).filter(|ip| !ip.is_unspecified());
        // Unlike the name of a machine, `localhost` is meant to be loopback.
        let literal =
            if host == "localhost" { Ok(Ipv4Addr::LOCALHOST.into()) } else { host.parse() };
        let literal = literal.ok().filter(|ip| has_family(listen, *ip));
        Self {
            fixed: settings.cache.bus.announced_ip.or(specific).or(literal),
            current: None,
            name: Address::new(&base::join_host_port(host, PEER_PORT)).ok(),
            listen,
            join: settings.cluster.join.clone(),
            resolver,
        }
    }

    /// Keeps the address up to date until the server stops. `reached_at` is the local address at
    /// which another node has last connected.
    pub(crate) async fn run(
        mut self,
        host: Arc<Host>,
        clock: Clock,
        mut reached_at: watch::Receiver<Option<IpAddr>>,
        mut phase: watch::Receiver<Phase>,
    ) {
        let refresh = async {
            while self.fixed.is_none() {
                tokio::select! {
                    biased;
                    Ok(()) = reached_at.changed() => {}
                    () = sleep(REFRESH_INTERVAL) => {}
                }
                let (before, linked) = (self.current, *reached_at.borrow_and_update());
                if let Some(ip) = self.refresh(linked).await.filter(|ip| Some(*ip) != before) {
                    tracing::info!(%ip, "cache announces a new address");
                    host.set_store_ip(clock.now(), ip);
                }
            }
        };
        tokio::select! {
            biased;
            () = Phase::Stopped.reached(&mut phase) => {}
            () = refresh => {}
        }
    }

    /// Determines the address again. `linked` is the local address of a link. `None` if the
    /// address is unknown.
    pub(crate) async fn refresh(&mut self, linked: Option<IpAddr>) -> Option<IpAddr> {
        if self.fixed.is_some() {
            return self.fixed;
        }
        let named = match &self.name {
            Some(name) => resolve(&self.resolver, name).await.unwrap_or_default(),
            None => Vec::new(),
        };
        // Nodes prefer IPv6 for their links, but more clients have IPv4.
        let peers = self.join.iter().filter_map(|name| self.resolver.last(name)).flatten();
        let ipv4 = ip_toward(self.listen, peers.map(|it| it.ip())).filter(IpAddr::is_ipv4);
        let linked = linked.map(|ip| ipv4.filter(|_| ip.is_ipv6()).unwrap_or(ip));
        let has_route = |ip| local_ip_toward(ip).is_some();
        self.current = match choose(self.listen, &named, self.current, linked, has_route) {
            Some(ip) => Some(ip),
            None => detect(self.listen, &self.join, &self.resolver).await.or(self.current),
        };
        self.current
    }
}

/// Chooses among the addresses of the advertised name, or else takes that of the links. More
/// clients have IPv4 than IPv6. Among equals, `current` stays, because name servers rotate their
/// answers.
fn choose(
    listen: IpAddr,
    named: &[IpAddr],
    current: Option<IpAddr>,
    linked: Option<IpAddr>,
    has_route: impl Fn(IpAddr) -> bool,
) -> Option<IpAddr> {
    let usable = named.iter().copied().filter(|ip| is_usable(listen, *ip));
    let best = usable.min_by_key(|ip| (!has_route(*ip), ip.is_ipv6(), Some(*ip) != current));
    best.or(linked.filter(|ip| is_usable(listen, *ip)))
}

/// Whether another machine could reach a listener on `listen` at `ip`.
fn is_usable(listen: IpAddr, ip: IpAddr) -> bool {
    // An address of the link is useless without the name of the client's interface.
    let needs_scope = matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local());
    !ip.is_loopback() && !ip.is_unspecified() && !needs_scope && has_family(listen, ip)
}

/// The IP addresses of a name. The last known ones outlive a failure of the name servers.
async fn resolve(resolver: &Resolver, name: &Address) -> Option<Vec<IpAddr>> {
    let found = timeout(LOOKUP_TIMEOUT, resolver.lookup(name)).await.ok().and_then(Result::ok);
    Some(found.or_else(|| resolver.last(name))?.iter().map(SocketAddr::ip).collect())
}

/// The address of the interface that leads to the other nodes, for a listener on all interfaces.
/// It is loopback only if no node in `join` can be elsewhere.
async fn detect(listen: IpAddr, join: &[Address], resolver: &Resolver) -> Option<IpAddr> {
    // The lookups run side by side, because each may be slow.
    let begin = |name: &Address| {
        let (resolver, name) = (resolver.clone(), name.clone());
        spawn(async move { resolve(&resolver, &name).await })
    };
    let (mut others, mut are_all_known) = (Vec::new(), true);
    for lookup in join.iter().map(begin).collect::<Vec<_>>() {
        let found = lookup.await.ok().flatten();
        are_all_known &= found.is_some();
        others.extend(found.into_iter().flatten());
        if let Some(own) = ip_toward(listen, others.iter().copied()) {
            return Some(own);
        }
    }
    let is_local_cluster = !join.is_empty() && join.iter().all(is_loopback);
    let outward = own_ips().find(|own| !is_local_cluster && is_usable(listen, *own));
    let are_all_local = are_all_known && others.iter().all(IpAddr::is_loopback);
    outward.or(are_all_local.then_some(Ipv4Addr::LOCALHOST.into()))
}

/// A usable address of an interface that leads to one of `others`, of IPv4 if possible.
fn ip_toward(listen: IpAddr, others: impl Iterator<Item = IpAddr>) -> Option<IpAddr> {
    let own = others.filter_map(local_ip_toward).filter(|own| is_usable(listen, *own));
    own.min_by_key(IpAddr::is_ipv6)
}

/// The addresses of this machine, first those of the default routes.
fn own_ips() -> impl Iterator<Item = IpAddr> {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default().into_iter();
    let routed = EXTERNAL_IPS.into_iter().filter_map(local_ip_toward);
    routed.chain(interfaces.filter(|it| it.is_oper_up() && !it.is_link_local()).map(|it| it.ip()))
}

/// The source address of packets to `other`, if there is a route. Nothing is sent.
fn local_ip_toward(other: IpAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if other.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect((other, PEER_PORT)).ok()?;
    Some(socket.local_addr().ok()?.ip())
}

/// A warning if clients need no login, and the internet may reach them over IPv6. NAT, which hides
/// the IPv4 address of such a machine, does not hide this one.
pub(crate) fn exposure(settings: &Settings) -> Option<String> {
    let Settings { listen, cache, .. } = settings;
    let redis = cache.listen.filter(|_| cache.cluster != crate::CacheCluster::Off);
    let listeners = [listen.api, listen.grpc, listen.console, redis, cache.listen_primary];
    let is_open = listeners.iter().flatten().any(|it| it.ip() == Ipv6Addr::UNSPECIFIED);
    if settings.auth == Auth::On || !is_open {
        return None;
    }
    // Global unicast addresses are those in 2000::/3.
    let global =
        own_ips().find(|ip| matches!(ip, IpAddr::V6(ip) if ip.segments()[0] >> 13 == 1))?;
    Some(format!(
        "clients need no login, and {global} is a global IPv6 address, which NAT does not hide: set \
         `auth = \"on\"`, block the ports in the IPv6 firewall, or listen on 0.0.0.0"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_is_preferred_to_links_unless_it_is_useless() {
        let ip = |text: &str| text.parse::<IpAddr>().ok();
        for (listen, named, current, linked, expected) in [
            ("::", "203.0.113.1", "", "172.17.0.2", "203.0.113.1"),
            ("::", "127.0.1.1 ::1", "", "10.0.0.1", "10.0.0.1"),
            ("::", "127.0.1.1", "", "127.0.0.1", ""),
            ("::", "fe80::1", "", "fd00::1", "fd00::1"),
            ("::", "fd00::1 10.0.0.1", "fd00::1", "", "10.0.0.1"),
            ("::", "10.9.9.9 fd00::1", "", "", "fd00::1"),
            ("::", "10.0.0.2 10.0.0.1", "10.0.0.1", "", "10.0.0.1"),
            ("::", "10.0.0.2", "10.0.0.1", "10.0.0.1", "10.0.0.2"),
            ("0.0.0.0", "fd00::1", "", "10.0.0.1", "10.0.0.1"),
            ("0.0.0.0", "", "", "fd00::1", ""),
        ] {
            let all: Vec<IpAddr> = named.split(' ').filter_map(ip).collect();
            let has_route = |to| Some(to) != ip("10.9.9.9");
            let chosen =
                choose(ip(listen).expect("valid"), &all, ip(current), ip(linked), has_route);
            assert_eq!(chosen, ip(expected), "{listen}: {named}");
        }
    }
}
