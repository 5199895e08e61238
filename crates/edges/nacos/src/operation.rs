//! Common interface of all operations. An operation is a parsed request: it declares its requirements, runs, and is resumed
//! when a reply arrives.

pub(crate) mod all_nodes;
pub(crate) mod check;
pub(crate) mod filter;
pub(crate) mod restricted;

use crate::{
    NacosFacts,
    access_ops::*,
    ai_ops::*,
    config_ops::*,
    lock_ops::*,
    naming_ops::*,
    operation::restricted::Restricted,
    server_ops::*,
    session::{call::client_ip, client::Client},
    wire::{
        error::ApiError,
        response::{Response, Transport},
    },
};
use access::{Action, Principal, Resource};
use base::{Consistency, Instant, Now};
use config::{Audience, ConfigKey};
use edge::{CallId, QuotaOwner, Views};
use std::{net::IpAddr, sync::Arc};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// Allowed for everyone at any time, even while the node starts.
    None,
    /// The node has started. No login is needed.
    Ready,
    /// The caller has the permission for `action` on all `resources`, and the views are fresh enough for `consistency`.
    Permission { action: Action, resources: Vec<Resource>, consistency: Consistency },
}

impl Requirement {
    /// Requires the permission to read.
    pub(crate) fn read(resource: Resource, consistency: Consistency) -> Self {
        Self::Permission { action: Action::Read, resources: vec![resource], consistency }
    }

    /// Requires the permission to write. Stale views suffice, because the views are read only for
    /// the permission check. The plane orders the writes, independently of the views.
    pub(crate) fn write(resource: Resource) -> Self {
        Self::Permission {
            action: Action::Write,
            resources: vec![resource],
            consistency: Consistency::Stale,
        }
    }
}

/// State that an operation can use.
pub(crate) struct Context<'a> {
    pub(crate) views: &'a dyn Views,
    pub(crate) now: Now,
    pub(crate) facts: &'a NacosFacts,
    pub(crate) transport: &'a Transport,
    pub(crate) call: CallId,
    pub(crate) principal: &'a Principal,
    /// Whether the request comes from another node that queries this node on behalf of its client
    /// (see `all_nodes`).
    pub(crate) is_node_read: bool,
    /// Client address reported by a proxy.
    pub(crate) forwarded: Option<IpAddr>,
    /// Value of the request's `Vipserver-Tag` header. It selects gray versions of configs.
    pub(crate) tag: Option<&'a Arc<str>>,
    pub(crate) client: &'a mut Client,
}

impl Context<'_> {
    pub(crate) fn client_ip(&self) -> IpAddr {
        client_ip(self.facts, self.forwarded)
    }

    pub(crate) fn quota_owner(&self) -> QuotaOwner {
        QuotaOwner::new(self.principal, &self.address().into())
    }

    /// Address of the client, without its port.
    pub(crate) fn address(&self) -> String {
        self.client_ip().to_string()
    }

    /// Properties of the client that select which version of a config it receives. They include both the address that the
    /// server sees and the address that the client reports. The reported address is needed because all clients behind a
    /// gateway connect from the same address.
    pub(crate) fn audience(&self) -> Audience {
        let reported = Some(&self.client.address).filter(|address| !address.is_empty()).cloned();
        let addresses = [Arc::from(self.address())].into_iter().chain(reported).collect();
        Audience {
            addresses,
            tag: kept_tag(self.tag.or(self.client.tag.as_ref())),
            labels: self.client.labels.clone(),
            agent: self.client.agent.clone(),
            application: self.client.application.clone(),
        }
    }
}

/// A listener keeps the tag of its request. A longer tag than this counts as absent.
const TAG_BYTES_MAX: usize = 1024;

fn kept_tag(tag: Option<&Arc<str>>) -> Option<Arc<str>> {
    tag.filter(|tag| tag.len() <= TAG_BYTES_MAX).cloned()
}

#[derive(Debug)]
pub(crate) enum Event {
    Reply(edge::Reply),
    /// A config that the operation listens to has changed.
    ConfigChanged(ConfigKey),
    /// The time for holding back the response is over, or the node is shutting down.
    HoldEnded,
}

#[derive(Debug)]
pub(crate) enum Step {
    Request(edge::Request),
    /// Hold the response until this time.
    Hold(Instant),
    Respond(Response),
    Fail(ApiError),
}

/// One operation of the Nacos API, in all its request formats.
pub(crate) trait Operate {
    /// Requirements that must be met before `run`.
    fn requirement(&self) -> Requirement;
    /// Starts the operation.
    fn run(&mut self, context: &mut Context<'_>) -> Step;
    /// Continues the operation after an event.
    fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
        let _ = context;
        fail(event)
    }
    /// Returns a cleanup request, for example to free resources in a plane. The session sends it when the client's call ends,
    /// even if the call got no response. The reply to the cleanup request is ignored.
    fn release(&self, call: CallId) -> Option<edge::Request> {
        let _ = call;
        None
    }
}

/// Fails an operation that received an event other than the expected reply.
pub(crate) fn fail(event: Event) -> Step {
    Step::Fail(failure(event))
}

/// Converts an unexpected event to an error: a refusal by the plane, a failure of the node, or a reply of the wrong
/// type.
pub(crate) fn failure(event: Event) -> ApiError {
    match event {
        Event::Reply(edge::Reply::Unavailable(why)) => why.into(),
        Event::Reply(edge::Reply::Naming(
            naming::Reply::Refused(refusal)
            | naming::Reply::Outcome(naming::Outcome::Refused(refusal)),
        )) => registry_error(&refusal),
        Event::Reply(edge::Reply::Config(config::Reply::Refused(refusal))) => {
            config_error(&refusal)
        }
        Event::Reply(_) | Event::ConfigChanged(_) | Event::HoldEnded => ApiError::new(
            crate::wire::error::ErrorFormat::Plain,
            http::StatusCode::INTERNAL_SERVER_ERROR,
            500,
            "unexpected internal reply, so the outcome is unknown; please report this",
        ),
    }
}

macro_rules! operations {
    ($($name:ident),* $(,)?) => {
        /// All operations of this edge.
        #[derive(Debug)]
        pub(crate) enum Operation {
            $(
                #[doc = concat!("See `", stringify!($name), "`.")]
                $name($name),
            )*
        }

        $(impl From<$name> for Operation {
            fn from(operation: $name) -> Self {
                Self::$name(operation)
            }
        })*

        impl Operate for Operation {
            fn requirement(&self) -> Requirement {
                match self { $(Self::$name(operation) => operation.requirement(),)* }
            }
            fn run(&mut self, context: &mut Context<'_>) -> Step {
                match self { $(Self::$name(operation) => operation.run(context),)* }
            }
            fn resume(&mut self, context: &mut Context<'_>, event: Event) -> Step {
                match self { $(Self::$name(operation) => operation.resume(context, event),)* }
            }
            fn release(&self, call: CallId) -> Option<edge::Request> {
                match self { $(Self::$name(operation) => operation.release(call),)* }
            }
        }
    };
}

operations!(
    Register,
    RegisterBatch,
    Deregister,
    QueryService,
    ListServices,
    Subscribe,
    QueryConfig,
    ShowVersion,
    DescribeConfig,
    PublishConfig,
    RemoveConfig,
    RemoveConfigs,
    SearchConfigs,
    ListHistory,
    ShowHistoryRow,
    BatchListen,
    WatchConfigs,
    ImportConfigs,
    ExportConfigs,
    CloneConfigs,
    ShowCapacity,
    LongPoll,
    HealthCheck,
    ShowInstance,
    EditInstance,
    EditMetadata,
    SetHealth,
    Beat,
    ManageService,
    ShowService,
    ServiceNames,
    CatalogServices,
    CatalogInstances,
    InstanceStatuses,
    ListTargets,
    UpdateCluster,
    HealthInfo,
    ShowSwitches,
    SetSwitch,
    OperatorInfo,
    ListClients,
    ShowClient,
    ListServiceClients,
    WatchServices,
    ListSubscribers,
    Metrics,
    ListListeners,
    LogIn,
    CreateAdministrator,
    ChangeAccount,
    ListAccounts,
    SearchAccounts,
    ListNamespaces,
    ChangeNamespace,
    Probe,
    ServerList,
    ServerState,
    ConsoleNotice,
    ShowPlugins,
    Restricted,
    ClusterNodes,
    Loader,
    LockOperation,
    ShowCapabilities,
    QueryMcpServer,
    ListMcpServers,
    PublishMcpServer,
    RemoveMcpServer,
    ChangeMcpEndpoint,
    ReadMcpRegistry,
    ShowSkills,
    DownloadSkill,
    UploadSkill,
    EditSkill,
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listener_keeps_no_long_tag() {
        assert_eq!(kept_tag(Some(&"blue".into())).as_deref(), Some("blue"));
        assert_eq!(kept_tag(Some(&"a".repeat(TAG_BYTES_MAX + 1).into())), None);
    }
}
