//! Turns the rows of Nacos's tables into an inventory.

use super::{DumpError, sql::Row};
use crate::{
    Config, Gap, Grant, GrayVersion, Inventory, RolePermission, User,
    history::{HistoryRow, operation, past_versions},
    nacos::{content_type, gray_rule},
};
use access::{Namespace, PUBLIC_NAMESPACE, Permission, means_public};
use config::{Author, ConfigKey, Details, GrayRule, md5_hex};
use std::{collections::BTreeMap, sync::Arc};

/// Data of the tables that were read so far. Rows of different tables can come in any order.
pub(super) struct Tables {
    utc_offset_minutes: i64,
    inventory: Inventory,
    /// Whether the dump has a row of the table `config_info`.
    has_configs: bool,
    /// History rows of each config, ordered by their column `nid`.
    history: BTreeMap<ConfigKey, BTreeMap<u64, HistoryRow>>,
    tags: BTreeMap<ConfigKey, Vec<String>>,
    /// Number of gray versions whose rule is neither a list of addresses nor a tag. They are not
    /// copied.
    unknown_grays: usize,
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
        }
    }

    /// Adds a row. Ignores rows of tables that a migration does not use.
    pub(super) fn add(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        match row.table {
            "tenant_info" => self.add_namespace(row)?,
            "config_info" => self.add_config(row)?,
            "config_tags_relation" => {
                self.tags.entry(key(row)?).or_default().push(text(row, "tag_name").to_string());
            }
            "config_info_beta" => {
                self.add_gray(row, Some(GrayRule::Beta(required(row, "beta_ips")?)))?;
            }
            "config_info_tag" => {
                self.add_gray(row, Some(GrayRule::Tag(required(row, "tag_id")?)))?;
            }
            "config_info_gray" => {
                let rule = gray_rule(&required(row, "gray_name")?, &required(row, "gray_rule")?);
                self.add_gray(row, rule)?;
            }
            "his_config_info" => self.add_past_version(row)?,
            // A disabled user cannot log in, so it is not copied.
            "users" if row.get("enabled") != Some("0") => {
                let user = User::with_hash(row.get("password").map(Arc::from));
                self.inventory.users.insert(required(row, "username")?, user);
            }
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

    fn add_namespace(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        let id = required(row, "tenant_id")?;
        if !means_public(&id) {
            let name = row.get("tenant_name").filter(|name| !name.trim().is_empty());
            let name = name.unwrap_or(&id).into();
            let description = text(row, "tenant_desc");
            self.inventory.namespaces.insert(id, Namespace { name, description });
        }
        Ok(())
    }

    fn add_config(&mut self, row: &Row<'_>) -> Result<(), DumpError> {
        self.has_configs = true;
        let key = key(row)?;
        let details = Details {
            content_type: content_type(&key.data_id, row.get("type")).into(),
            encrypted_data_key: text(row, "encrypted_data_key"),
            app_name: text(row, "app_name"),
            description: text(row, "c_desc"),
            ..Details::default()
        };
        let config = self.inventory.configs.entry(key).or_default();
        (config.content, config.details) = (required(row, "content")?, details);
        config.md5 = md5_hex(&config.content).into();
        Ok(())
    }

    fn add_gray(&mut self, row: &Row<'_>, rule: Option<GrayRule>) -> Result<(), DumpError> {
        let Some(rule) = rule else {
            self.unknown_grays += 1;
            return Ok(());
        };
        let config = self.inventory.configs.entry(key(row)?).or_default();
        let content = required(row, "content")?;
        config.grays.insert(rule.name(), GrayVersion { rule, content });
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
        let version = HistoryRow { operation, content, author, at_ms };
        self.history.entry(key(row)?).or_default().insert(number, version);
        Ok(())
    }

    /// Whether there is a row of the table `config_info`.
    pub(super) fn has_configs(&self) -> bool {
        self.has_configs
    }

    pub(super) fn finish(self) -> Inventory {
        let Self { mut inventory, history, tags, unknown_grays, .. } = self;
        inventory.remove_default_passwords();
        inventory.remove_wider_permissions();
        for (key, tags) in tags {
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
        dump::read(text, 8 * 60, None).expect("a dump")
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

    #[test]
    fn unknown_content_type_follows_from_name() {
        assert_eq!(content_type("a.yml", None), "yaml");
        assert_eq!(content_type("a.yml", Some("TEXT")), "text");
        assert_eq!(content_type("a", Some("other")), "text");
    }
}
