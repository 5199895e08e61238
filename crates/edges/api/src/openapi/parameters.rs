//! Names and meanings of all parameters. A name has the same meaning in all routes.

use serde_json::{Value, json};

/// Parameter in a path, after the name of a collection: `/v1/services/{service}`.
#[derive(Debug)]
pub(super) struct PathParameter {
    /// Segment before the parameter.
    collection: &'static str,
    pub(super) name: &'static str,
    description: &'static str,
    pub(super) example: &'static str,
}

const fn path(
    collection: &'static str,
    name: &'static str,
    description: &'static str,
    example: &'static str,
) -> PathParameter {
    PathParameter { collection, name, description, example }
}

const PATH: &[PathParameter] = &[
    path("caches", "cache", "Name of the cache", "queue"),
    path("change-requests", "id", "Number of the change request", "1"),
    path("config-changes", "revision", "Revision of the publish or the approval", "12"),
    path("configs", "data_id", "Data id of the config", "app"),
    path("gray", "version", "Name of the gray version: `beta` or `tag_…`", "beta"),
    path("instances", "instance", "Address of the instance: `ip:port`", "10.0.0.1:8080"),
    path("join-token", "token", "Id of the join token", "0000000000000005"),
    path(
        "keys",
        "key",
        "Key of the cache: text, or in double quotes with the escapes of `redis-cli`",
        "user:1",
    ),
    path("locks", "lock", "Name of the lock", "job"),
    path("members", "node", "Name or id of the node", "n3"),
    path("drains", "node", "Name or id of the node", "n2"),
    path("namespaces", "id", "Id of the namespace", "team"),
    path("connections", "id", "Id of the connection", "1-2a-7"),
    path("roles", "role", "Name of the role", "developer"),
    path("services", "service", "Name of the service, without its group", "web"),
    path("shards", "shard", "Number of the shard", "0"),
    path("slots", "slot", "Number of the hash slot, from 0 to 16383", "12182"),
    path("stores", "store", "Number of the store on this node, or its name", "1"),
    path("tokens", "name", "Name of the API token", "deploy"),
    path("users", "user", "Name of the user", "orders"),
];

/// Parameter in a query.
#[derive(Debug)]
pub(super) struct QueryParameter {
    name: &'static str,
    /// JSON type of the value.
    kind: &'static str,
    description: &'static str,
}

const fn text(name: &'static str, description: &'static str) -> QueryParameter {
    QueryParameter { name, kind: "string", description }
}

const fn number(name: &'static str, description: &'static str) -> QueryParameter {
    QueryParameter { name, kind: "integer", description }
}

const fn flag(name: &'static str, description: &'static str) -> QueryParameter {
    QueryParameter { name, kind: "boolean", description }
}

const QUERY: &[QueryParameter] = &[
    flag(
        "accept_loss",
        "Whether to go on although keys or acknowledged writes of the cache can be lost",
    ),
    flag(
        "accept_pause",
        "Whether to accept a pause that too few nodes or replicas make unavoidable",
    ),
    text("action", "`r` to read, `w` to write, or `rw`"),
    text("actor", "Only records of this user"),
    text("address", "Only records of clients with this IP address"),
    text(
        "after",
        "Position in the journal after which the events begin: the id of an event, or a time in UTC. The default is now",
    ),
    text("after_group", "Group of the service after which the page begins"),
    text("after_namespace", "Namespace of the service after which the page begins"),
    text("after_service", "Name of the service after which the page begins"),
    flag("all_namespaces", "Whether to list all namespaces, in place of `namespace`"),
    flag("allow_invalid", "Whether to accept contents with syntax errors"),
    text("app", "Application that owns the config. Unchanged if absent"),
    number("before", "Only entries before this revision or id"),
    text(
        "at",
        "Time in UTC by RFC 3339: end of the period, or moment whose state is returned. The default is now",
    ),
    text(
        "cache",
        "Name of the cache. The default is the only one, or else the one named `default`",
    ),
    flag("clients", "Whether to count the clients of each node"),
    text("cluster", "Cluster name of the instance. The default is `DEFAULT`"),
    text("clusters", "Only instances with these cluster names, separated by commas"),
    text("config", "Only requests that contain this config: `GROUP/DATA_ID`"),
    text("configs", "Full names `NAMESPACE/GROUP/DATA_ID`, separated by commas"),
    text(
        "consistency",
        "Lowest consistency of the data: `stale`, `bounded(500ms)`, `session` or `linearizable`. A node that cannot \
         prove it answers 503. `auto(2s,50ms)` is `linearizable` if that takes at most 50 ms, and otherwise \
         `bounded(2s)`. Ephemeral instances have only `stale`",
    ),
    text("contains", "Only entries whose name contains this text"),
    flag("content", "Whether to return the contents"),
    number("cursor", "Position after an earlier part: its `next`. The default is the first part"),
    number("db", "Number of the database, from 0 to 15. The default is 0"),
    number("element", "Position in the page, from 0, of the element whose whole text is read"),
    text("description", "Description for people. Unchanged if absent"),
    text(
        "encrypted_data_key",
        "Key of an encrypted content; empty for plain text. Required if the content replaces an encrypted one",
    ),
    text("event", "Only records whose action begins with this text, such as `config.` or `login`"),
    number("epoch", "Acknowledge the losses up to this epoch, from an earlier response"),
    flag("fold", "Whether to leave out differences in own keys"),
    flag(
        "force",
        "Whether to release a lock that another client holds, or to remove a node although other voters do not answer",
    ),
    text("from", "Id of the source namespace"),
    number(
        "gray_revision",
        "Revision that the gray version must have. For the deletion of a config: the greatest revision of its gray versions, or 0 for none",
    ),
    text("group", "Group. The default is `DEFAULT_GROUP`, and for lists all groups"),
    text(
        "in",
        "Where to search: `name`, `group`, `tag` or `content`, separated by commas. The default is all",
    ),
    text("instance", "Address of an instance: `ip:port`. The response tells which nodes list it"),
    number("limit", "Maximum number of entries"),
    flag("listeners", "Whether to count the clients that listen to each config"),
    text(
        "namespace",
        "Id of the namespace. The default is `public`, and for searches all namespaces",
    ),
    text(
        "node",
        "Name or id of the node whose own state is returned. By default, some routes merge the state of all nodes",
    ),
    text("nodes", "Names or ids of nodes, separated by commas"),
    text("note", "Reason for the change, which the history shows. At most 512 characters"),
    number("offset", "Number of entries to skip"),
    text("pattern", "Only keys that match this pattern, as in `SCAN` of Redis"),
    text("prefix", "Only keys that begin with this text"),
    flag("progress", "Whether to ask the stores for the lag of replicas and the progress of moves"),
    text("policy", "What to do if a config exists: `abort` (default), `skip` or `overwrite`"),
    text(
        "result",
        "Only records with this result: `ok`, `unchanged`, `begun`, `failed`, `denied` or `unknown`",
    ),
    text(
        "request",
        "Submit the change for review, with this note, instead of applying it. Only for protected namespaces",
    ),
    text("bypass", "An administrator's reason to change a protected namespace without a review"),
    text("reason", "Reason for the audit log. Required for a protected namespace"),
    text("in_namespace", "Only entries of this namespace. The default is all namespaces"),
    flag("pending", "`true` for only pending requests, `false` for only closed ones"),
    text("role", "Name of a role"),
    text("user", "Name of a user"),
    text("resource", "Pattern `NAMESPACE:GROUP:TYPE/NAME`, in which `*` matches any text"),
    text(
        "services",
        "Names of services, separated by spaces. A group precedes its service: `GROUP@@SERVICE`",
    ),
    text(
        "since",
        "Start of the period, as time in UTC by RFC 3339. The default is an hour before its end, and for the audit log its beginning",
    ),
    text(
        "sort",
        "Order: `name` (the default), `changed` for the last change first, or `instances` for the largest services first",
    ),
    text(
        "state",
        "Only services in this state: `unhealthy` if they have an unhealthy instance, `not-serving` if none of their \
         instances takes traffic, `empty`, or `differs` if another node lists other instances",
    ),
    number("snapshot", "Random number that names the snapshot"),
    number(
        "part",
        "Number of the part. The default, 0, takes the snapshot; each later part can be read once",
    ),
    number("first_slot", "First slot of the snapshot. The default is 0"),
    number("last_slot", "Last slot of the snapshot. The default is 16383"),
    number("start", "Position in the value: the `next_start` of an earlier part"),
    flag("stop_gray", "Whether to delete the gray versions together with the config"),
    text("store", "Store that lists the next part: the `next_store` of an earlier one"),
    text("tags", "Tags, separated by commas. Unchanged if absent"),
    text("text", "Text to search for, ignoring case"),
    text("to", "Id of the target namespace"),
    text(
        "topics",
        "What to follow, separated by spaces: `status`, `agreement`, `perspectives`, `namespaces`, `services`, \
         `journal`, `service:NAMESPACE/GROUP/NAME`, `config:NAMESPACE/GROUP/DATA_ID`",
    ),
    number("token", "Fencing token of the grant"),
    text("type", "Content type: `yaml`, `json`, … Unchanged if absent"),
    text("until", "End of the period, as time in UTC by RFC 3339. The default is now"),
    flag("verbose", "Whether to return all checks"),
    flag(
        "watch",
        "Whether to keep the response open, and to send the state again after each change",
    ),
    flag("without_config", "Whether to list only the gray versions whose config does not exist"),
];

/// Path parameters for the `{}` placeholders of a path, in order. Skips a placeholder whose
/// preceding segment is not in `PATH`.
pub(super) fn in_path(path: &str) -> impl Iterator<Item = &'static PathParameter> {
    let segments = path.split('/').zip(path.split('/').skip(1));
    let collections = segments.filter(|(_, segment)| *segment == "{}").map(|(before, _)| before);
    collections.filter_map(|name| PATH.iter().find(|parameter| parameter.collection == name))
}

/// Value of a parameter in an example query.
pub(super) fn example(query: &str, name: &str) -> Option<String> {
    let mut pairs = form_urlencoded::parse(query.as_bytes());
    pairs.find(|(given, _)| given == name).map(|(_, value)| value.into_owned())
}

impl PathParameter {
    pub(super) fn document(&self) -> Value {
        let Self { name, description, example, .. } = self;
        json!({
            "name": name,
            "in": "path",
            "required": true,
            "description": description,
            "schema": { "type": "string" },
            "example": example,
        })
    }
}

impl QueryParameter {
    pub(super) fn find(name: &str) -> Option<&'static Self> {
        QUERY.iter().find(|parameter| parameter.name == name)
    }

    pub(super) fn document(&self, required: bool, example: Option<String>) -> Value {
        let Self { name, kind, description } = self;
        let mut parameter = json!({
            "name": name,
            "in": "query",
            "required": required,
            "description": description,
            "schema": { "type": kind },
        });
        if let Some(example) = example {
            parameter["example"] = example.into();
        }
        parameter
    }
}
