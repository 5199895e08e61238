//! Old server that answers like an official Nacos. The formats, statuses and error texts are those
//! of recorded answers of versions 2.5.1 and 3.0.3 with login, and follow the source of these
//! versions otherwise.

use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    io::{BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    time::{SystemTime, UNIX_EPOCH},
};

pub const PASSWORD: &str = "old secret";
/// bcrypt hash of the password `nacos`, as Nacos creates it.
const DEFAULT_HASH: &str = "$2a$10$EuWPZHzz32dJN7jexM34MOeYirDdFAZm2kuWj7VEOJhhZkDrxfvUu";
/// bcrypt hash of [`PASSWORD`].
const HASH: &str = "$2b$10$EuWPZHzz32dJN7jexM34MOmnOSDzOIdhzURIUFx.vI30LnyYfF3Ji";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    V2,
    V3,
}

/// Number of configs and services that the old server has.
#[derive(Clone, Copy, Debug)]
pub struct Size {
    pub configs: usize,
    pub services: usize,
}

/// Deviations from normal answers. Tests can change them while the server runs.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    /// Requests whose path or query contains this text receive this status.
    pub status: Option<(&'static str, u16)>,
    /// Requests that contain this text are exempt from `status`.
    pub spared: Option<&'static str>,
    /// An encryption plugin returns this config decrypted, with the key and md5 of the stored
    /// content.
    pub decrypted: Option<&'static str>,
    /// Maximum number of items in a page.
    pub page_items_max: Option<usize>,
    /// `totalCount` counts only the items in the page, not the whole list.
    pub counts_only_the_page: bool,
    /// Pages after the first are taken from the reversed list, as a query without `ORDER BY` may.
    pub has_unstable_order: bool,
    /// The server has restarted, and no application has connected again.
    pub has_forgotten_services: bool,
    /// The list of services and its total leave out this service, although it exists. Pages do that
    /// if one service is removed and another one is added between them.
    pub skipped_service: Option<usize>,
    /// This service was removed.
    pub removed_service: Option<usize>,
    /// The services have a label selector.
    pub has_selectors: bool,
    /// The administrator still has the password `nacos`, and a role has a permission for `public`.
    pub has_default_accounts: bool,
    /// Configs and services are also in the namespace `ghost`, which was never created.
    pub has_unlisted_namespace: bool,
    /// Number of further permissions of the role `r2`.
    pub more_permissions: usize,
    /// The user `orders` was deleted. Its role remains, as in Nacos.
    pub has_deleted_user: bool,
    /// Text that is appended to the version.
    pub version_suffix: &'static str,
}

pub struct OldServer {
    pub address: SocketAddr,
    pub faults: Arc<Mutex<Faults>>,
    /// Number of answered requests.
    pub requests: Arc<AtomicUsize>,
}

type Params = BTreeMap<String, String>;
type Response = (u16, Value);

impl OldServer {
    pub fn start(version: Version, size: Size) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound");
        let requests = Arc::new(AtomicUsize::new(0));
        let faults = Arc::new(Mutex::new(Faults::default()));
        let server = Self { address, faults: Arc::clone(&faults), requests: Arc::clone(&requests) };
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let (counter, faults) = (Arc::clone(&requests), Arc::clone(&faults));
                std::thread::spawn(move || serve(&stream, &faults, version, size, &counter));
            }
        });
        server
    }

    pub fn set(&self, faults: Faults) {
        *self.faults.lock().expect("no test panics with it") = faults;
    }
}

/// Answers the requests of a connection until it closes.
fn serve(
    stream: &TcpStream,
    faults: &Mutex<Faults>,
    version: Version,
    size: Size,
    counter: &AtomicUsize,
) -> Option<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let mut lines = Vec::new();
        loop {
            let mut line = String::new();
            if reader.read_line(&mut line).ok()? == 0 {
                return None;
            }
            if line == "\r\n" {
                break;
            }
            lines.push(line.trim_end().to_owned());
        }
        let header = |name: &str| {
            let mut headers = lines.iter().filter_map(|line| line.split_once(": "));
            headers.find(|(key, _)| key.eq_ignore_ascii_case(name)).map(|(_, value)| value)
        };
        let length = header("content-length").and_then(|text| text.parse().ok()).unwrap_or(0);
        let mut body = vec![0; length];
        reader.read_exact(&mut body).ok()?;
        let target = lines[0].split(' ').nth(1)?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let pairs = form_urlencoded::parse(query.as_bytes()).chain(form_urlencoded::parse(&body));
        let params: Params =
            pairs.map(|(name, value)| (name.into_owned(), value.into_owned())).collect();
        // A token is the value of the request counter at the login. It expires after 2 000 further
        // requests.
        let token = header("authorization").and_then(|text| text.strip_prefix("Bearer "));
        let number = counter.fetch_add(1, Ordering::Relaxed);
        let issued = token.and_then(|token| token.parse::<usize>().ok());
        let is_logged_in = issued.is_some_and(|issued| number < issued + 2_000);
        let faults = faults.lock().ok()?.clone();
        let is_spared = faults.spared.is_some_and(|part| target.contains(part));
        let fault = faults.status.filter(|(part, _)| target.contains(part) && !is_spared);
        let (status, mut answer) = match fault {
            Some((_, status)) => (status, json!({"status": status, "error": "a fault"})),
            None => answer(Data { version, size, params: &params, faults }, path, is_logged_in),
        };
        if answer.get("accessToken").is_some() {
            answer["accessToken"] = number.to_string().into();
        }
        let text = match answer {
            Value::String(text) => text,
            other => other.to_string(),
        };
        let head = format!("HTTP/1.1 {status} x\r\ncontent-length: {}\r\n\r\n", text.len());
        let mut stream = stream;
        stream.write_all((head + &text).as_bytes()).ok()?;
    }
}

fn answer(data: Data<'_>, path: &str, is_logged_in: bool) -> Response {
    let path = path.strip_prefix("/nacos").unwrap_or("");
    let is_open = matches!(
        path,
        "/v1/console/server/state"
            | "/v3/admin/core/state"
            | "/v1/auth/login"
            | "/v3/auth/user/login"
    );
    if !is_open && !is_logged_in {
        let message = "user not found!";
        return (
            403,
            json!({"status": 403, "error": "Forbidden", "message": message, "path": path}),
        );
    }
    let found = match data.version {
        Version::V2 => data.answer_v2(path),
        Version::V3 => data.answer_v3(path),
    };
    let message = "No message available";
    found.unwrap_or((404, json!({"status": 404, "error": "Not Found", "message": message})))
}

struct Data<'a> {
    version: Version,
    size: Size,
    params: &'a Params,
    faults: Faults,
}

impl Data<'_> {
    fn param(&self, name: &str) -> &str {
        self.params.get(name).map_or("", |value| value)
    }

    fn answer_v2(&self, path: &str) -> Option<Response> {
        Some((
            200,
            match path {
                "/v1/console/server/state" => {
                    json!({"version": format!("2.5.1{}", self.faults.version_suffix), "standalone_mode": "standalone"})
                }
                "/v1/auth/login" => return Some(self.login()),
                "/v1/console/namespaces" => {
                    json!({"code": 200, "message": null, "data": self.namespaces("")})
                }
                "/v1/cs/configs" if self.params.contains_key("search") => {
                    self.page("pageItems", self.configs())
                }
                "/v1/cs/configs" if self.params.contains_key("beta") => {
                    let beta = self.has_gray().then(|| {
                    json!({"dataId": self.param("dataId"), "group": "G", "content": "beta-content",
                        "md5": "9a415512e32ce16908f92d64bc1a22bb", "encryptedDataKey": null,
                        "tenant": "", "appName": "", "type": null, "betaIps": "1.2.3.4"})
                });
                    json!({"code": 200, "message": "query beta ok", "data": beta})
                }
                "/v1/cs/configs" => self.config(),
                "/v1/cs/history" if self.params.contains_key("search") => {
                    self.page("pageItems", self.history())
                }
                "/v1/cs/history" => self.past_version()?,
                "/v1/ns/catalog/services" => {
                    let services = self.listed_services().map(|number| {
                    json!({"name": format!("s{number}"), "groupName": "DEFAULT_GROUP",
                        "clusterCount": 1, "ipCount": 1, "healthyInstanceCount": 1, "triggerFlag": "false"})
                });
                    let page = self.page("serviceList", services.collect());
                    json!({"count": page["totalCount"], "serviceList": page["serviceList"]})
                }
                "/v1/ns/catalog/service" if !self.has_service() => {
                    let why = format!("service {} is not found!", self.param("serviceName"));
                    return Some((404, why.into()));
                }
                "/v1/ns/catalog/service" => {
                    let name = self.param("serviceName");
                    json!({"service": {"name": name, "groupName": "DEFAULT_GROUP", "protectThreshold": 0.3,
                        "selector": self.selector(), "metadata": {"m": "1"}},
                    "clusters": [{"serviceName": name, "name": "DEFAULT", "healthChecker": checker(name),
                        "defaultPort": 80, "defaultCheckPort": 80, "useIPPort4Check": true, "metadata": {}}]})
                }
                "/v1/ns/catalog/instances" => {
                    json!({"list": instances(self.service_number()?), "count": 1})
                }
                "/v1/ns/service/subscribers" => {
                    let page = self.page("subscribers", self.subscribers());
                    json!({"count": page["totalCount"], "subscribers": page["subscribers"]})
                }
                "/v1/cs/configs/listener" => {
                    json!({"collectStatus": 200, "lisentersGroupkeyStatus": self.listeners()})
                }
                "/v1/ns/operator/metrics" => self.metrics(),
                "/v1/ns/distro/datums" if self.faults.has_unlisted_namespace => {
                    let prefix = "com.alibaba.nacos.naming.iplist.ephemeral";
                    json!({format!("{prefix}.ghost##DEFAULT_GROUP@@s1"): {}})
                }
                "/v1/auth/users" => self.page("pageItems", self.users()),
                "/v1/auth/roles" => self.page("pageItems", roles()),
                "/v1/auth/permissions" => self.page("pageItems", self.permissions()),
                _ => return None,
            },
        ))
    }

    fn answer_v3(&self, path: &str) -> Option<Response> {
        let data = match path {
            "/v3/admin/core/state" => json!({"version": "3.0.3", "auth_enabled": "true"}),
            "/v3/auth/user/login" => return Some(self.login()),
            "/v3/admin/core/namespace/list" => self.namespaces("public"),
            "/v3/admin/cs/config/list" => self.page("pageItems", self.configs()),
            "/v3/admin/cs/config" => self.config(),
            "/v3/admin/cs/config/beta" if !self.has_gray() => {
                let why = "Config is not in beta.";
                return Some((
                    404,
                    json!({"code": 20004, "message": "resource not found", "data": why}),
                ));
            }
            "/v3/admin/cs/config/beta" => {
                let rule = json!({"type": "beta", "version": "1.0.0", "expr": "1.2.3.4", "priority": 2_147_483_647});
                json!({"id": "1", "namespaceId": "public", "groupName": "G", "dataId": self.param("dataId"),
                    "type": null, "content": "beta-content", "grayName": "beta", "grayRule": rule.to_string()})
            }
            "/v3/admin/cs/history/list" => self.page("pageItems", self.history()),
            "/v3/admin/cs/history" => self.past_version()?,
            // `CatalogServiceV2Impl.pageListServiceDetail` never sets the threshold.
            "/v3/admin/ns/service/list" => {
                let services = self.listed_services().map(|number| {
                    let cluster = json!({"clusterName": null, "healthChecker": null, "healthyCheckPort": 80,
                        "useInstancePortForCheck": true, "metadata": null, "hosts": instances(number)});
                    json!({"namespaceId": null, "serviceName": format!("s{number}"),
                        "groupName": "DEFAULT_GROUP", "clusterMap": {"DEFAULT": cluster},
                        "metadata": {"m": "1"}, "protectThreshold": 0.0, "selector": null, "ephemeral": null})
                });
                self.page("pageItems", services.collect())
            }
            "/v3/admin/ns/service" if !self.has_service() => {
                let why = "service not found";
                return Some((
                    400,
                    json!({"code": 21008, "message": "service not exist", "data": why}),
                ));
            }
            "/v3/admin/ns/instance/list" => instances(self.service_number()?),
            "/v3/admin/ns/service" => {
                let name = self.param("serviceName");
                let cluster = json!({"clusterName": "DEFAULT", "healthChecker": checker(name),
                    "healthyCheckPort": 80, "useInstancePortForCheck": true, "metadata": {}, "hosts": null});
                json!({"namespaceId": "public", "serviceName": name, "groupName": "DEFAULT_GROUP",
                    "clusterMap": {"DEFAULT": cluster}, "metadata": {"m": "1"}, "protectThreshold": 0.3,
                    "selector": self.selector(), "ephemeral": false})
            }
            "/v3/admin/ns/service/subscribers" => self.page("pageItems", self.subscribers()),
            "/v3/admin/cs/config/listener" => {
                json!({"queryType": "config", "listenersStatus": self.listeners()})
            }
            "/v3/admin/ns/ops/metrics" => self.metrics(),
            "/v3/auth/user/list" => self.page("pageItems", self.users()),
            "/v3/auth/role/list" => self.page("pageItems", roles()),
            "/v3/auth/permission/list" => self.page("pageItems", self.permissions()),
            path if path.starts_with("/v1") => {
                return Some((410, json!({"status": 410, "error": "Gone"})));
            }
            _ => return None,
        };
        Some((200, json!({"code": 0, "message": "success", "data": data})))
    }

    fn login(&self) -> Response {
        if (self.param("username"), self.param("password")) == ("nacos", PASSWORD) {
            let ttl = 18_000;
            return (
                200,
                json!({"accessToken": "T", "tokenTtl": ttl, "globalAdmin": true, "username": "nacos"}),
            );
        }
        (403, Value::String("user not found!".to_owned()))
    }

    fn namespaces(&self, public: &str) -> Value {
        json!([
            {"namespace": public, "namespaceShowName": "public", "namespaceDesc": "Default Namespace",
                "quota": 200, "configCount": 1, "type": 0},
            {"namespace": "ns1", "namespaceShowName": "n1", "namespaceDesc": "d", "quota": 200,
                "configCount": 0, "type": 2}
        ])
    }

    /// Part of a list that the page parameters select.
    fn page(&self, field: &str, mut all: Vec<Value>) -> Value {
        let number = |name: &str| self.param(name).parse::<usize>().expect("a required number");
        let (page, size, mut total) = (number("pageNo"), number("pageSize"), all.len());
        let size = self.faults.page_items_max.map_or(size, |max| size.min(max));
        if self.faults.has_unstable_order && page > 1 {
            all.reverse();
        }
        let items: Vec<Value> = all.into_iter().skip((page - 1) * size).take(size).collect();
        if self.faults.counts_only_the_page {
            total = items.len();
        }
        json!({"totalCount": total, "pageNumber": page, "pagesAvailable": total.div_ceil(size), field: items})
    }

    /// Numbers of the services in the namespace: all are in `public`.
    fn services(&self) -> Vec<usize> {
        match self.param("namespaceId") {
            "public" if !self.faults.has_forgotten_services => {
                let all = 0..self.size.services;
                all.filter(|number| Some(*number) != self.faults.removed_service).collect()
            }
            "ghost" if self.faults.has_unlisted_namespace => vec![1],
            _ => Vec::new(),
        }
    }

    fn listed_services(&self) -> impl Iterator<Item = usize> {
        self.services().into_iter().filter(|number| Some(*number) != self.faults.skipped_service)
    }

    /// Number of the requested service.
    fn service_number(&self) -> Option<usize> {
        self.param("serviceName").rsplit('s').next()?.parse().ok()
    }

    fn has_service(&self) -> bool {
        self.service_number().is_some_and(|number| self.services().contains(&number))
    }

    fn selector(&self) -> Value {
        if self.faults.has_selectors {
            let expression = "CONSUMER.label.site = PROVIDER.label.site";
            return json!({"type": "label", "contextType": "CMDB", "expression": expression});
        }
        json!({"type": "none", "contextType": "NONE"})
    }

    fn metrics(&self) -> Value {
        let listed = if self.faults.has_forgotten_services { 0 } else { self.size.services };
        json!({"status": "UP", "serviceCount": listed + usize::from(self.faults.has_unlisted_namespace)})
    }

    /// Listeners of the requested config. With `has_unlisted_namespace`, `app1.yaml` has one
    /// listener, a client that uses no service.
    fn listeners(&self) -> Value {
        let listens = self.faults.has_unlisted_namespace && self.param("dataId") == "app1.yaml";
        if listens { json!({"10.8.0.1": "md5"}) } else { json!({}) }
    }

    fn users(&self) -> Vec<Value> {
        let own = if self.faults.has_default_accounts { DEFAULT_HASH } else { HASH };
        let orders = (!self.faults.has_deleted_user).then_some(("orders", HASH));
        let users = std::iter::once(("nacos", own)).chain(orders);
        users.map(|(name, hash)| json!({"username": name, "password": hash})).collect()
    }

    fn permissions(&self) -> Vec<Value> {
        let permission =
            |resource: &str| json!({"role": "r2", "resource": resource, "action": "r"});
        let more = self.faults.has_default_accounts.then(|| permission("public:*:*"));
        let many = (0..self.faults.more_permissions).map(|at| permission(&format!("n{at}:*:*")));
        std::iter::once(permission(":*:*")).chain(more).chain(many).collect()
    }

    /// Configs of the requested namespace. `app0.yaml` is in `ns1`, and all others are in the
    /// default namespace.
    fn configs(&self) -> Vec<Value> {
        let (field, public) = match self.version {
            Version::V2 => ("tenant", ""),
            Version::V3 => ("namespaceId", "public"),
        };
        let group = if self.version == Version::V2 { "group" } else { "groupName" };
        let ghost = if self.faults.has_unlisted_namespace { 0..1 } else { 0..0 };
        let all = [(public, 1..self.size.configs), ("ns1", 0..1), ("ghost", ghost)];
        let wanted = self.param(field);
        let listed = all.into_iter().filter(|(namespace, _)| [*namespace, "*"].contains(&wanted));
        let config = |namespace: &str, number: usize| {
            json!({"id": "1098083274233745408", "dataId": format!("app{number}.yaml"), group: "G", field: namespace,
                "md5": null, "encryptedDataKey": null, "appName": "", "type": "yaml"})
        };
        listed
            .flat_map(|(namespace, all)| all.map(move |number| config(namespace, number)))
            .collect()
    }

    fn config(&self) -> Value {
        let data_id = self.param("dataId");
        let group = if self.version == Version::V2 { "group" } else { "groupName" };
        let key = if self.faults.decrypted == Some(data_id) { "a2V5" } else { "" };
        json!({"id": "1098083274233745408", "dataId": data_id, group: "G", "content": format!("a: {data_id}"),
            "md5": "270f9e65a80226eccd82c99cdd0dd2fb", "encryptedDataKey": key, "appName": "", "type": "yaml", "createTime": 1_795_232_693_996_u64,
            "modifyTime": 1_795_232_693_996_u64, "createUser": null, "createIp": "127.0.0.1",
            "desc": "hello", "use": null, "effect": null, "schema": null, "configTags": "t1,t2"})
    }

    /// Subscribers of the requested service. The application `shop` calls `s1`, which calls `s3`.
    fn subscribers(&self) -> Vec<Value> {
        let (ip, application) = match self.param("serviceName") {
            "s1" => ("10.9.0.1", "shop"),
            "s3" => ("10.1.0.1", "unknown"),
            _ => return Vec::new(),
        };
        vec![match self.version {
            Version::V2 => {
                json!({"addrStr": format!("{ip}:40000"), "agent": "Nacos-Java-Client:v2.4.3",
                "app": application, "ip": ip, "port": 40_000, "namespaceId": "public",
                "serviceName": "DEFAULT_GROUP@@s", "cluster": null})
            }
            Version::V3 => {
                json!({"namespaceId": "public", "groupName": "DEFAULT_GROUP", "serviceName": "s",
                "ip": ip, "port": 40_000, "address": ip, "agent": "Nacos-Java-Client:v3.0.3",
                "appName": application})
            }
        }]
    }

    fn has_gray(&self) -> bool {
        self.param("dataId") == "app1.yaml"
    }

    /// History of the requested config. Only `app2.yaml` has one: it was created, and updated once.
    fn history(&self) -> Vec<Value> {
        let numbers = if self.param("dataId") == "app2.yaml" { [2, 1].as_slice() } else { &[] };
        numbers.iter().map(|number| self.history_row(*number, None)).collect()
    }

    fn past_version(&self) -> Option<Value> {
        Some(self.history_row(self.param("nid").parse().ok()?, Some("first")))
    }

    fn history_row(&self, number: u64, content: Option<&str>) -> Value {
        let operation = if number == 1 { "I         " } else { "U         " };
        // Dates the row one hour ago, because Trine drops history that is older than 30 days.
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
        let at_ms = now.as_millis() as u64 - 3_600_000 + number;
        let mut row = json!({"id": number.to_string(), "dataId": "app2.yaml", "appName": "", "md5": null,
            "content": content, "srcIp": "127.0.0.1", "srcUser": "ann", "opType": operation,
            "publishType": "formal"});
        match self.version {
            Version::V2 => {
                row["lastModifiedTime"] = api_types::rfc3339(at_ms).replace('Z', "+00:00").into();
            }
            Version::V3 => row["modifyTime"] = at_ms.into(),
        }
        row
    }
}

/// Health checker of a service: HTTP for `s0`, TCP for all others.
fn checker(service: &str) -> Value {
    if service.ends_with("s0") {
        return json!({"type": "HTTP", "path": "/alive", "headers": "", "expectedResponseCode": 204});
    }
    json!({"type": "TCP"})
}

/// A service with an even number has a persistent instance, one with an odd number an ephemeral
/// instance.
fn instances(number: usize) -> Value {
    let (ip, is_ephemeral) = (format!("10.1.{}.{}", number / 250, number % 250), number % 2 == 1);
    json!([{"ip": ip, "port": 8080, "weight": 2.5, "healthy": true, "enabled": number % 4 != 2,
        "ephemeral": is_ephemeral, "clusterName": "DEFAULT",
        "serviceName": format!("DEFAULT_GROUP@@s{number}"), "metadata": {"a": "b"},
        "ipDeleteTimeout": 30_000, "instanceHeartBeatInterval": 5_000, "instanceHeartBeatTimeOut": 15_000}])
}

fn roles() -> Vec<Value> {
    [("ROLE_ADMIN", "nacos"), ("r2", "orders")]
        .map(|(role, name)| json!({"role": role, "username": name}))
        .into()
}
