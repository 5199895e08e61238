//! Export, import and clone of configs.

use super::{request as request_of, *};

/// Test driver that packs and inspects archives in place of the worker threads. It answers publish
/// requests according to `exist` and `refused`.
struct TransferDriver {
    test: TestSession,
    /// Published configs in order, as `data id = content [type] by user`.
    published: Vec<String>,
    /// Data ids that already exist.
    exist: Vec<&'static str>,
    /// Data ids that the plane refuses.
    refused: Vec<&'static str>,
    /// Number of requests to publish several configs together.
    batch_requests: usize,
}

impl TransferDriver {
    fn new(test: TestSession) -> Self {
        Self {
            test,
            published: Vec::new(),
            exist: Vec::new(),
            refused: Vec::new(),
            batch_requests: 0,
        }
    }

    fn request(&mut self, request: http::Request<Bytes>) -> http::Response<Bytes> {
        let call = self.test.next_call();
        self.test.step(Input::Http { call, forwarded: None, request });
        loop {
            match self.test.poll().expect("an answer") {
                Output::Http { response, .. } => return response,
                Output::Request { id, request, .. } => {
                    let answer = self.answer(request);
                    self.test.step(SessionEvent::Reply { id, reply: answer });
                }
                other => panic!("{other:?}"),
            }
        }
    }

    fn answer(&mut self, ask: edge::Request) -> edge::Reply {
        match ask {
            edge::Request::Host(edge::HostRequest::Inspect(bytes)) => {
                edge::Reply::Host(edge::HostReply::Inspected(Archive::inspect(bytes)))
            }
            edge::Request::Host(edge::HostRequest::Pack(files)) => {
                edge::Reply::Host(edge::HostReply::Packed(pack(&files)))
            }
            edge::Request::Config(config::Request::Write(write)) => {
                let config::Action::Publish(changes) = write.action else { panic!("no publish") };
                match &changes[..] {
                    [single] if single.may_create => self.publish(single, &write.author),
                    batch => self.publish_batch(batch, &write.author),
                }
            }
            other => panic!("{other:?}"),
        }
    }

    fn publish(&mut self, change: &config::StampedChange, author: &config::Author) -> edge::Reply {
        let config::StampedChange { key, cas_md5, to, .. } = change;
        let data_id = &*key.data_id;
        if data_id == "no-leader" {
            return parse_reply("no-leader");
        }
        if self.refused.contains(&data_id) {
            return parse_reply("too-large");
        }
        if cas_md5.is_some() && self.exist.contains(&data_id) {
            return parse_reply("conflict");
        }
        let config::StampedContent { content, details, .. } = to.as_ref().expect("no removal");
        let config::Details { content_type, app_name, description, tags, .. } = &**details;
        let details = [content_type, app_name, description, tags, &details.encrypted_data_key];
        let details = details.map(|text| &**text).join(",");
        self.published.push(format!("{key} = {content} [{details}] by {}", author.user));
        parse_reply("published")
    }

    fn publish_batch(
        &mut self,
        changes: &[config::StampedChange],
        author: &config::Author,
    ) -> edge::Reply {
        self.batch_requests += 1;
        if changes.iter().any(|change| self.refused.contains(&&*change.key.data_id)) {
            return parse_reply("too-large");
        }
        let exists = |change: &config::StampedChange| {
            change.cas_md5.is_some() && self.exist.contains(&&*change.key.data_id)
        };
        if let Some(at) = changes.iter().position(exists) {
            let conflict = config::Conflict { at, current_md5: "x".into() };
            let outcome = config::Outcome::Conflicts(vec![conflict]);
            return edge::Reply::Config(config::Reply::Outcome(outcome));
        }
        for change in changes {
            self.publish(change, author);
        }
        parse_reply("published")
    }

    fn get(&mut self, target: &str) -> http::Response<Bytes> {
        self.request(request_of(&format!("GET {target}")))
    }

    fn import(&mut self, query: &str, archive: &Bytes) -> String {
        self.import_with(query, &[], archive)
    }

    /// Imports an archive with a multipart form that contains `fields` in addition to the file.
    fn import_with(&mut self, query: &str, fields: &[(&str, &str)], archive: &Bytes) -> String {
        let field = |(name, value): &(&str, &str)| {
            format!("--xx\r\ncontent-disposition: form-data; name={name}\r\n\r\n{value}\r\n")
        };
        let mut body = fields.iter().map(field).collect::<String>().into_bytes();
        body.extend_from_slice(b"--xx\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\ncontent-type: application/zip\r\n\r\n");
        body.extend_from_slice(archive);
        body.extend_from_slice(b"\r\n--xx--\r\n");
        let request = http::Request::post(format!("/nacos/v1/cs/configs?import=true{query}"))
            .header("content-type", "multipart/form-data; boundary=xx")
            .body(Bytes::from(body));
        text(&self.request(request.unwrap()))
    }

    fn clone_configs(&mut self, query: &str, list: &str) -> String {
        let request = http::Request::post(format!("/nacos/v1/cs/configs?clone=true{query}"))
            .header("content-type", "application/json")
            .body(Bytes::copy_from_slice(list.as_bytes()));
        text(&self.request(request.unwrap()))
    }
}

fn text(response: &http::Response<Bytes>) -> String {
    format!("{} {}", response.status().as_u16(), String::from_utf8_lossy(response.body()))
}

fn open() -> TransferDriver {
    TransferDriver::new(TestSession::new(Login::Open))
}

fn archive(files: &[(&str, &str)]) -> Bytes {
    let files: Vec<(Arc<str>, Arc<str>)> =
        files.iter().map(|(name, content)| ((*name).into(), (*content).into())).collect();
    pack(&files)
}

fn files(response: &http::Response<Bytes>) -> Vec<String> {
    let archive = Archive::inspect(response.body().clone()).unwrap();
    let names = archive.names().enumerate();
    names.map(|(n, name)| format!("{name}: {}", archive.content(n).unwrap())).collect()
}

#[test]
fn export_contains_configs_and_metadata() {
    let mut driver = open();
    driver.test.command("config #21 public/G/fx.yaml 1 yaml a: 1");
    driver.test.command("config #22 public/H/plain 1 text x");
    driver.test.command("config #23 ns1/G/other 1 text y");
    let exported = driver.get("/nacos/v1/cs/configs?exportV2=true&tenant=&group=&appName=&ids=");
    assert_eq!(exported.headers()["content-type"], "application/octet-stream");
    assert_eq!(
        exported.headers()["content-disposition"],
        "attachment;filename=nacos_config_export_20261121034453.zip"
    );
    let metadata = ".metadata.yml: metadata:\n- dataId: \"fx.yaml\"\n  group: \"G\"\n  type: \"yaml\"\n- dataId: \"plain\"\n  group: \"H\"\n  type: \"text\"\n";
    assert_eq!(files(&exported), ["G/fx.yaml: a: 1", "H/plain: x", metadata]);
    let ids = driver.get("/nacos/v1/cs/configs?exportV2=true&ids=23,22");
    assert_eq!(files(&ids)[..2], ["G/other: y", "H/plain: x"], "wherever they are");
    let group = driver.get("/nacos/v1/cs/configs?export=true&group=G&dataId=fx.yaml");
    assert_eq!(
        files(&group),
        ["G/fx.yaml: a: 1"],
        "the older form says nothing without applications"
    );
    let entry = driver.test.views.configs.get_mut(&config_key("public/G/fx.yaml")).unwrap();
    Arc::make_mut(entry).details.app_name = "shop".into();
    let owned = driver.get("/nacos/v1/cs/configs?export=true&appName=shop");
    assert_eq!(files(&owned), ["G/fx.yaml: a: 1", ".meta.yml: G.fx~yaml.app=shop\r\n"]);
    assert_eq!(files(&driver.get("/nacos/v1/cs/configs?export=true&group=none")), [""; 0]);
    driver.test.command("config #24 ns1/H/plain 1 text z");
    let twice = text(&driver.get("/nacos/v1/cs/configs?exportV2=true&ids=22,24"));
    assert!(twice.starts_with("400 caused: public/H/plain cannot be exported"), "{twice}");
    let no_id = text(&driver.get("/nacos/v1/cs/configs?export=true&ids=x"));
    assert_eq!(no_id, "400 caused: invalid ids : numbers are taken;");
    driver.test.command("config public/../x 1 text z");
    let parent = driver.get("/nacos/v1/cs/configs?exportV2=true&group=..");
    assert_eq!(files(&parent)[0], "%2E%2E/x: z", "the name leads to no other folder");
}

#[test]
fn import_restores_exported_configs() {
    let mut driver = open();
    driver.test.command("config public/G/fx.yaml 1 yaml a: 值");
    let entry = driver.test.views.configs.get_mut(&config_key("public/G/fx.yaml")).unwrap();
    Arc::make_mut(entry).details = config::Details {
        content_type: "yaml".into(),
        encrypted_data_key: "k: \"1\"".into(),
        app_name: "shop".into(),
        description: "it's\n#1".into(),
        tags: "a,b".into(),
        ..config::Details::default()
    };
    let namespace = access::Namespace { name: "n1".into(), description: "".into() };
    driver.test.views.access.namespaces.insert("ns1".into(), namespace);
    let exported = driver.get("/nacos/v1/cs/configs?exportV2=true").into_body();
    let told = driver.import("&namespace=ns1&policy=OVERWRITE&src_user=ann", &exported);
    assert_eq!(
        told,
        r#"200 {"code":200,"message":"导入成功","data":{"succCount":1,"skipCount":0}}"#
    );
    assert_eq!(
        driver.published,
        ["ns1/G/fx.yaml = a: 值 [yaml,shop,it's\n#1,a,b,k: \"1\"] by ann"]
    );
    // The older export format keeps only the application name; the other details of a config are
    // lost.
    driver.published.clear();
    let refused = driver.get("/nacos/v1/cs/configs?export=true");
    assert!(!refused.status().is_success(), "it would lose the key of the encrypted content");
    let entry = driver.test.views.configs.get_mut(&config_key("public/G/fx.yaml")).unwrap();
    Arc::make_mut(entry).details.encrypted_data_key = "".into();
    let old = driver.get("/nacos/v1/cs/configs?export=true").into_body();
    driver.import("&namespace=", &old);
    assert_eq!(driver.published, ["public/G/fx.yaml = a: 值 [yaml,shop,,,] by "]);
}

#[test]
fn unusual_configs_survive_export_in_both_formats() {
    for (name, content, application) in [
        ("public/G/a", "PK\u{3}\u{4}text", ""),
        ("public/G/a", "x", "team=shop"),
        ("public/G/a", "x", "two\nlines"),
        ("public/G/a", "x", " "),
        ("public/G/a.bak", "x", ""),
        ("public/.G/a", "x", ""),
        ("public/G/.metadata.yml", "x", ""),
    ] {
        for format in ["export", "exportV2"] {
            let mut driver = open();
            driver.test.command(&format!("config {name} 1 text x"));
            let entry = driver.test.views.configs.get_mut(&config_key(name)).unwrap();
            Arc::make_mut(entry).content = content.into();
            Arc::make_mut(entry).details.app_name = application.into();
            let exported = driver.get(&format!("/nacos/v1/cs/configs?{format}=true"));
            let told = driver.import("", exported.body());
            let [published] = &driver.published[..] else { panic!("{name}, {format}: {told}") };
            assert!(published.starts_with(&format!("{name} = {content} [")), "{published}");
            assert!(published.contains(application.trim()), "{published}");
        }
    }
}

/// Only configs that were written count as published. The others count as skipped or failed.
#[test]
fn import_counts_match_policy() {
    let all = archive(&[("G/a", "1"), ("G/b", "2"), ("G/c", "3")]);
    for (policy, exist, told, published) in [
        ("", "", r#"{"succCount":3,"skipCount":0}"#, 3),
        (
            "ABORT",
            "b",
            r#"{"succCount":1,"skipCount":1,"failData":[{"dataId":"b","group":"G"}],"skipData":[{"dataId":"c","group":"G"}]}"#,
            1,
        ),
        (
            "ABORT",
            "a",
            r#"{"succCount":0,"skipCount":2,"failData":[{"dataId":"a","group":"G"}],"skipData":[{"dataId":"b","group":"G"},{"dataId":"c","group":"G"}]}"#,
            0,
        ),
        (
            "SKIP",
            "b",
            r#"{"succCount":2,"skipCount":1,"skipData":[{"dataId":"b","group":"G"}]}"#,
            2,
        ),
        ("OVERWRITE", "b", r#"{"succCount":3,"skipCount":0}"#, 3),
    ] {
        let mut driver = open();
        driver.exist.push(exist);
        let answer = driver.import(&format!("&policy={policy}"), &all);
        let expected = format!(r#"200 {{"code":200,"message":"导入成功","data":{told}}}"#);
        assert_eq!(answer, expected, "{policy}");
        assert_eq!(driver.published.len(), published, "{policy}");
        let batches = if policy == "SKIP" { 2 } else { 1 };
        assert_eq!(driver.batch_requests, batches, "{policy}: all together, then all that are new");
    }
    let mut driver = open();
    driver.refused.push("b");
    let answer = driver.import("&policy=SKIP", &all);
    assert!(answer.contains(r#""succCount":2,"skipCount":0,"failData":[{"dataId":"b","group":"G","reason":"content of 11 bytes is over the limit of 10: split the config"}]"#), "{answer}");
    let mut driver = open();
    driver.refused.push("b");
    let answer = driver.import("&policy=ABORT", &all);
    assert!(
        answer.contains(r#""succCount":2,"skipCount":0,"failData":[{"dataId":"b""#),
        "{answer}"
    );
    let odd = open().import("&policy=ODD", &all);
    assert_eq!(odd, "400 caused: invalid policy : ODD: ABORT, SKIP or OVERWRITE is taken;");
}

#[test]
fn import_reads_policy_and_author_from_form() {
    let mut mover = open();
    mover.exist.push("a");
    let fields = [("policy", "OVERWRITE"), ("src_user", "ann")];
    let told = mover.import_with("", &fields, &archive(&[("G/a", "1")]));
    assert!(told.contains(r#""succCount":1"#), "{told}");
    assert_eq!(mover.published, ["public/G/a = 1 [,,,,] by ann"]);
}

#[test]
fn interrupted_import_counts_published_configs() {
    let mut driver = open();
    driver.refused = vec!["b"];
    let told = driver.import("", &archive(&[("g/a", "1"), ("g/b", "2"), ("g/no-leader", "3")]));
    assert!(told.contains("or another node; 1 configs were published before"), "{told}");
}

#[test]
fn aborted_import_counts_later_empty_file_as_skipped() {
    let mut driver = open();
    driver.exist.push("a");
    let told = driver.import("", &archive(&[("G/a", "1"), ("G/b", ""), ("G/c", "3")]));
    assert!(told.contains(r#""skipCount":2,"failData":[{"dataId":"a","group":"G"}]"#), "{told}");
}

#[test]
fn import_skips_empty_files() {
    let files = [("g/.gitkeep", ""), ("g/a.yml", ""), ("g/b.yml", " \n"), ("g/c.yml", "1")];
    for (more, published) in [(&[][..], 1), (&[("g/d.yml", "2"), ("g/e.yml", "3")], 3)] {
        for policy in ["", "ABORT", "SKIP", "OVERWRITE"] {
            let mut driver = open();
            let all: Vec<(&str, &str)> = files.iter().chain(more).copied().collect();
            let told = driver.import(&format!("&policy={policy}"), &archive(&all));
            let expected = format!(
                r#"{{"succCount":{published},"skipCount":0,"failData":[{{"dataId":"a.yml","group":"g","reason":"it is empty"}},{{"dataId":"b.yml","group":"g","reason":"it is empty"}}],"unrecognizedCount":1,"unrecognizedData":[{{"itemName":"g/.gitkeep"}}]}}"#
            );
            assert!(told.contains(&expected), "{policy}: {told}");
            assert_eq!(driver.published.len(), published, "{policy}");
        }
    }
}

/// Files that are not configs are listed by name in the response, and are not published.
#[test]
fn import_reports_unrecognized_files() {
    let described = "metadata:\n- dataId: a\n  group: G\n  type: text\n- dataId: gone\n  group: G\n  type: text\n";
    let mut driver = open();
    let told = driver.import(
        "",
        &archive(&[
            (".metadata.yml", described),
            ("G/a", "1"),
            ("G/undescribed", "2"),
            ("__MACOSX/G/a", "3"),
            ("README", "4"),
            ("G/bad name", "5"),
        ]),
    );
    assert!(told.contains(r#""succCount":1,"skipCount":0,"unrecognizedCount":5"#), "{told}");
    for name in [
        "__MACOSX/G/a",
        "README",
        "G/bad name",
        "未在文件中找到: G/gone",
        "未在元数据中找到: G/undescribed",
    ] {
        assert!(told.contains(&format!(r#"{{"itemName":"{name}"}}"#)), "{name}: {told}");
    }
    assert_eq!(driver.published, ["public/G/a = 1 [text,,,,] by "]);
}

#[test]
fn import_ignores_files_of_tools() {
    let tools = [
        ".DS_Store",
        "G/.DS_Store",
        "G/Thumbs.db",
        "G/desktop.ini",
        "G/._app.yml",
        "G/.app.yml.swp",
        ".git/config",
        "__MACOSX/._G",
        "G/.gitignore",
        "G/.gitkeep",
        "G/app.yml.bak",
        "G/app.yml.swo",
        "G/ehthumbs.db",
    ];
    let own = ["G/app.yml", "G/a.JSON", "G/b.properties", "G/.env", "G/plain"];
    let all: Vec<(&str, &str)> = own.iter().chain(&tools).map(|name| (*name, "1")).collect();
    let mut driver = open();
    let told = driver.import("", &archive(&all));
    assert!(told.contains(r#""succCount":5,"skipCount":0,"unrecognizedCount":13"#), "{told}");
    for name in tools {
        assert!(told.contains(&format!(r#"{{"itemName":"{name}"}}"#)), "{name}: {told}");
    }
    // The file extension determines the type.
    let published = [
        "public/G/app.yml = 1 [yaml,,,,] by ",
        "public/G/a.JSON = 1 [json,,,,] by ",
        "public/G/b.properties = 1 [properties,,,,] by ",
        "public/G/.env = 1 [,,,,] by ",
        "public/G/plain = 1 [,,,,] by ",
    ];
    assert_eq!(driver.published, published);
}

/// A user has unpacked an export into a folder, and then zipped the folder itself. So the paths
/// have an extra top-level folder.
#[test]
fn import_ignores_outer_folder() {
    let described = "metadata:\n- dataId: a.yml\n  group: G\n  type: json\n";
    for (files, published) in [
        (&[("x/G/a.yml", "1"), ("x/H/b", "2")][..], &["G/a.yml = 1 [yaml", "H/b = 2 ["][..]),
        (
            &[
                ("__MACOSX/x/._G", "0"),
                (".DS_Store", "0"),
                ("x/.DS_Store", "0"),
                ("x/G/a.yml", "1"),
            ],
            &["G/a.yml = 1 [yaml"],
        ),
        (
            &[("x/.metadata.yml", described), ("x/README", "0"), ("x/G/a.yml", "1")],
            &["G/a.yml = 1 [json"],
        ),
        (&[("x/.meta.yml", "G.a~yml.app=shop"), ("x/G/a.yml", "1")], &["G/a.yml = 1 [yaml,shop"]),
        (&[("README", "0"), ("x/G/a.yml", "1")], &["G/a.yml = 1 [yaml"]),
        // Here the top-level folder is a group, so it is not removed from the paths.
        (&[("G/a.yml", "1"), ("G/b", "2")], &["G/a.yml = 1 [yaml", "G/b = 2 ["]),
        (&[("G/a.yml", "1"), ("G/deeper/b", "2")], &["G/a.yml = 1 [yaml"]),
    ] {
        let mut driver = open();
        let told = driver.import("", &archive(files));
        assert_eq!(driver.published.len(), published.len(), "{files:?}: {told}");
        for (is, begins) in driver.published.iter().zip(published) {
            assert!(is.starts_with(&format!("public/{begins}")), "{is}");
        }
    }
    let told = open().import("", &archive(&[("x/y/G/a.yml", "1")]));
    assert!(told.contains("y/G/a.yml is no config; configs are files GROUP/DATA_ID"), "{told}");
}

/// The response explains why the archive could not be imported.
#[test]
fn unreadable_import_publishes_nothing() {
    let one = archive(&[("G/a", "1")]);
    let code = |answer: &str| answer.split(',').next().unwrap().to_owned();
    for (archive, told) in [
        (Bytes::from_static(b"no zip at all, but long enough"), "100004"),
        (archive(&[]), "100005"),
        (archive(&[("README", "x")]), "100005"),
        (archive(&[(".metadata.yml", "metadata: []"), ("G/a", "1")]), "100002"),
        (
            archive(&[(".metadata.yml", "metadata:\n- dataId: a\n  group: G\n"), ("G/a", "1")]),
            "100002",
        ),
        (
            archive(&[
                (".metadata.yml", "metadata:\n- dataId: *a\n  group: G\n  type: text\n"),
                ("G/a", "1"),
            ]),
            "100002",
        ),
        (archive(&[(".meta.yml", "nonsense"), ("G/a", "1")]), "100002"),
        (archive(&[("../../x", "1")]), "100004"),
        (Bytes::new(), "100005"),
    ] {
        let mut driver = open();
        let answer = driver.import("", &archive);
        assert_eq!(code(&answer), format!(r#"200 {{"code":{told}"#), "{answer}");
        assert!(answer.ends_with(r#""data":{"succCount":0}}"#), "{answer}");
        assert_eq!(driver.published, [""; 0]);
    }
    let unknown = open().import("&namespace=nope", &one);
    assert_eq!(
        unknown,
        r#"200 {"code":100001,"message":"目标 namespace 不存在","data":{"succCount":0}}"#
    );
    let bad = open().import("&namespace=a%20b", &one);
    assert!(bad.starts_with("400 Param 'namespaceId/tenant' is illegal"), "{bad}");
    let mut driver = open();
    let plain = driver.request(request_of("POST /nacos/v1/cs/configs?import=true | a=b"));
    assert!(text(&plain).starts_with("400 caused: the form cannot be read"), "{}", text(&plain));
    let none = driver.request(request_of("POST /nacos/v1/cs/configs?import=true"));
    assert!(text(&none).contains("100005"), "{}", text(&none));
}

#[test]
fn clone_copies_configs_under_requested_names() {
    let mut driver = open();
    driver.test.command("config #21 public/G/a 1 yaml x");
    driver.test.command("config #22 public/G/b 1 text y");
    let namespace = access::Namespace { name: "n1".into(), description: "".into() };
    driver.test.views.access.namespaces.insert("ns1".into(), namespace);
    let list = r#"[{"cfgId":21,"dataId":"a2","group":"H"},{"cfgId":"22"},{"cfgId":99},null,{"cfgId":21,"dataId":"a3"}]"#;
    let told = driver.clone_configs("&tenant=ns1&policy=ABORT", list);
    assert_eq!(
        told,
        r#"200 {"code":200,"message":"Clone Completed Successfully","data":{"succCount":2,"skipCount":0}}"#
    );
    assert_eq!(driver.published, ["ns1/H/a2 = x [yaml,,,,] by ", "ns1/G/b = y [text,,,,] by "]);
    for (query, list, told) in [
        ("&tenant=ns1", "[]", r#""code":100006"#),
        ("&tenant=ns1", r#"[{"cfgId":99}]"#, r#""code":100005"#),
        ("&tenant=nope", r#"[{"cfgId":21}]"#, r#""code":100001"#),
        ("", r#"[{"cfgId":21}]"#, "Required request parameter &#39;tenant&#39;"),
        ("&tenant=ns1", r#"[{"cfgId":"x"}]"#, "invalid cfgId"),
        ("&tenant=ns1", r#"[{"cfgId":21,"dataId":"a b"}]"#, "Param 'dataId' is illegal"),
        ("&tenant=ns1", "{", "the list cannot be read"),
        ("&tenant=ns1&policy=x", "[]", "invalid policy"),
    ] {
        let answer = driver.clone_configs(query, list);
        assert!(answer.contains(told), "{query} {list}: {answer}");
    }
    assert_eq!(driver.published.len(), 2);
}

/// The rights are checked for each config. A single missing right prevents the whole transfer.
#[test]
fn transfer_needs_permission_for_each_config() {
    let mut test = TestSession::new(Login::Required);
    test.command("user ann team");
    test.command("remember ann pw");
    for (resource, action) in [("public:G:*", "rw"), ("ns1:*:*", "r")] {
        let permission = access::Permission { resource: resource.into(), action: action.into() };
        test.views.access.permissions.entry("team".into()).or_default().insert(permission);
    }
    let namespace = access::Namespace { name: "n1".into(), description: "".into() };
    test.views.access.namespaces.insert("ns1".into(), namespace);
    test.command("config #21 public/G/a 1 text x");
    test.command("config #22 public/H/b 1 text y");
    let mut driver = TransferDriver::new(test);
    let (login, denied) = ("&username=ann&password=pw", "authorization failed!");
    let both = archive(&[("G/a", "1"), ("H/b", "2")]);
    assert!(driver.import(login, &both).contains(denied));
    assert!(driver.import("", &both).contains("user not found!"));
    assert!(
        driver
            .import(&format!("{login}&namespace=ns1"), &archive(&[("G/a", "1")]))
            .contains(denied)
    );
    assert!(
        driver.clone_configs(&format!("{login}&tenant=ns1"), r#"[{"cfgId":21}]"#).contains(denied)
    );
    assert!(
        driver
            .clone_configs(&format!("{login}&tenant="), r#"[{"cfgId":22,"group":"G"}]"#)
            .contains(denied)
    );
    assert!(driver.clone_configs("&tenant=", r#"[{"cfgId":21}]"#).contains("user not found!"));
    for query in ["", "&ids=21,22", "&group=H"] {
        let exported = driver.get(&format!("/nacos/v1/cs/configs?exportV2=true{login}{query}"));
        assert!(text(&exported).contains(denied), "{query}: {}", text(&exported));
    }
    assert_eq!(driver.published, [""; 0]);
    let own = driver.get(&format!("/nacos/v1/cs/configs?exportV2=true{login}&group=G"));
    assert_eq!(files(&own)[0], "G/a: x");
    assert!(driver.import(login, &archive(&[("G/a", "1")])).contains(r#""succCount":1"#));
    assert_eq!(driver.published, ["public/G/a = 1 [,,,,] by ann"]);
}
