//! Paths and parameters of both generations of the API.

/// Paths and parameters of one generation.
#[derive(Debug)]
pub(super) struct Api {
    /// State of the server, with its version.
    pub(super) state: Call,
    pub(super) login: &'static str,
    pub(super) namespaces: Call,
    /// Page of the configs of a namespace.
    pub(super) configs: Call,
    /// Page of the configs that match patterns.
    pub(super) search: Call,
    /// Config with its details.
    pub(super) config: Call,
    /// Beta version of a config: the gray version for clients with certain IP addresses.
    pub(super) beta: Call,
    /// Page of the past versions of a config, newest first, without their contents.
    pub(super) history: Call,
    /// Past version of a config with its content.
    pub(super) past_version: Call,
    /// Page of the services of a namespace.
    pub(super) services: Call,
    /// Page of the clients that subscribe to a service.
    pub(super) subscribers: Call,
    /// Clients that listen to a config.
    pub(super) listeners: Call,
    /// Numbers of services and instances.
    pub(super) metrics: Call,
    pub(super) users: Call,
    pub(super) roles: Call,
    pub(super) permissions: Call,
    /// Name of the query parameter for the group of a config.
    pub(super) group: &'static str,
    /// Name of the query parameter for the namespace of a config.
    pub(super) namespace: &'static str,
    /// Id of the default namespace in config calls.
    pub(super) public: &'static str,
    /// Whether the group of a service is always a separate parameter, and never part of the service
    /// name (`GROUP@@NAME`).
    pub(super) has_separate_groups: bool,
    /// Whether the list of services contains their instances. It then lacks their settings: its
    /// `protectThreshold` is always 0.
    pub(super) lists_instances: bool,
}

/// Path with its constant parameters.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) path: &'static str,
    pub(super) query: &'static [(&'static str, &'static str)],
}

const fn call(path: &'static str, query: &'static [(&'static str, &'static str)]) -> Call {
    Call { path, query }
}

/// Versions 1 and 2.
pub(super) static V1: Api = Api {
    state: call("/v1/console/server/state", &[]),
    login: "/v1/auth/login",
    namespaces: call("/v1/console/namespaces", &[]),
    configs: call(
        "/v1/cs/configs",
        &[
            ("search", "accurate"),
            ("dataId", ""),
            ("group", ""),
            ("appName", ""),
            ("config_tags", ""),
        ],
    ),
    search: call(
        "/v1/cs/configs",
        &[("search", "blur"), ("dataId", ""), ("group", ""), ("appName", ""), ("config_tags", "")],
    ),
    config: call("/v1/cs/configs", &[("show", "all")]),
    beta: call("/v1/cs/configs", &[("beta", "true")]),
    history: call("/v1/cs/history", &[("search", "accurate")]),
    past_version: call("/v1/cs/history", &[]),
    services: call("/v1/ns/catalog/services", &[("withInstances", "false")]),
    subscribers: call("/v1/ns/service/subscribers", &[("aggregation", "true")]),
    listeners: call("/v1/cs/configs/listener", &[]),
    metrics: call("/v1/ns/operator/metrics", &[("onlyStatus", "false")]),
    users: call("/v1/auth/users", &[("search", "accurate")]),
    roles: call("/v1/auth/roles", &[("search", "accurate")]),
    permissions: call("/v1/auth/permissions", &[("search", "accurate")]),
    group: "group",
    namespace: "tenant",
    public: "",
    has_separate_groups: false,
    lists_instances: false,
};

/// Version 3.
pub(super) static V3: Api = Api {
    state: call("/v3/admin/core/state", &[]),
    login: "/v3/auth/user/login",
    namespaces: call("/v3/admin/core/namespace/list", &[]),
    configs: call("/v3/admin/cs/config/list", &[("search", "blur")]),
    search: call("/v3/admin/cs/config/list", &[("search", "blur")]),
    config: call("/v3/admin/cs/config", &[]),
    beta: call("/v3/admin/cs/config/beta", &[]),
    history: call("/v3/admin/cs/history/list", &[]),
    past_version: call("/v3/admin/cs/history", &[]),
    services: call("/v3/admin/ns/service/list", &[("withInstances", "true")]),
    subscribers: call("/v3/admin/ns/service/subscribers", &[("aggregation", "true")]),
    listeners: call("/v3/admin/cs/config/listener", &[]),
    metrics: call("/v3/admin/ns/ops/metrics", &[("onlyStatus", "false")]),
    users: call("/v3/auth/user/list", &[("search", "accurate")]),
    roles: call("/v3/auth/role/list", &[("search", "accurate")]),
    permissions: call("/v3/auth/permission/list", &[("search", "accurate")]),
    group: "groupName",
    namespace: "namespaceId",
    public: "public",
    has_separate_groups: true,
    lists_instances: true,
};

/// Settings of a namespace, with its description. Only in versions 1 and 2.
pub(super) static NAMESPACE: Call = call("/v1/console/namespaces", &[("show", "all")]);
/// All ephemeral instances, by namespace and service. Only in version 1.
pub(super) static DATUMS: Call = call("/v1/ns/distro/datums", &[]);
/// Service with its settings and cluster names. Only in versions 1 and 2.
pub(super) static SERVICE: Call = call("/v1/ns/catalog/service", &[]);
/// Service with its settings and cluster names. Only in version 3.
pub(super) static SERVICE_V3: Call = call("/v3/admin/ns/service", &[]);
/// All instances of a service in one cluster. Only in version 3.
pub(super) static INSTANCES_V3: Call = call("/v3/admin/ns/instance/list", &[]);
/// Page of the instances of a service in one cluster. Only in versions 1 and 2.
pub(super) static INSTANCES: Call = call("/v1/ns/catalog/instances", &[]);
