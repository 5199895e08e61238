//! Requests and the content of views, parsed from the words of a script.

use crate::tests::*;

/// Parses `TYPE JSON`, with optional `@name=value` headers in between.
pub(in crate::tests) fn payload(text: &str) -> Payload {
    let (kind, mut json) = text.split_once(' ').unwrap_or((text, ""));
    let mut headers = BTreeMap::new();
    while let Some(rest) = json.strip_prefix('@') {
        let (header, after) = rest.split_once(' ').unwrap();
        let (name, value) = header.split_once('=').unwrap();
        headers.insert(name.to_owned(), value.to_owned());
        json = after;
    }
    let metadata = Metadata { r#type: kind.into(), headers, client_ip: String::new() };
    let value = Bytes::copy_from_slice(json.as_bytes());
    Payload { metadata: Some(metadata), body: Some(Any { type_url: String::new(), value }) }
}

pub(in crate::tests) fn request(text: &str) -> http::Request<Bytes> {
    let (head, body) = text.split_once(" | ").unwrap_or((text, ""));
    let mut words = head.split(' ');
    let mut builder =
        http::Request::builder().method(words.next().unwrap()).uri(words.next().unwrap());
    if !body.is_empty() {
        builder = builder.header("content-type", "application/x-www-form-urlencoded");
    }
    for header in words {
        let (name, value) = header.split_once('=').unwrap();
        builder = builder.header(name, value.replacen("Bearer_", "Bearer ", 1));
    }
    builder.body(Bytes::copy_from_slice(body.as_bytes())).unwrap()
}

/// Parses `NAME@VERSION [threshold=0.5] [key=value] [ip:port[/cluster][!|-|°]…]`. `!` means
/// unhealthy, `-` disabled, `°` persistent. A service with metadata also gets a label selector.
pub(in crate::tests) fn service(text: &str) -> ServiceView {
    let mut words = text.split(' ');
    let (name, version) = words.next().unwrap().split_once('@').unwrap();
    let key =
        ServiceKey { namespace: "public".into(), group: "DEFAULT_GROUP".into(), name: name.into() };
    let (mut instances, mut protect_threshold) = (Vec::new(), 0.0);
    let mut metadata = None;
    for word in words {
        if let Some(threshold) = word.strip_prefix("threshold=") {
            protect_threshold = threshold.parse().unwrap();
            metadata = Some(Arc::new(::naming::ServiceMetadata {
                protect_threshold,
                ..Default::default()
            }));
            continue;
        }
        if let Some((key, value)) = word.split_once('=') {
            let service_metadata = ::naming::ServiceMetadata {
                protect_threshold,
                metadata: BTreeMap::from([(key.into(), value.into())]),
                selector: ::naming::Selector {
                    kind: "label".into(),
                    expression: Some("CONSUMER.label.A=PROVIDER.label.A".into()),
                },
                kind: None,
            };
            metadata = Some(Arc::new(service_metadata));
            continue;
        }
        let address = word.trim_end_matches(['!', '-', '°']);
        let (address, cluster) = address.split_once('/').unwrap_or((address, "DEFAULT"));
        let (ip, port) = address.split_once(':').unwrap();
        instances.push(Arc::new(Instance {
            ip: ip.into(),
            port: port.parse().unwrap(),
            cluster_name: cluster.into(),
            weight: 8.0,
            healthy: !word.contains('!'),
            enabled: !word.contains('-'),
            ephemeral: !word.contains('°'),
            metadata: BTreeMap::new().into(),
            instance_id: None,
        }));
    }
    ServiceView {
        key,
        version: version.parse().unwrap(),
        instances: instances.into_iter().collect(),
        protect_threshold,
        metadata,
    }
}

/// Parses member states such as `alive suspect down left`. `*` marks the leader, `-` a member
/// without a known address for clients.
pub(in crate::tests) fn members(text: &str) -> membership::View {
    use membership::{Address, Cluster, Identity, Member, Role, Settings, State};
    let address = |text: String| Address::new(&text).unwrap();
    let settings = Settings::alone(Identity::fresh(NodeId(1)), address("10.0.0.1:7848".into()));
    let rng = base::Rng::from_seed([1; 32]);
    let plane = Cluster::new(settings, BEGIN, HybridTime(0), rng).unwrap();
    let mut view = membership::View::clone(plane.view());
    let member = |(at, word): (usize, &str)| Member {
        node: NodeId(at as u64 + 1),
        peer: Some(address(format!("10.0.0.{}:7848", at + 1))),
        api: (!word.ends_with('-')).then(|| address(format!("10.0.0.{}:8848", at + 1))),
        generation: None,
        started_ms: None,
        version: None,
        state: match word.trim_end_matches(['*', '-']) {
            "alive" => State::Alive,
            "suspect" => State::Suspect,
            "down" => State::Down,
            "left" => State::Left,
            other => panic!("unknown state {other}"),
        },
        role: Role::Voter,
        is_self: at == 0,
        is_leader: word.contains('*'),
        is_linked: at < 2,
        unreachable: Vec::new(),
        stalled: Vec::new(),
        never_votes: false,
        announcement: Vec::new(),
    };
    view.members = text.split(' ').enumerate().map(member).collect();
    view
}

pub(in crate::tests) fn config_key(text: &str) -> ConfigKey {
    let parts: Vec<&str> = text.split('/').collect();
    ConfigKey { namespace: parts[0].into(), group: parts[1].into(), data_id: parts[2].into() }
}

/// Parses `[#ID] NAMESPACE/GROUP/DATAID MD5 TYPE CONTENT`.
pub(in crate::tests) fn entry(text: &str) -> Entry {
    let (created, text) = match text.strip_prefix('#').and_then(|text| text.split_once(' ')) {
        Some((id, rest)) => (id.parse().unwrap(), rest),
        None => (9, text),
    };
    let words: Vec<&str> = text.splitn(4, ' ').collect();
    Entry {
        key: config_key(words[0]),
        content: words[3].into(),
        md5: words[1].into(),
        details: config::Details { content_type: words[2].into(), ..config::Details::default() },
        revision: base::Revision(9),
        created: base::Revision(created),
        created_ms: BEGIN.unix_ms,
        modified_ms: BEGIN.unix_ms,
        author: config::Author::default(),
    }
}

pub(in crate::tests) fn gray_rule(text: &str) -> config::GrayRule {
    match text.split_once(':').unwrap() {
        ("beta", addresses) => config::GrayRule::Beta(addresses.into()),
        ("labels", rule) => {
            let [name, priority, expression] = rule.split('/').collect::<Vec<_>>()[..] else {
                panic!("not NAME/PRIORITY/EXPRESSION: {rule}")
            };
            let (name, version, expression) = (name.into(), "1.1.0".into(), expression.into());
            let priority = priority.parse().unwrap();
            config::GrayRule::Labels(
                config::LabelRule { name, version, expression, priority }.into(),
            )
        }
        (_, tag) => config::GrayRule::Tag(tag.into()),
    }
}
