//! One node with logins and a cache, filled with data in proportion to a scale.

use crate::{
    grpc::Grpc,
    problem::{Problem, WrongReply},
    resp::Resp,
    server::{self, Server, ServerSource},
    tcp,
    workload::{
        naming::{self, Framework},
        soak::client::{ADMIN, PASSWORD, PASSWORD_HASH, Session},
    },
};
use http::Method;
use serde_json::{Value, json};
use std::{fs, net::SocketAddr, path::PathBuf};

/// The user with `PERMISSIONS`, each for one service or config.
pub(crate) const RESTRICTED_USER: &str = "user-0";

// These numbers are multiplied by the scale.
const CLIENTS: usize = 50;
const LARGE_SERVICE_INSTANCES: usize = 500;
const CONFIGS_PER_NAMESPACE: usize = 500;
const USERS: usize = 200;
const PERMISSIONS: usize = 99;
const CACHE_KEYS: usize = 1_000;

const SERVICES_PER_CLIENT: usize = 10;
const INSTANCES_PER_SERVICE: usize = 10;
const NAMESPACES: [&str; 4] = ["public", "staging", "test", "dev"];
const KEYS_PER_CONFIG: usize = 30;
const ITEMS_PER_WRITE: usize = 250;

pub(crate) struct Installation {
    pub(crate) server: Server,
    pub(crate) dns: SocketAddr,
    pub(super) binary: PathBuf,
    pub(super) scale: usize,
    /// Has the files `password`, `token` and `app-0.yaml`, for the CLI.
    pub(super) folder: tempfile::TempDir,
    pub(crate) token: String,
    /// Their connections keep the instances, subscriptions and listeners.
    _clients: Vec<Grpc>,
}

impl Installation {
    pub(crate) async fn create(source: &ServerSource, scale: usize) -> Result<Self, Problem> {
        let ServerSource::Binary { kind, path, .. } = source else {
            return Err(Problem::NoCluster);
        };
        let folder = server::data_folder()?;
        let write = |name, text: &str| {
            let path = folder.path().join(name);
            fs::write(&path, text).map_err(|source| Problem::System { what: name, source })?;
            Ok::<_, Problem>(path.display().to_string())
        };
        let [api, redis, dns] = [(); 3].map(|()| server::reserve_address());
        let flags = [
            ("--auth", "on".to_owned()),
            ("--admin-password-file", write("password", PASSWORD)?),
            ("--cache-cluster", "single".to_owned()),
            ("--listen-redis", redis.to_string()),
            ("--listen-dns", dns.to_string()),
        ];
        let mut server = server::launch(*kind, &[path], server::data_folder()?, api, &flags)?;
        server.wait_open().await?;
        server.wait_ready().await?;
        let mut session = Session::open(api, 0, ADMIN).await?;
        let token = session.token().to_owned();
        write("token", &token)?;
        write("app-0.yaml", &content("changed", 0))?;
        add_users(&mut session, scale).await?;
        add_configs(&mut session, scale).await?;
        add_keys(&mut Resp::open(redis).await?, scale).await?;
        let mut clients = Vec::new();
        for number in 0..CLIENTS * scale {
            let mut client = Grpc::with_login(tcp::connect(server.grpc).await?, &token).await?;
            add_application(&mut client, number, scale).await?;
            clients.push(client);
        }
        let binary = std::path::absolute(path)
            .map_err(|source| Problem::Start { path: path.clone(), source })?;
        Ok(Self { server, dns, binary, scale, folder, token, _clients: clients })
    }
}

/// About 1 KB of YAML, in which one value depends on the `variant`.
pub(crate) fn content(variant: &str, number: usize) -> String {
    let line = |key| format!("  setting-{key}: value-{number}-of-{key}\n");
    format!("app:\n  variant: {variant}\n{}", (0..KEYS_PER_CONFIG).map(line).collect::<String>())
}

async fn add_users(session: &mut Session, scale: usize) -> Result<(), WrongReply> {
    for number in 0..USERS * scale {
        let user = json!({"password_hash": PASSWORD_HASH});
        session.call(Method::PUT, &format!("/v1/users/user-{number}"), Some(user)).await?;
    }
    session.call(Method::PUT, &format!("/v1/roles/team/users/{RESTRICTED_USER}"), None).await?;
    for number in 0..PERMISSIONS * scale {
        let resource = match (number % 2, number / 2) {
            (0, number) => format!("public:*:naming/service-{number}"),
            (_, number) => format!("*:*:config/app-{number}.yaml"),
        };
        let path = format!("/v1/roles/team/permissions?action=r&resource={resource}");
        session.call(Method::PUT, &path, None).await?;
    }
    Ok(())
}

async fn add_configs(session: &mut Session, scale: usize) -> Result<(), WrongReply> {
    for id in NAMESPACES[1..].iter().chain(&["scratch"]) {
        session.call(Method::PUT, &format!("/v1/namespaces/{id}"), Some(json!({}))).await?;
    }
    for namespace in NAMESPACES {
        let config = |number| {
            let (data_id, content) = (format!("app-{number}.yaml"), content(namespace, number));
            json!({"namespace": namespace, "data_id": data_id, "content": content})
        };
        for first in (0..CONFIGS_PER_NAMESPACE * scale).step_by(ITEMS_PER_WRITE) {
            let configs = (first..first + ITEMS_PER_WRITE).map(config).collect();
            session.call(Method::POST, "/v1/configs", Some(configs)).await?;
        }
    }
    Ok(())
}

async fn add_keys(client: &mut Resp, scale: usize) -> Result<(), WrongReply> {
    client.execute(&format!("AUTH {ADMIN} {PASSWORD}")).await?;
    for first in (0..CACHE_KEYS * scale).step_by(ITEMS_PER_WRITE) {
        let pairs = (first..first + ITEMS_PER_WRITE).map(|number| format!(" key-{number} value"));
        client.execute(&format!("MSET{}", pairs.collect::<String>())).await?;
    }
    Ok(())
}

/// Registers the services of one client, which also subscribes and listens. `service-0` is large.
async fn add_application(client: &mut Grpc, number: usize, scale: usize) -> Result<(), WrongReply> {
    let own = number * SERVICES_PER_CLIENT..(number + 1) * SERVICES_PER_CLIENT;
    for service in own.clone() {
        let name = format!("service-{service}");
        let count =
            if service == 0 { LARGE_SERVICE_INSTANCES * scale } else { INSTANCES_PER_SERVICE };
        let metadata = Framework::Spring.metadata(&name, 0);
        let instance = |host| naming::instance((&naming::ip(host as u64), 80), 1, &metadata);
        let instances = (1..=count).map(instance).collect::<Vec<_>>().join(",");
        let request = format!(
            r#"{{"type":"batchRegisterInstance","serviceName":"{name}","instances":[{instances}]}}"#
        );
        client.ask("BatchInstanceRequest", &request, "BatchInstanceResponse").await?;
    }
    let request = json!({"serviceName": "service-1", "subscribe": true}).to_string();
    client.ask("SubscribeServiceRequest", &request, "SubscribeServiceResponse").await?;
    let config =
        |it| json!({"group": "DEFAULT_GROUP", "dataId": format!("app-{it}.yaml"), "md5": ""});
    let configs: Value = own.skip(1).chain([0]).map(config).collect();
    let request = json!({"listen": true, "configListenContexts": configs}).to_string();
    client.ask("ConfigBatchListenRequest", &request, "ConfigChangeBatchListenResponse").await?;
    Ok(())
}
