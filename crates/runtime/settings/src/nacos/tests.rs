use super::{names::NAMES, *};
use crate::Settings;
use membership::InitialData;
use std::{fs, path::PathBuf};

/// A key as `openssl rand -base64 32` prints it.
const KEY: &str = "0dUhdbFHnd4FmvV5FqBPs7qIJqSiqQxXhZkTOVfLxSs=";

fn resolve(variables: &[(&str, &str)]) -> Result<(Settings, Vec<String>), String> {
    let variables = variables.iter().map(|(name, value)| (name.to_string(), value.to_string()));
    let flags = Flags { memory: Some(true), ..Flags::default() };
    Settings::resolve_with_nacos(flags, None, &variables.collect()).map_err(|e| e.to_string())
}

#[test]
fn variables_of_nacos_cluster_form_same_cluster() {
    let (settings, unused) = resolve(&[
        ("HOME", "/"),
        ("JVM_XMS", "1g"),
        ("MYSQL_SERVICE_HOST", "mysql"),
        ("NACOS_APPLICATION_PORT", "8849"),
        ("NACOS_AUTH_ENABLE", "true"),
        ("NACOS_AUTH_TOKEN", KEY),
        ("NACOS_SERVERS", "n1:8849 n2:8849  n3"),
        ("NACOS_SERVER_IP", "10.0.0.1"),
        ("PREFER_HOST_MODE", "hostname"),
    ])
    .expect("valid");
    let join: Vec<&str> = settings.cluster.join.iter().map(|address| address.as_str()).collect();
    assert_eq!(join, ["n1:7849", "n2:7849", "n3:7849"]);
    assert_eq!((settings.cluster.expect, settings.auth), (Some(3), Auth::On));
    assert_eq!(settings.cluster.secret, Some(Secret::new(KEY.as_bytes()).expect("long enough")));
    assert_eq!(settings.cluster.advertise.map(|address| address.host).as_deref(), Some("10.0.0.1"));
    let listen = [settings.listen.api, settings.listen.grpc, settings.listen.peer];
    assert_eq!(listen.map(|address| address.expect("open").port()), [8849, 9849, 7849]);
    assert_eq!(unused, ["JVM_XMS", "PREFER_HOST_MODE"]);
}

#[test]
fn database_of_nacos_forbids_an_empty_cluster() {
    let data = |given: &[(&str, &str)]| resolve(given).expect("valid").0.cluster.founding.data;
    let host = ("MYSQL_SERVICE_HOST", "10.0.0.5");
    let service_link = ("MYSQL_PORT", "tcp://10.0.0.5:3306");
    assert_eq!(data(&[("SPRING_DATASOURCE_PLATFORM", "mysql")]), InitialData::Missing);
    assert_eq!(data(&[("SPRING_DATASOURCE_PLATFORM", "derby")]), InitialData::Empty);
    assert_eq!(data(&[host]), InitialData::Missing);
    assert_eq!(data(&[host, service_link]), InitialData::Empty);
    assert_eq!(data(&[host, service_link, ("MYSQL_SERVICE_DB_NAME", "n")]), InitialData::Missing);
}

/// `MODE` is also a variable of other programs.
#[test]
fn mode_of_other_programs_changes_nothing() {
    let (settings, _) = resolve(&[("MODE", "production")]).expect("valid");
    assert_eq!(settings, resolve(&[]).expect("valid").0);
}

#[test]
fn standalone_mode_ignores_members_and_key() {
    let members = ("NACOS_SERVERS", "n1 n2 n3");
    let key = ("NACOS_AUTH_TOKEN", "SecretKey012345678901234567890123456789");
    let (settings, _) = resolve(&[("MODE", "standalone"), members, key]).expect("valid");
    assert!(!settings.cluster.is_configured());
}

#[test]
fn dangerous_settings_of_nacos_are_refused() {
    for (name, value, expected) in [
        ("NACOS_AUTH_ADMIN_ENABLE", "false", "always need a login"),
        ("NACOS_AUTH_USER_AGENT_AUTH_WHITE_ENABLE", "true", "calls itself Nacos-Server"),
        ("NACOS_AUTH_SYSTEM_TYPE", "ldap", "--ldap-url"),
        ("NACOS_AUTH_TOKEN", "SecretKey012345678901234567890123456789", "this key is public"),
        ("NACOS_AUTH_TOKEN", "short", "32"),
        ("NACOS_APPLICATION_PORT", "80", "not a port over 1000"),
        ("SERVER_SERVLET_CONTEXTPATH", "/", "at /nacos only"),
    ] {
        let error = resolve(&[("NACOS_SERVERS", "n1 n2 n3"), (name, value)]).expect_err(name);
        assert!(error.starts_with(name) && error.contains(expected), "{error}");
    }
}

#[test]
fn disabled_login_of_nacos_applies_only_to_sdks() {
    let (settings, _) = resolve(&[("NACOS_AUTH_ENABLE", "false")]).expect("valid");
    assert_eq!(settings.auth, Auth::Warn);
}

/// Booleans are parsed as in Spring. An unrecognized value never turns authentication off.
#[test]
fn booleans_of_nacos_are_read_as_by_spring() {
    let auth = |value| resolve(&[("NACOS_AUTH_ENABLE", value)]).map(|(settings, _)| settings.auth);
    for value in ["true", "TRUE", " true ", "yes", "on", "1"] {
        assert_eq!(auth(value), Ok(Auth::On), "{value}");
        let members = ("NACOS_SERVERS", "n1 n2 n3");
        let (settings, _) = resolve(&[("nacos.standalone", value), members]).expect("valid");
        assert!(!settings.cluster.is_configured(), "{value}");
        resolve(&[("NACOS_AUTH_USER_AGENT_AUTH_WHITE_ENABLE", value)]).expect_err("dangerous");
    }
    for value in ["false", "False\n", "no", "off", "0"] {
        assert_eq!(auth(value), Ok(Auth::Warn), "{value}");
        resolve(&[("NACOS_AUTH_ADMIN_ENABLE", value)]).expect_err("dangerous");
    }
    assert_eq!(auth(" "), Ok(Auth::On), "the default");
    let problem = "NACOS_AUTH_ENABLE: `enabled` is unknown: write `true` or `false`";
    assert_eq!(auth("enabled"), Err(problem.to_owned()));
    for name in [
        "NACOS_AUTH_ADMIN_ENABLE",
        "NACOS_AUTH_USER_AGENT_AUTH_WHITE_ENABLE",
        "nacos.remote.server.rpc.tls.enableTls",
    ] {
        let problem = resolve(&[(name, "ture")]).map(drop).expect_err("unknown");
        assert!(problem.contains("`ture` is unknown"), "{problem}");
    }
}

#[test]
fn metadata_length_of_nacos_sets_the_limit() {
    const NAME: &str = "NACOS_NAMING_SERVICE_METADATA_LENGTH";
    let (settings, _) = resolve(&[(NAME, "20000")]).expect("valid");
    assert_eq!(settings.limits.metadata_chars_max, 20_000);
    let error = resolve(&[(NAME, "1000000")]).expect_err("too much for a message");
    assert!(error.starts_with(NAME) && error.contains("32768"), "{error}");
}

#[test]
fn own_settings_override_those_of_nacos() {
    let variables = [("NACOS_AUTH_ENABLE", "false"), ("NACOS_APPLICATION_PORT", "8849")];
    let variables = variables.map(|(name, value)| (name.to_owned(), value.to_owned()));
    let flags = Flags {
        auth: Some(Auth::Off),
        listen_api: Some("127.0.0.1:9000".to_owned()),
        ..Flags::default()
    };
    let (settings, _) =
        Settings::resolve_with_nacos(flags, None, &variables.into()).expect("valid");
    assert_eq!((settings.auth, settings.listen.api.map(|a| a.port())), (Auth::Off, Some(9000)));
}

#[test]
fn properties_file_resolves_placeholders() {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("application.properties");
    let text = "# spring\nserver.port=${NACOS_APPLICATION_PORT:8848}\nnacos.server.ip = ${IP:10.0.0.1}\n\
                db.url.0=jdbc:mysql://${MYSQL_SERVICE_HOST}:3306\nnacos.naming.data.warmup=true\n";
    fs::write(&file, text).expect("written");
    let variables = BTreeMap::from([("NACOS_APPLICATION_PORT".to_owned(), "8850".to_owned())]);
    let (settings, unused) =
        Settings::resolve_with_nacos(Flags::default(), Some(&file), &variables).expect("valid");
    assert_eq!(settings.listen.api.map(|address| address.port()), Some(8850));
    assert_eq!(settings.cluster.advertise.map(|address| address.host).as_deref(), Some("10.0.0.1"));
    assert_eq!(unused, ["nacos.naming.data.warmup"]);
    assert_eq!(settings.cluster.founding.data, InitialData::Missing);
}

/// Resolves the settings of a directory with `application.properties` and `cluster.conf`.
fn resolve_files(properties: &str, members: &str) -> Result<Settings, String> {
    let directory = tempfile::tempdir().expect("a directory");
    let file = directory.path().join("application.properties");
    fs::write(&file, properties).expect("written");
    fs::write(directory.path().join("cluster.conf"), members).expect("written");
    let flags = Flags { memory: Some(true), ..Flags::default() };
    let resolved = Settings::resolve_with_nacos(flags, Some(&file), &BTreeMap::new());
    resolved.map(|(settings, _)| settings).map_err(|error| error.to_string())
}

fn join_list(settings: &Settings) -> Vec<&str> {
    settings.cluster.join.iter().map(|address| address.as_str()).collect()
}

#[test]
fn members_beside_the_properties_form_one_cluster() {
    let properties =
        format!("\u{feff}server.port=8850\nnacos.plugin.auth.nacos.token.secret.key={KEY}");
    for members in [
        "n1:8848\nn2\n[fd00::3]\n",
        "#old\rn1:8848\rn2\r[fd00::3]\r",
        "\u{feff}n1:8848 # first\r\n\r\n n2 \r\n#n4\r\n[fd00::3]:8850",
        "#2026-01-01T00:00:00\nn1:8848,n2\nn2:8850\n[fd00::3]\n",
    ] {
        let settings = resolve_files(&properties, members).expect(members);
        assert_eq!(join_list(&settings), ["n1:7848", "n2:7850", "[fd00::3]:7850"]);
        assert_eq!(settings.cluster.expect, Some(3));
        assert_eq!(settings.cluster.secret, Secret::new(KEY.as_bytes()).ok());
    }
}

#[test]
fn other_settings_override_the_file_of_members() {
    let key = format!("nacos.plugin.auth.nacos.token.secret.key={KEY}\n");
    let resolve = |line: &str| resolve_files(&(key.clone() + line), "n1\nn2\nn3").expect(line);
    assert!(!resolve("nacos.standalone=true").cluster.is_configured());
    assert_eq!(join_list(&resolve("nacos.member.list=a,b")), ["a:7848", "b:7848"]);
    let alone = resolve_files("", "n1:8848\n").expect("valid");
    assert!(!alone.cluster.is_configured());
}

#[test]
fn cluster_that_cannot_be_formed_is_refused_with_its_file() {
    let public_key = "nacos.core.auth.default.token.secret.key=SecretKey0123456789";
    for (properties, members, expected) in [
        ("", "n1\nn2\nn3", "--cluster-secret-file"),
        (public_key, "n1\nn2\nn3", "this key is public"),
        ("", "n1\nn2:88480", "line 2: `88480` is not a port"),
        ("", "our nodes\nn1", "line 1: `our nodes` is not an address"),
        ("nacos.core.member.lookup.type=address-server", "", "address server"),
        ("address.server.domain=members.example", "", "address server"),
    ] {
        let error = resolve_files(properties, members).expect_err(expected);
        assert!(error.contains("cluster.conf") && error.contains(expected), "{error}");
    }
}

#[test]
fn manual_shows_every_name_of_nacos() {
    const MARKS: (&str, &str) = ("<!-- names -->\n", "<!-- /names -->");
    let path: PathBuf =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/reference/settings.md");
    let text = fs::read_to_string(&path).expect("the document");
    let (before, rest) = text.split_once(MARKS.0).expect("a table begins");
    let (_, after) = rest.split_once(MARKS.1).expect("it ends");
    let mut table = "| variable | key | effect |\n|---|---|---|\n".to_owned();
    let cell = |names: Vec<&str>| match names.join("`, `") {
        none if none.is_empty() => "–".to_owned(),
        names => format!("`{names}`"),
    };
    for row in NAMES {
        let is_variable = |name: &&str| name.starts_with(|c: char| c.is_ascii_uppercase());
        let (variables, keys): (Vec<&str>, Vec<&str>) =
            row.names.iter().copied().partition(is_variable);
        table += &format!("| {} | {} | {} |\n", cell(variables), cell(keys), row.effect);
    }
    testkit::golden(&path, &format!("{before}{}{table}{}{after}", MARKS.0, MARKS.1));
}
