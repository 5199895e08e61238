//! Routes: maps method and path to an operation, and describes it for the OpenAPI document. Every
//! route of the API is in this table. A test in `openapi` reports what is missing in the
//! description of a new route.
//!
//! A route is `heavy` if its work grows with the stored data, and otherwise `light`: see
//! [`edge::Cost`].

mod description;
mod find;

#[cfg(test)]
pub(crate) use description::SchemaOf;
pub(crate) use description::{Route, TokenRule};
pub(crate) use find::find;

use crate::op::{self, node::health::Health};
use api_types::{
    AccessRevision, Acquisition, Agreement, AnonymousClients, ApiToken, ApiTokenOptions,
    BeatResult, CacheBatch, CacheBatchResult, CacheExport, CacheKey, CacheKeys, CacheOwners,
    CachePlan, CacheShards, CacheSlots, CacheStatus, CacheSwitches, CacheValue, Cluster, Config,
    ConfigHistory, ConfigListeners, ConfigPlan, ConfigRetention, ConfigSummary, Connections,
    Credentials, DeadNode, DeviceLogin, DevicePoll, DeviceResult, Drain, DrainEvent, Explanation,
    Grant, GrayUpdate, GrayVersion, History, HotKeys, ImportResult, Instance, InstanceUpdate,
    JoinTokenOptions, Leadership, List, ListenerCounts, Load, Lock, Me, Namespace,
    NamespaceConsistency, NamespaceUpdate, NewApiToken, NewJoinToken, OidcCode, OidcLogin,
    OkToStop, PasswordChange, PastChange, Perspectives, PlannedChange, ProvidedInstances,
    PurgeResult, Rebalance, RebalanceResult, Redundancy, Registration, RegistrationResult,
    Registrations, Reload, Renewal, Repair, RetentionUpdate, RevocationResult, Role, Rollout,
    RolloutStart, Service, ServiceList, ServiceUpdate, ShardChange, ShardFailover, ShardLosses,
    ShardPromotion, SlotMoveStart, Status, SubscriberCounts, Subscribers, Token, TokenKeyRotation,
    TopicEvent, User, UserUpdate, Verification, Warnings, WriteResult,
};
use api_types::{
    BackupPosition, BackupProgress, ChangeRequest, ChangeRequestSummary, ReviewComment,
};
use description::{heavy, light, probe};
use http::Method;

/// All routes. Errors list the allowed methods of a path in this order.
pub(crate) static ROUTES: &[Route] = &[
    probe("/livez", op::node::health::live)
        .summary("Check that the process is alive")
        .returns::<Health>(),
    probe("/readyz", op::node::health::ready)
        .summary("Check that the node can serve clients")
        .returns::<Health>(),
    light(Method::POST, "/v1/login", op::accounts::login::parse)
        .token(TokenRule::Ignored)
        .summary("Log in")
        .body::<Credentials>(r#"{"username": "nacos", "password": "secret"}"#)
        .returns::<Token>(),
    light(Method::POST, "/v1/login/oidc", op::accounts::oidc_login::begin_code)
        .token(TokenRule::Ignored)
        .summary("Begin single sign-on in a browser")
        .returns::<OidcLogin>(),
    light(Method::POST, "/v1/login/oidc/code", op::accounts::oidc_login::redeem_code)
        .token(TokenRule::Ignored)
        .summary("Finish single sign-on in a browser")
        .body::<OidcCode>(r#"{"secret": "kq3V", "state": "Zt8w", "code": "b1Xe"}"#)
        .returns::<Token>(),
    light(Method::POST, "/v1/login/oidc/device", op::accounts::oidc_login::begin_device)
        .token(TokenRule::Ignored)
        .summary("Begin single sign-on with the device flow")
        .returns::<DeviceLogin>(),
    light(Method::POST, "/v1/login/oidc/device/token", op::accounts::oidc_login::poll_device)
        .token(TokenRule::Ignored)
        .summary("Poll for the result of the device flow")
        .body::<DevicePoll>(r#"{"device_code": "Gm4R"}"#)
        .returns::<DeviceResult>(),
    light(Method::GET, "/v1/me", op::accounts::me::parse)
        .token(TokenRule::Optional)
        .summary("Show the user, and what the client may do")
        .returns::<Me>(),
    light(Method::PUT, "/v1/me/password", op::accounts::password_put::parse)
        .summary("Change one's own password")
        .body::<PasswordChange>(r#"{"old_password": "old secret", "new_password": "new secret"}"#)
        .returns::<RevocationResult>(),
    heavy(Method::GET, "/v1/users", op::accounts::user_list::parse)
        .summary("List the users with their roles")
        .returns::<List<User>>(),
    light(Method::PUT, "/v1/users/{}", op::accounts::user_put::parse)
        .if_match("`etag` of the user, in double quotes")
        .creates("user")
        .summary("Create a user, or set its password")
        .body::<UserUpdate>(r#"{"password": "new secret"}"#)
        .returns::<RevocationResult>(),
    light(Method::DELETE, "/v1/users/{}", op::accounts::user_put::parse_delete)
        .if_match("`etag` of the user, in double quotes")
        .summary("Delete a user")
        .returns::<RevocationResult>(),
    heavy(Method::GET, "/v1/tokens", op::accounts::api_tokens::list)
        .summary("List the API tokens")
        .returns::<List<ApiToken>>(),
    light(Method::POST, "/v1/tokens", op::accounts::api_tokens::create)
        .creates("token")
        .summary("Create an API token")
        .body::<ApiTokenOptions>(r#"{"name": "deploy", "role": "developer", "ttl_s": 86400}"#)
        .returns::<NewApiToken>(),
    light(Method::DELETE, "/v1/tokens/{}", op::accounts::api_tokens::revoke)
        .if_match("`etag` of the token, in double quotes")
        .summary("Revoke an API token")
        .returns::<RevocationResult>(),
    light(Method::POST, "/v1/logout", op::accounts::revocation::logout)
        .summary("Revoke the login token of this request")
        .returns::<RevocationResult>(),
    light(Method::GET, "/v1/access-revision", op::accounts::revocation::access_revision)
        .summary("Show how far a node has applied the changes of users and permissions")
        .returns::<AccessRevision>(),
    heavy(Method::GET, "/v1/connections", op::accounts::connections::list)
        .summary("List the gRPC connections with their users")
        .returns::<Connections>(),
    light(Method::DELETE, "/v1/connections/{}", op::accounts::connections::close)
        .summary("Close a gRPC connection of this node, and remove its instances")
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/registrations", op::accounts::connections::registrations)
        .summary("List the ephemeral instances that depend on a user, a role or a permission; by default, one's own")
        .query("user=orders")
        .returns::<Registrations>(),
    heavy(Method::GET, "/v1/anonymous-clients", op::accounts::anonymous_clients::parse)
        .summary("List the clients that a required login would refuse")
        .returns::<AnonymousClients>(),
    light(Method::GET, "/v1/webhooks", op::cluster::webhooks::parse)
        .summary("List the webhooks with their backlogs")
        .returns::<api_types::Webhooks>(),
    heavy(Method::GET, "/v1/audit", op::audit_log::parse)
        .summary("Search the audit log")
        .returns::<api_types::AuditRecords>(),
    heavy(Method::GET, "/v1/roles", op::accounts::role_list::parse)
        .summary("List the roles with their users and permissions")
        .returns::<List<Role>>(),
    light(Method::DELETE, "/v1/roles/{}", op::accounts::role_change::delete)
        .if_match("`etag` of the role, in double quotes")
        .summary("Delete a role with its permissions")
        .returns::<RevocationResult>(),
    light(Method::PUT, "/v1/roles/{}/users/{}", op::accounts::role_change::grant)
        .if_match("`etag` of the role, in double quotes")
        .creates("role")
        .summary("Give a role to a user")
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/roles/{}/users/{}", op::accounts::role_change::revoke)
        .if_match("`etag` of the role, in double quotes")
        .summary("Take a role from a user")
        .returns::<RevocationResult>(),
    light(Method::PUT, "/v1/roles/{}/permissions", op::accounts::role_change::permit)
        .if_match("`etag` of the role, in double quotes")
        .summary("Give a permission to a role")
        .query("resource=public:*:*&action=rw")
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/roles/{}/permissions", op::accounts::role_change::forbid)
        .if_match("`etag` of the role, in double quotes")
        .summary("Take a permission from a role")
        .query("resource=public:*:*&action=rw")
        .returns::<RevocationResult>(),
    light(Method::GET, "/v1", op::node::openapi_get::parse)
        .token(TokenRule::Ignored)
        .summary("Show this document, for people who open the address of the API")
        .returns::<serde_json::Value>(),
    light(Method::GET, "/v1/openapi.json", op::node::openapi_get::parse)
        .token(TokenRule::Ignored)
        .summary("Show this document")
        .returns::<serde_json::Value>(),
    light(Method::GET, "/v1/status", op::node::status::parse)
        .summary("Show the status of the node")
        .returns::<Status>(),
    light(Method::POST, "/v1/reload", op::node::reload::parse)
        .summary("Read the settings and certificates of the node again")
        .returns::<Reload>(),
    light(Method::GET, "/v1/backup", op::cluster::backup::parse)
        .side_effect()
        .summary("Save the replicated state of the cluster, except join tokens")
        .sends_file(),
    light(Method::GET, "/v1/backup/follow", op::cluster::backup::parse_position)
        .summary("Show the log index of the last change that a backup would save")
        .returns::<BackupPosition>(),
    light(Method::PUT, "/v1/backup/follow", op::cluster::backup::parse_progress)
        .summary("Record the progress of a continuous backup, for the alert on unsaved changes")
        .body::<BackupProgress>(r#"{"cluster": "00000000000000c1", "saved": 7}"#)
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/backup/follow", op::cluster::backup::parse_unfollow)
        .summary("Stop expecting a continuous backup")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/backup/record", op::cluster::backup::parse_record)
        .summary("Record that a backup has been stored, for the alert on its age")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/cluster/token-key", op::cluster::token_key::parse)
        .summary("Replace the key that signs login tokens")
        .body::<TokenKeyRotation>(r#"{"grace_ms": 21600000}"#)
        .returns::<RevocationResult>(),
    light(Method::GET, "/v1/events", op::events::parse)
        .summary("Follow the cluster, services, configs and the journal on one stream")
        .query("topics=status")
        .header("Last-Event-ID", "Id of the last event that was received, to continue after it")
        .streams::<TopicEvent>(),
    light(Method::GET, "/v1/cluster/agreement", op::cluster::agreement::parse)
        .summary("Show when the nodes listed different instances")
        .returns::<Agreement>(),
    light(Method::GET, "/v1/cluster/perspectives", op::cluster::perspectives::parse)
        .summary("Show how each node sees the others")
        .returns::<Perspectives>(),
    light(Method::GET, "/v1/cluster/ok-to-stop", op::cluster::ok_to_stop::parse)
        .summary("Check whether the other nodes can serve all that is served now")
        .query("nodes=n1")
        .returns::<OkToStop>(),
    light(Method::GET, "/v1/cluster/redundancy", op::cluster::ok_to_stop::parse_redundancy)
        .summary("Show which nodes serve, and of which shards they have a complete copy")
        .returns::<Redundancy>(),
    light(Method::GET, "/v1/cluster/members", op::cluster::member_list::parse)
        .summary("List the members of the cluster")
        .returns::<Cluster>(),
    light(Method::DELETE, "/v1/cluster/members/{}", op::cluster::member_delete::parse)
        .summary("Remove a node from the cluster")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/cluster/join-token", op::cluster::join_token::parse)
        .summary("Create a join token for a new node")
        .body::<JoinTokenOptions>(r#"{"ttl_s": 3600}"#)
        .returns::<NewJoinToken>(),
    light(Method::DELETE, "/v1/cluster/join-token/{}", op::cluster::join_token::parse_revoke)
        .summary("Revoke a join token")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/cluster/declare-dead", op::cluster::declare_dead::parse)
        .summary("Stop preserving instances for a silent node that is known to be dead")
        .body::<DeadNode>(r#"{"node": "n2"}"#)
        .returns::<DeadNode>(),
    light(Method::PUT, "/v1/cluster/leader", op::cluster::leader_put::parse)
        .summary("Transfer the leadership to another node")
        .body::<Leadership>(r#"{"node": "n2"}"#)
        .returns::<Leadership>(),
    light(Method::POST, "/v1/cluster/finalize-upgrade", op::cluster::finalize_upgrade::parse)
        .summary("Enable the features of this release, which rules out a rollback")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/cluster/rebalance", op::cluster::rebalance::parse)
        .summary("Ask clients to move to nodes with fewer clients")
        .body::<Rebalance>(r#"{"dry_run": true}"#)
        .returns::<RebalanceResult>(),
    heavy(Method::GET, "/v1/cluster/verify", op::cluster::verify::parse)
        .summary("Compare the service lists of all nodes")
        .returns::<Verification>(),
    light(Method::POST, "/v1/cluster/repair", op::cluster::verify::parse_repair)
        .summary("Exchange all registrations with another node")
        .body::<Repair>(r#"{"node": "n2"}"#)
        .returns::<Repair>(),
    light(Method::GET, "/v1/load", op::cluster::load::parse)
        .summary("Count registrations, pushes, config writes and requests by minute")
        .returns::<Load>(),
    heavy(Method::GET, "/v1/warnings", op::cluster::warning_list::parse)
        .summary("List the conditions that need attention")
        .returns::<Warnings>(),
    heavy(Method::GET, "/v1/services", op::services::list::parse)
        .summary("List the services of a namespace")
        .returns::<ServiceList>(),
    heavy(Method::GET, "/v1/services/{}", op::services::get::parse)
        .summary("Show a service with its instances")
        .returns::<Service>()
        .streams::<Service>(),
    light(Method::PUT, "/v1/services/{}", op::services::put::parse)
        .if_match("`etag` of the service, in double quotes")
        .creates("service")
        .summary("Create an empty service, or change the settings of a service")
        .body::<ServiceUpdate>(r#"{"protect_threshold": 0.3}"#)
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/services/{}", op::services::delete::parse)
        .if_match("`etag` of the service, in double quotes")
        .summary("Delete a service without instances")
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/services/{}/history", op::history::of_service)
        .summary("Show the events of a service")
        .returns::<History>(),
    heavy(Method::GET, "/v1/services/{}/subscribers", op::services::subscribers::parse)
        .summary("List the subscribers of a service, from all nodes")
        .returns::<Subscribers>(),
    heavy(Method::GET, "/v1/services/{}/instances", op::instances::list::parse)
        .summary("List the instances of a service with their clients, from all nodes")
        .returns::<ProvidedInstances>(),
    light(Method::POST, "/v1/services/{}/instances", op::instances::put::parse)
        .summary("Register an instance. An ephemeral one must then send beats")
        .body::<Registration>(r#"{"ip": "10.0.0.1", "port": 8080}"#)
        .returns::<RegistrationResult>(),
    light(Method::GET, "/v1/services/{}/instances/{}", op::instances::get::parse)
        .summary("Show an instance")
        .returns::<Instance>(),
    light(Method::PATCH, "/v1/services/{}/instances/{}", op::instances::patch::parse)
        .summary("Change an instance for its callers")
        .body::<InstanceUpdate>(r#"{"enabled": false}"#)
        .returns::<Instance>(),
    light(Method::DELETE, "/v1/services/{}/instances/{}", op::instances::delete::parse)
        .summary("Deregister an instance")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/services/{}/instances/{}/drain", op::instances::drain::parse)
        .summary("Take an instance out of traffic, and wait until no caller has it in its list")
        .body::<Drain>(r#"{"settle_ms": 40000, "timeout_ms": 60000}"#)
        .streams::<DrainEvent>(),
    light(Method::DELETE, "/v1/services/{}/instances/{}/drain", op::instances::drain::parse_end)
        .summary("End a drain, even if the instance is gone")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/services/{}/instances/{}/beat", op::instances::beat::parse)
        .summary("Keep an instance alive")
        .returns::<BeatResult>(),
    heavy(Method::GET, "/v1/services/{}/instances/{}/history", op::history::of_instance)
        .summary("Show the events of an instance")
        .returns::<History>(),
    heavy(Method::GET, "/v1/services/{}/instances/{}/explain", op::instances::explain::parse)
        .summary("Explain the state of an instance")
        .returns::<Explanation>(),
    heavy(Method::GET, "/v1/subscriber-counts", op::services::subscriber_counts::parse)
        .summary("Count the subscribers of services")
        .query("services=web")
        .returns::<SubscriberCounts>(),
    heavy(Method::GET, "/v1/drains", op::instances::drains::parse)
        .summary("List the drained and disabled instances, including those that are gone")
        .returns::<List<api_types::DrainedInstance>>(),
    heavy(Method::GET, "/v1/instance-search", op::instances::search::parse)
        .summary("Search the instances that the user may read, by address and metadata")
        .query("text=10.0.0.1")
        .returns::<List<api_types::InstanceMatch>>(),
    heavy(Method::GET, "/v1/configs", op::configs::list::parse)
        .summary("List the configs of a namespace, without their contents")
        .returns::<List<ConfigSummary>>(),
    light(Method::POST, "/v1/configs", op::configs::publish::parse)
        .if_match("`revision` of the config, in double quotes; only with a single change")
        .reviewable()
        .summary("Publish and remove several configs, or none of them")
        .body::<Vec<PlannedChange>>(r#"[{"data_id": "app", "content": "a: 1"}]"#)
        .returns::<WriteResult>(),
    heavy(Method::POST, "/v1/configs/plan", op::configs::plan::parse)
        .summary("Show the effects of changes without making them")
        .body::<Vec<PlannedChange>>(r#"[{"data_id": "app", "content": "a: 1"}]"#)
        .returns::<ConfigPlan>(),
    heavy(Method::GET, "/v1/config-search", op::configs::search::parse)
        .summary("Search the configs, gray versions and pending change requests that the user may read")
        .query("text=app")
        .returns::<List<api_types::ConfigMatch>>(),
    heavy(Method::POST, "/v1/config-diff", op::configs::diff::parse)
        .summary("Compare two contents by key, and locate their secrets")
        .body::<api_types::ContentPair>(r#"{"data_id": "app.yaml", "before": "a: 1", "after": "a: 2"}"#)
        .returns::<api_types::ContentComparison>(),
    heavy(Method::GET, "/v1/config-comparison", op::configs::compare::parse)
        .summary("Compare the configs that the user may read in two namespaces")
        .query("from=public&to=team")
        .returns::<api_types::NamespaceComparison>(),
    heavy(Method::POST, "/v1/config-promotion", op::configs::promotion::parse)
        .summary("Preview the promotion of configs to another namespace, and return the changes to publish")
        .body::<api_types::Promotion>(r#"{"from": "public", "to": "team", "configs": [{"data_id": "app"}], "all": true}"#)
        .returns::<api_types::PromotionPlan>(),
    heavy(Method::GET, "/v1/config-archive", op::configs::archive::export)
        .summary("Export configs as a zip archive, which Nacos can read, too")
        .returns_archive(),
    heavy(Method::POST, "/v1/config-archive", op::configs::archive::import)
        .reviewable()
        .summary("Import the configs of a zip archive")
        .archive_body()
        .returns::<ImportResult>(),
    light(Method::POST, "/v1/config-history", op::configs::past::parse)
        .bypassable()
        .summary("Record the past versions of configs from another server, before their first publish here")
        .body::<Vec<PastChange>>(
            r#"[{"data_id": "app", "operation": "insert", "content": "a: 1", "modified_at": "2026-11-21T03:44:55Z"}]"#,
        )
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/config-changes", op::configs::changes::parse)
        .summary("List the recent changes in a namespace, grouped by publish or change request")
        .returns::<api_types::ChangeSets>(),
    heavy(Method::GET, "/v1/config-changes/{}", op::configs::revert::get)
        .summary("Show the changes of one revision, and whether they can be reverted")
        .returns::<api_types::ChangeSetDetails>(),
    heavy(Method::POST, "/v1/config-changes/{}/revert", op::configs::revert::revert)
        .reviewable()
        .summary("Undo all changes of one revision, or none of them")
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/deleted-configs", op::configs::deleted::parse)
        .summary("List the deleted configs that can be restored")
        .returns::<List<api_types::DeletedConfig>>(),
    heavy(Method::GET, "/v1/gray-versions", op::configs::gray_list::parse)
        .summary("List the gray versions of a namespace, also those without a config")
        .returns::<List<api_types::GraySummary>>(),
    light(Method::GET, "/v1/config-retention", op::configs::retention::get)
        .summary("Show the limits and the size of the config history")
        .returns::<ConfigRetention>(),
    light(Method::PATCH, "/v1/config-retention", op::configs::retention::patch)
        .summary("Change the limits of the config history")
        .body::<RetentionUpdate>(r#"{"max_versions": 20}"#)
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/config-listeners", op::configs::listener_counts::parse)
        .summary("Count the clients that listen to several configs")
        .query("configs=public/DEFAULT_GROUP/app")
        .returns::<ListenerCounts>(),
    light(Method::GET, "/v1/configs/{}", op::configs::get::parse)
        .summary("Show a config with its content")
        .returns::<Config>()
        .streams::<Config>(),
    light(Method::PUT, "/v1/configs/{}", op::configs::put::parse)
        .creates("config")
        .reviewable()
        .summary("Publish a config")
        .text_body("a: 1")
        .if_match("`revision` or `md5` of the version to replace, in double quotes")
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/configs/{}", op::configs::delete::parse)
        .if_match("`revision` of the config, in double quotes")
        .reviewable()
        .summary("Delete a config")
        .returns::<WriteResult>(),
    light(Method::PUT, "/v1/configs/{}/own-keys", op::configs::own_keys::parse)
        .if_match("`revision` of the config, in double quotes")
        .reviewable()
        .summary("Replace the keys of a config that belong to its environment")
        .body::<api_types::OwnKeysUpdate>(r#"{"own_keys": ["database.url"]}"#)
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/configs/{}/history", op::configs::history::parse)
        .summary("Show the past versions of a config")
        .returns::<ConfigHistory>(),
    light(Method::DELETE, "/v1/configs/{}/history", op::configs::retention::purge)
        .bypassable()
        .summary("Remove the past versions of a config")
        .returns::<PurgeResult>(),
    heavy(Method::GET, "/v1/configs/{}/explain", op::explain::of_config)
        .summary("Explain the state of a config")
        .returns::<Explanation>(),
    heavy(Method::GET, "/v1/configs/{}/listeners", op::configs::listeners::parse)
        .summary("List the clients that listen to a config, with the content that they have")
        .returns::<ConfigListeners>(),
    light(Method::GET, "/v1/configs/{}/gray", op::configs::gray::list)
        .summary("List the gray versions of a config")
        .returns::<List<GrayVersion>>(),
    light(Method::PUT, "/v1/configs/{}/gray/{}", op::configs::gray::put)
        .creates("gray version")
        .bypassable()
        .summary("Publish a content for some clients only")
        .body::<GrayUpdate>(r#"{"content": "a: 2", "ips": ["10.0.0.7"]}"#)
        .if_match("`revision` or `md5` of the version to replace, in double quotes")
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/configs/{}/gray/{}", op::configs::gray::delete)
        .if_match("`revision` of the gray version, in double quotes")
        .bypassable()
        .summary("Delete a gray version")
        .returns::<WriteResult>(),
    light(Method::POST, "/v1/configs/{}/gray/{}/publish", op::configs::gray::publish)
        .creates("config")
        .bypassable()
        .summary("Publish the content of a gray version to all clients")
        .if_match("`revision` or `md5` of the formal version, in double quotes")
        .returns::<WriteResult>(),
    light(Method::GET, "/v1/configs/{}/rollout", op::configs::rollout::get)
        .summary("Show the running rollout of a config, or the result of the last one")
        .returns::<Rollout>(),
    light(Method::POST, "/v1/configs/{}/rollout", op::configs::rollout::start)
        .reviewable()
        .summary("Publish a content to more and more clients")
        .body::<RolloutStart>(
            r#"{"content": "a: 2", "steps": [10, 50, 100], "interval_ms": 300000, "guard": {"service": "web", "max_unhealthy": 0}}"#,
        )
        .if_match("`revision` or `md5` of the formal version, in double quotes")
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/configs/{}/rollout", op::configs::rollout::stop)
        .if_match("`revision` of the rollout, in double quotes")
        .summary("Roll back the running rollout of a config")
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/change-requests", op::change_requests::list)
        .summary("List the change requests whose configs the client may read")
        .returns::<List<ChangeRequestSummary>>(),
    heavy(Method::GET, "/v1/change-requests/{}", op::change_requests::get)
        .summary("Show a change request with its contents")
        .returns::<ChangeRequest>(),
    light(Method::POST, "/v1/change-requests/{}/approve", op::change_requests::approve)
        .summary("Approve another person's change request, and apply it")
        .body::<ReviewComment>(r#"{"comment": "Tested in staging"}"#)
        .returns::<ChangeRequestSummary>(),
    light(Method::POST, "/v1/change-requests/{}/reject", op::change_requests::reject)
        .summary("Reject another person's change request")
        .body::<ReviewComment>(r#"{"comment": "The timeout is too short"}"#)
        .returns::<ChangeRequestSummary>(),
    light(Method::POST, "/v1/change-requests/{}/withdraw", op::change_requests::withdraw)
        .summary("Withdraw one's own change request")
        .body::<ReviewComment>(r#"{"comment": "No longer needed"}"#)
        .returns::<ChangeRequestSummary>(),
    heavy(Method::GET, "/v1/locks/{}/explain", op::explain::of_lock)
        .summary("Explain the state of a lock")
        .returns::<Explanation>(),
    heavy(Method::GET, "/v1/locks", op::locks::list::parse)
        .summary("List the locks that are held")
        .returns::<List<Lock>>(),
    light(Method::GET, "/v1/locks/{}", op::locks::get::parse)
        .summary("Show who holds a lock")
        .returns::<Lock>(),
    light(Method::PUT, "/v1/locks/{}", op::locks::put::parse)
        .summary("Acquire a lock")
        .body::<Acquisition>(r#"{"owner": "worker-1", "ttl_ms": 30000}"#)
        .returns::<Grant>(),
    light(Method::POST, "/v1/locks/{}", op::locks::renew::parse)
        .summary("Renew a lock")
        .body::<Renewal>(r#"{"token": 41}"#)
        .returns::<Grant>(),
    light(Method::DELETE, "/v1/locks/{}", op::locks::delete::parse)
        .if_match("`token` of the lock, in double quotes")
        .summary("Release a lock")
        .query("token=41")
        .returns::<WriteResult>(),
    light(Method::GET, "/v1/caches", op::cache::list::parse)
        .summary("List the caches with their modes and nodes")
        .returns::<List<api_types::Cache>>(),
    light(Method::DELETE, "/v1/caches/{}", op::cache::delete::parse)
        .summary("Remove a cache whose nodes have all been removed from the cluster")
        .query("accept_loss=true")
        .returns::<WriteResult>(),
    light(Method::GET, "/v1/cache", op::cache::status::parse)
        .summary("Show the numbers and stores of the cache")
        .returns::<CacheStatus>(),
    light(Method::GET, "/v1/cache/keys", op::cache::scan::parse)
        .summary("List keys of the cache, part by part")
        .returns::<CacheKeys>(),
    light(Method::GET, "/v1/cache/keys/{}", op::cache::key::parse)
        .summary("Show a key of the cache")
        .returns::<CacheKey>(),
    light(Method::PUT, "/v1/cache/keys/{}", op::cache::write::set)
        .if_match("`etag` of the string, in double quotes; the key then keeps its expiry")
        .creates("key")
        .summary("Store a string in the cache")
        .body::<CacheValue>(r#"{"value": "blue", "ttl_ms": 60000}"#)
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/cache/keys/{}", op::cache::write::delete)
        .summary("Delete a key of the cache")
        .returns::<WriteResult>(),
    light(Method::PUT, "/v1/cache/keys/{}/expiry", op::cache::write::expire)
        .summary("Let a key of the cache expire")
        .body::<api_types::CacheExpiry>(r#"{"ttl_ms": 60000}"#)
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/cache/keys/{}/expiry", op::cache::write::persist)
        .summary("Keep a key of the cache without an expiry")
        .returns::<WriteResult>(),
    light(Method::GET, "/v1/cache/keys/{}/explain", op::cache::explain::of_key)
        .summary("Explain which store owns a key, and why writes are refused")
        .returns::<Explanation>(),
    light(Method::POST, "/v1/cache/stores/{}/restart", op::cache::restart::parse)
        .summary("Restart a store of this node")
        .returns::<WriteResult>(),
    light(Method::GET, "/v1/cache/stores/{}/export", op::cache::backup::export)
        .side_effect()
        .summary("Read the next part of a snapshot of the slots of a store, for a backup")
        .query("snapshot=7")
        .returns::<CacheExport>(),
    light(Method::POST, "/v1/cache/stores/{}/export", op::cache::backup::export_keys)
        .summary("Take a snapshot of some keys of a store of this node, and read its first part")
        .body::<api_types::CacheKeySelection>(r#"{"snapshot": 7, "keys": []}"#)
        .returns::<CacheExport>(),
    light(Method::POST, "/v1/cache/stores/{}/import", op::cache::backup::import)
        .summary("Write keys of a backup to a store of this node")
        .body::<CacheBatch>(r#"{"id": 7, "offset": 0, "commands": "", "last": true}"#)
        .returns::<CacheBatchResult>(),
    light(Method::GET, "/v1/cache/owners", op::cache::backup::owners)
        .summary("List the stores that serve the slots of all caches, for a backup")
        .returns::<CacheOwners>(),
    light(Method::GET, "/v1/cache/hot", op::cache::hot::parse)
        .summary("List the keys of the cache that clients use most")
        .returns::<HotKeys>(),
    light(Method::GET, "/v1/cache/memory", op::cache::memory::parse)
        .summary("Find the largest keys and prefixes of the cache, part by part")
        .returns::<api_types::CacheMemory>(),
    light(Method::GET, "/v1/cache/shards", op::cache::shards::list)
        .summary("Show the shards of the cache in the mode auto")
        .returns::<CacheShards>(),
    light(Method::POST, "/v1/cache/shards/{}/failover", op::cache::shards::failover)
        .summary("Begin to hand a shard over to a replica that is in sync")
        .body::<ShardFailover>(r#"{"to": "n2/2"}"#)
        .returns::<ShardChange>(),
    light(Method::POST, "/v1/cache/shards/{}/promote", op::cache::shards::promote)
        .summary("Begin to give a failed shard to a store that may lack writes")
        .body::<ShardPromotion>(r#"{"accept_loss": true}"#)
        .returns::<ShardChange>(),
    light(Method::POST, "/v1/cache/shards/{}/acknowledge-loss", op::cache::shards::acknowledge_loss)
        .summary("Begin to end the warning about the oldest data loss of a shard")
        .returns::<ShardLosses>(),
    light(Method::POST, "/v1/cache/moves", op::cache::shards::begin_move)
        .summary("Begin the next move that brings slots to a shard; repeat until the shard has them")
        .body::<SlotMoveStart>(r#"{"slots": [100, 199], "to": 0}"#)
        .returns::<CacheShards>(),
    light(Method::PUT, "/v1/cache/drains/{}", op::cache::shards::begin_drain)
        .summary("Begin to take the stores of a node out of all shards; repeat until the map shows it")
        .returns::<CacheShards>(),
    light(Method::DELETE, "/v1/cache/drains/{}", op::cache::shards::end_drain)
        .summary("Give the stores of a drained node back to the planner; repeat until the map shows it")
        .returns::<CacheShards>(),
    light(Method::POST, "/v1/cache/adopt", op::cache::shards::adopt)
        .summary("Begin to change the cache of this node from the mode manual to auto")
        .returns::<CacheSwitches>(),
    light(Method::POST, "/v1/cache/release", op::cache::shards::release)
        .summary("Begin to change the cache of this node from the mode auto to manual")
        .returns::<CacheSwitches>(),
    light(Method::GET, "/v1/cache/switches", op::cache::shards::switches)
        .summary("Show the outcome of the last change between the modes manual and auto")
        .returns::<CacheSwitches>(),
    light(Method::GET, "/v1/cache/plan", op::cache::shards::steps)
        .summary("List the next steps of the cache's planner")
        .returns::<CachePlan>(),
    light(Method::GET, "/v1/cache/slots", op::cache::slots::parse)
        .summary("Show the hash slots of the cache")
        .returns::<CacheSlots>(),
    light(Method::GET, "/v1/cache/slots/{}/explain", op::cache::explain::of_slot)
        .summary("Explain which store owns a hash slot, and why writes are refused")
        .returns::<Explanation>(),
    heavy(Method::GET, "/v1/namespaces", op::namespaces::list::parse)
        .summary("List the namespaces")
        .returns::<List<Namespace>>()
        .streams::<Vec<Namespace>>(),
    heavy(Method::GET, "/v1/namespaces/{}", op::namespaces::get::parse)
        .summary("Show a namespace")
        .returns::<Namespace>(),
    light(Method::PUT, "/v1/namespaces/{}", op::namespaces::put::parse)
        .if_match("`etag` of the namespace, in double quotes")
        .creates("namespace")
        .summary("Create a namespace, or change its name and description")
        .body::<NamespaceUpdate>(r#"{"name": "Team"}"#)
        .returns::<WriteResult>(),
    heavy(Method::DELETE, "/v1/namespaces/{}", op::namespaces::delete::parse)
        .if_match("`etag` of the namespace, in double quotes")
        .summary("Delete a namespace, but not its services and configs")
        .returns::<WriteResult>(),
    light(Method::PUT, "/v1/namespaces/{}/consistency", op::namespaces::consistency::parse)
        .if_match("`etag` of the namespace, in double quotes")
        .summary("Set the lowest consistency at which SDKs read the configs of a namespace")
        .body::<NamespaceConsistency>(r#"{"consistency": "auto(2s,50ms)"}"#)
        .returns::<WriteResult>(),
    light(Method::PUT, "/v1/namespaces/{}/protection", op::namespaces::protection::protect)
        .if_match("`etag` of the namespace, in double quotes")
        .summary("Require a review for changes of the namespace's configs")
        .returns::<WriteResult>(),
    light(Method::DELETE, "/v1/namespaces/{}/protection", op::namespaces::protection::unprotect)
        .if_match("`etag` of the namespace, in double quotes")
        .summary("End the protection of a namespace")
        .query("reason=retired")
        .returns::<WriteResult>(),
    heavy(Method::GET, "/v1/namespaces/{}/history", op::history::of_namespace)
        .summary("Show the events of a namespace")
        .returns::<History>(),
];

/// Method and path pattern of every route. `{}` matches one segment of any text.
pub fn http_api() -> impl Iterator<Item = (&'static str, &'static str)> {
    ROUTES.iter().map(|route| (route.method.as_str(), route.path))
}

/// The path of a request as [`http_api`] lists it, which has `{}` in place of names.
#[must_use]
pub fn route_pattern(path: &str) -> Option<&'static str> {
    ROUTES.iter().map(|route| route.path).find(|pattern| find::match_path(pattern, path).is_some())
}

/// Whether a request with a safe method, such as `GET`, must be protected against foreign web pages
/// like a write.
#[must_use]
pub fn has_side_effects(method: &Method, path: &str) -> bool {
    let mut marked = ROUTES.iter().filter(|route| route.has_side_effect);
    method.is_safe() && marked.any(|route| find::match_path(route.path, path).is_some())
}
