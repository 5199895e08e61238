//! Turns the rows of Nacos's tables into an inventory.

use super::{DumpError, sql::Row};
use crate::{
    Config, Gap, Grant, GrayVersion, Inventory, RolePermission, User,
    history::{HistoryRow, operation, past_versions},
    nacos::{content_type, gray_rule},
};
use access::{Namespace, PUBLIC_NAMESPACE, Permission, means_public};
use config::{Author, ConfigKey, Details, GrayRule, md5_hex};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Tables that `Tables::add` reads.
pub(super) const USED: [&str; 10] = [
    "tenant_info",
    "config_info",
    "config_tags_relation",
    "config_info_beta",
    "config_info_tag",
    "config_info_gray",
    "his_config_info",
    "users",
    "roles",
    "permissions",
];

/// Data of the tables that were read so far. Rows of different tables can come in any order.
pub(super) struct Tables {
    utc_offset_minutes: i64,
    inventory: Inventory,
    /// Whether the dump has a row of the table `config_info`.
    has_configs: bool,
    /// History rows of each config, ordered by their column `nid`.
    history: BTreeMap<ConfigKey, BTreeMap<u64, HistoryRow>>,
    /// Tags by config and by the namespace id in their rows.
    tags: BTreeMap<(ConfigKey, Arc<str>), Vec<String>>,
    /// Number of gray versions whose rule is neither a list of addresses nor a tag. They are not
    /// copied.
    unknown_grays: usize,
    /// Configs that have two different rows for one version. They are not copied.
    ambiguous: BTreeSet<ConfigKey>,
    /// Configs whose rows name the default namespace by an empty id, and by `public`.
    in_empty: BTreeSet<ConfigKey>,
    in_public: BTreeSet<ConfigKey>,
}

fn text(row: &Row<'_>, column: &str) -> Arc<str> {
    row.get(column).unwrap_or_default().into()
}

fn required(row: &Row<'_>, column: &str) -> Result<Arc<str>, DumpError> {
    let value = row.get(column).map(Arc::from);
    value.ok_or_else(|| invalid(row, &format!("a row has no {column}")))
}

fn invalid(row: &Row<'_>, why: &str) -> DumpError {
    DumpError { line: row.line, why: format!("{}: {why}", row.table) }
}

/// Fails if MySQL has replaced characters by `?`, as it does for those that the character set of
/// the dump lacks. The `md5` of a content shows that. Without one, `??` counts as a lost word.
fn check_characters(row: &Row<'_>) -> Result<(), DumpError> {
    let is_lossy = |charset: &&str| !charset.starts_with("utf8") && *charset != "binary";
    let Some(charset) = row.charset.filter(is_lossy) else { return Ok(()) };
    let md5 = row.get("md5").filter(|md5| !md5.is_empty());
    let is_damaged = |(column, value): &(&str, &str)| match md5 {
        Some(md5) if column.eq_ignore_ascii_case("content") => {
            value.contains('?') && !md5.eq_ignore_ascii_case(&md5_hex(value))
        }
        _ => value.contains("??"),
    };
    let Some((column, _)) = row.cells().find(is_damaged) else { return Ok(()) };
    let item = row.get("data_id").unwrap_or("a row");
    let why =
        format!("the dump is in {charset}, and has `?` for characters in the {column} of {item}");
    Err(invalid(row, &why))
}

fn key(row: &Row<'_>) -> Result<ConfigKey, DumpError> {
    let namespace = text(row, "tenant_id");
    let namespace = if means_public(&namespace) { PUBLIC_NAMESPACE.into() } else { namespace };
    Ok(ConfigKey {
        namespace,
        group: required(row, "group_id")?,
        data_id: required(row, "data_id")?,
    })
}

impl Tables {
    pub(super) fn new(utc_offset_minutes: i64) -> Self {
        Self {
            utc_offset_minutes,
            inventory: Inventory::default(),
            has_configs: false,
            history: BTreeMap::new(),
            tags: BTreeMap::new(),
            unknown_grays: 0,
            ambiguous: BTreeSet::new(),
            in_empty: BTreeSet::new(),
            in_public: BTreeSet::new(),
        }
    }

    /// Adds a row. Ignores rows of tables that a migration does not use.
    pub(super) fn add(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        self.has_configs |= row.table == "config_info";
        if USED.contains(&row.table) {
            check_characters(row)?;
        }
        match row.table {
            "tenant_info" => self.add_namespace(row)?,
            "config_info" => self.add_config(row)?,
            "config_tags_relation" => {
                let tags = self.tags.entry((key(row)?, text(row, "tenant_id"))).or_default();
                let tag = text(row, "tag_name").to_string();
                if !tags.contains(&tag) {
                    tags.push(tag);
                }
            }
            "config_info_beta" => {
                self.add_gray(row, Some(GrayRule::Beta(required(row, "beta_ips")?.into())))?;
            }
            "config_info_tag" => {
                self.add_gray(row, Some(GrayRule::Tag(required(row, "tag_id")?)))?;
            }
            "config_info_gray" => {
                let rule = gray_rule(&required(row, "gray_name")?, &required(row, "gray_rule")?);
                self.add_gray(row, rule)?;
            }
            "his_config_info" => self.add_past_version(row)?,
            "users" => self.add_user(row)?,
            "roles" => {
                let (user, role) = (required(row, "username")?, required(row, "role")?);
                self.inventory.grants.insert(Grant { user, role });
            }
            "permissions" => {
                let (resource, action) = (required(row, "resource")?, required(row, "action")?);
                let (role, permission) = (required(row, "role")?, Permission { resource, action });
                self.inventory.permissions.insert(RolePermission { role, permission });
            }
            _ => {}
        }
        Ok(())
    }

    fn add_user(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        let name = required(row, "username")?;
        if row.get("enabled") == Some("0") {
            let reason = "the dump marks it as disabled".to_owned();
            self.inventory.gaps.push(Gap { data: format!("user {name}"), reason, is_normal: true });
            return Ok(());
        }
        let user = User::with_hash(row.get("password").map(Arc::from));
        match self.inventory.users.insert(Arc::clone(&name), user.clone()) {
            Some(other) if other != user => {
                Err(invalid(row, &format!("the user {name} has two passwords")))
            }
            Some(_) | None => Ok(()),
        }
    }

    fn add_namespace(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        let id = required(row, "tenant_id")?;
        if !means_public(&id) {
            let name = row.get("tenant_name").filter(|name| !name.trim().is_empty());
            let name = name.unwrap_or(&id).into();
            let description = text(row, "tenant_desc");
            let namespace = Namespace { name, description };
            let other = self.inventory.namespaces.insert(Arc::clone(&id), namespace.clone());
            if other.is_some_and(|other| other != namespace) {
                return Err(invalid(row, &format!("the namespace {id} has two different rows")));
            }
        }
        Ok(())
    }

    fn add_config(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        let key = key(row)?;
        let details = Details {
            content_type: content_type(&key.data_id, row.get("type")).into(),
            encrypted_data_key: text(row, "encrypted_data_key"),
            app_name: text(row, "app_name"),
            description: text(row, "c_desc"),
            usage: text(row, "c_use"),
            effect: text(row, "effect"),
            schema: text(row, "c_schema"),
            ..Details::default()
        };
        match &*text(row, "tenant_id") {
            "" => drop(self.in_empty.insert(key.clone())),
            PUBLIC_NAMESPACE => drop(self.in_public.insert(key.clone())),
            _ => {}
        }
        let (content, config) =
            (required(row, "content")?, self.inventory.configs.entry(key.clone()).or_default());
        if !config.md5.is_empty() && (&config.content, &config.details) != (&content, &details) {
            self.ambiguous.insert(key);
        }
        (config.content, config.details) = (content, details);
        config.md5 = md5_hex(&config.content).into();
        Ok(())
    }

    fn add_gray(&mut self, row: &Row<'_>, rule: Option<GrayRule>) -> Result<(), DumpError> {
        let Some(rule) = rule else {
            self.unknown_grays += 1;
            return Ok(());
        };
        let config = self.inventory.configs.entry(key(row)?).or_default();
        let (content, encrypted_data_key) =
            (required(row, "content")?, text(row, "encrypted_data_key"));
        let gray = GrayVersion { rule, content, encrypted_data_key };
        if config.grays.insert(gray.rule.name(), gray.clone()).is_some_and(|other| other != gray) {
            self.ambiguous.insert(key(row)?);
        }
        Ok(())
    }

    fn add_past_version(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        if row.get("publish_type") == Some("gray") {
            return Ok(());
        }
        let number = required(row, "nid")?.parse();
        let number = number.map_err(|_| invalid(row, "a number of a version is invalid"))?;
        let time = required(row, "gmt_modified")?;
        let local = humantime::parse_rfc3339_weak(&time).ok();
        let local = local.and_then(|time| time.duration_since(std::time::UNIX_EPOCH).ok());
        let local_ms = local.and_then(|time| i64::try_from(time.as_millis()).ok());
        let at_ms = local_ms.map(|local_ms| local_ms - self.utc_offset_minutes * 60_000);
        let at_ms = at_ms.and_then(|at_ms| u64::try_from(at_ms).ok());
        let change = operation(&required(row, "op_type")?).zip(at_ms);
        let (operation, at_ms) = change
            .ok_or_else(|| invalid(row, "the time or the operation of a version is unknown"))?;
        let author = Author { user: text(row, "src_user"), address: text(row, "src_ip") };
        let content = required(row, "content")?;
        let encrypted_data_key = text(row, "encrypted_data_key");
        let version = HistoryRow { operation, content, encrypted_data_key, author, at_ms };
        self.history.entry(key(row)?).or_default().insert(number, version);
        Ok(())
    }

    /// Whether there is a row of the table `config_info`.
    pub(super) fn has_configs(&self) -> bool {
        self.has_configs
    }

    /// Whether version 3 wrote the rows, if they show it. Version 3 stores each config of the
    /// default namespace under the id `public`, and may keep a copy under the empty id. Older
    /// versions use only the empty id.
    fn is_of_version_3(&self) -> Option<bool> {
        if self.in_public.is_empty() {
            return (!self.in_empty.is_empty()).then_some(false);
        }
        self.in_empty.is_subset(&self.in_public).then_some(true)
    }

    /// `version` is the major version of Nacos, if the operator has named it.
    pub(super) fn finish(self, version: Option<u8>) -> Inventory {
        let is_of_version_3 = version.map(|version| version >= 3).or(self.is_of_version_3());
        let Self { mut inventory, history, tags, unknown_grays, ambiguous, .. } = self;
        inventory.remove_unused_rights();
        inventory.remove_ldap_placeholders();
        inventory.remove_default_passwords();
        match is_of_version_3 {
            Some(true) => {}
            Some(false) => inventory.remove_wider_permissions(),
            None => inventory.remove_doubtful_permissions(),
        }
        for key in ambiguous {
            inventory.configs.remove(&key);
            let reason = "the dump has different rows for it, such as in the namespaces '' and 'public': publish the right one by hand";
            inventory.gaps.push(Gap::failure(format!("config {key}"), reason));
        }
        inventory.name_uncopied_details();
        // Of two rows for a config in the default namespace, the server shows only one, with its
        // tags.
        let hidden_id = if is_of_version_3 == Some(true) { "" } else { PUBLIC_NAMESPACE };
        for ((key, namespace_id), tags) in tags {
            let has_two_rows = self.in_empty.contains(&key) && self.in_public.contains(&key);
            if has_two_rows && *namespace_id == *hidden_id {
                continue;
            }
            if let Some(config) = inventory.configs.get_mut(&key) {
                config.details.tags = tags.join(",").into();
            }
        }
        for (key, rows) in history {
            if let Some(Config { content, details, .. }) = inventory.configs.get(&key) {
                let rows: Vec<HistoryRow> = rows.into_values().collect();
                let versions = past_versions(&key, details, &rows, content);
                inventory.history.insert(key, versions);
            }
        }
        let reason = "Nacos stores them outside the database: use the running server".to_owned();
        inventory.gaps.push(Gap { data: "services".to_owned(), reason, is_normal: true });
        if unknown_grays > 0 {
            let reason = format!("{unknown_grays} have rules other than addresses and tags");
            let data = "gray versions".to_owned();
            inventory.gaps.push(Gap { data, reason, is_normal: false });
        }
        inventory
    }
}

#[cfg(test)]
mod tests {
    use crate::{Inventory, dump, nacos::content_type};
    use config::{ConfigKey, GrayName};

    /// Dump with the column order of version 2.5, which differs from that of the other versions.
    const DUMP: &str = include_str!("../../tests/nacos-2.5.sql");

    fn read(text: &str) -> Inventory {
        dump::read(text, 8 * 60, None, None).expect("a dump")
    }

    #[test]
    fn dump_contains_configs_with_history_and_accounts() {
        let inventory = read(DUMP);
        assert_eq!(&*inventory.namespaces["dev"].name, "Development");
        let key = |namespace: &str, data_id: &str| ConfigKey {
            namespace: namespace.into(),
            group: "DEFAULT_GROUP".into(),
            data_id: data_id.into(),
        };
        let config = &inventory.configs[&key("public", "app.yaml")];
        assert_eq!(&*config.content, "name: it's\nport: 2\n");
        assert_eq!((&*config.details.tags, &*config.details.description), ("a,b", "the app"));
        assert_eq!(&*config.grays[&GrayName::Beta].content, "port: 3");
        assert_eq!(&*config.grays[&GrayName::Tag("blue".into())].content, "port: 4");
        assert_eq!(&*inventory.configs[&key("dev", "db.json")].details.content_type, "json");
        let history = &inventory.history[&key("public", "app.yaml")];
        let versions: Vec<_> = history.iter().map(|one| (&*one.content, one.at_ms)).collect();
        // The database stores local times, here eight hours ahead of UTC.
        let expected =
            [("port: 1", 1_704_384_305_000), ("name: it's\nport: 2\n", 1_704_384_306_000)];
        assert_eq!(versions, expected);
        let users: Vec<_> = inventory.users.keys().map(|name| &**name).collect();
        assert_eq!(users, ["nacos", "orders"], "`old` is disabled");
        assert!(inventory.users["orders"].password_hash.is_some());
        assert_eq!((inventory.grants.len(), inventory.permissions.len()), (2, 1));
    }

    /// Reads a dump with a permission for `public`, and these rows of data id, namespace, content
    /// and key.
    fn read_configs(rows: &str, version: Option<u8>) -> Inventory {
        let text = format!(
            "INSERT INTO config_info (data_id, tenant_id, content, encrypted_data_key, group_id) VALUES {};\
             INSERT INTO users (username) VALUES ('ann');INSERT INTO roles (username, role) VALUES ('ann', 'dev');\
             INSERT INTO permissions (role, resource, action) VALUES ('dev', 'public:*:*', 'r');",
            rows.replace(')', ",'G')")
        );
        dump::read(&text, 0, None, version).expect("a dump")
    }

    fn failures(inventory: &Inventory) -> Vec<&str> {
        inventory.gaps.iter().filter(|gap| !gap.is_normal).map(|gap| &*gap.data).collect()
    }

    #[test]
    fn config_with_two_different_rows_is_named_not_copied() {
        let rows = "('a','','1',''),('a','public','2',''),('b','','1','k'),('b','public','1','k')";
        let inventory = read_configs(rows, None);
        assert_eq!(inventory.configs.keys().map(|key| &*key.data_id).collect::<Vec<_>>(), ["b"]);
        assert_eq!(failures(&inventory), ["config public/G/a"]);
    }

    #[test]
    fn config_with_two_rows_has_the_tags_of_the_visible_one() {
        let text = "INSERT INTO config_info (data_id, group_id, tenant_id, content) VALUES ('a','G','','1'),('a','G','public','1');\
            INSERT INTO config_tags_relation (data_id, group_id, tenant_id, tag_name) VALUES ('a','G','','old'),('a','G','public','new');";
        for (version, tags) in [(2, "old"), (3, "new")] {
            let inventory = dump::read(text, 0, None, Some(version)).expect("a dump");
            assert_eq!(&*inventory.configs.values().next().expect("a config").details.tags, tags);
        }
    }

    #[test]
    fn dump_of_version_3_keeps_its_permissions() {
        let outcome = |rows, version| {
            let inventory = read_configs(rows, version);
            (inventory.permissions.len(), failures(&inventory).len())
        };
        assert_eq!(outcome("('a','public','1','')", None), (1, 0));
        assert_eq!(outcome("('a','public','1',''),('a','','1','')", None), (1, 0));
        assert_eq!(outcome("('a','','1','')", None), (0, 0), "version 2 ignores the permission");
        assert_eq!(outcome("('a','dev','1','')", None), (0, 1), "the version is unknown");
        assert_eq!(outcome("('a','','1',''),('b','public','1','')", None), (0, 1), "signs of both");
        assert_eq!(outcome("('a','dev','1','')", Some(3)), (1, 0));
    }

    #[test]
    fn unknown_content_type_follows_from_name() {
        assert_eq!(content_type("a.yml", None), "yaml");
        assert_eq!(content_type("a.yml", Some("TEXT")), "text");
        assert_eq!(content_type("a", Some("yml")), "yaml");
        for name in config::CONTENT_TYPES {
            assert_eq!(content_type("a", Some(name)), name);
        }
        assert_eq!(content_type("a", Some("other")), "text");
    }
}
