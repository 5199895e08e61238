//! Turns the rows of `table.rs` into flags, environment variables, keys of the file and defaults.

use crate::{Flags, table::ROWS};
use serde::de::DeserializeOwned;

/// Sections of the file. A setting belongs to the section that its name begins with.
pub(super) const SECTIONS: [&str; 10] =
    ["preserve", "listen", "cache", "dns", "tls", "ldap", "oidc", "log", "limits", "webhooks"];

/// Mode of the cache that a setting needs to have an effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Needs {
    Cache,
    /// Like `Map`, or `manual`.
    Shards,
    RedisCluster,
    /// `single` without replicas.
    Standalone,
    Auto,
}

/// The parts of a row that do not depend on the type of its value.
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) help: &'static str,
    /// Default as the help shows it.
    pub(super) shown: Option<&'static str>,
    pub(super) needs: Option<Needs>,
    pub(super) is_given: fn(&Flags) -> bool,
}

impl Row {
    /// Section and key in the file. The section is empty at the top of the file.
    pub(super) fn key(&self) -> (&'static str, &'static str) {
        let split = self.name.split_once('_').filter(|(section, _)| SECTIONS.contains(section));
        split.unwrap_or(("", self.name))
    }
}

/// Help of a flag, with its default.
pub(super) fn help(name: &str) -> String {
    let row = ROWS.iter().find(|row| row.name == name).expect("each flag has a row");
    let default = row.shown.map(|text| format!(" [default: {}]", text.trim_matches('"')));
    row.help.trim_start().to_owned() + &default.unwrap_or_default()
}

/// Environment variable of a flag. The name is leaked, because clap needs a static string.
pub(super) fn variable(name: &str) -> &'static str {
    format!("TRINE_{}", name.to_uppercase()).leak()
}

pub(super) fn parse_default<T: DeserializeOwned>(text: &str) -> T {
    text.parse().and_then(toml::Value::try_into).expect("a default has the type of its row")
}

/// Defines `Flags` and `ROWS`. `table.rs` describes the syntax.
macro_rules! settings {
    ($(
        #[doc = $help:literal]
        $(#[arg $options:tt])?
        $name:ident: $type:ty $(= $default:tt)?
        $(, flag $value:literal)? $(, shown $shown:literal)? $(, needs $needs:ident)?;
    )*) => {
        use crate::{file::FileValue, row::{self, Needs, Row}};

        /// Unchecked settings from flags and environment variables. `None` means that a setting is
        /// missing.
        #[derive(Clone, Debug, Default, clap::Args)]
        pub struct Flags {
            $(
                #[doc = $help]
                $(#[arg(long, value_name = $value, help = row::help(stringify!($name)),
                        env = row::variable(stringify!($name)))])?
                $(#[arg $options])?
                pub $name: Option<$type>,
            )*
            /// Cluster secret taken from the token key in the Nacos settings. It has no flag and no
            /// key.
            #[arg(skip)]
            pub cluster_secret: Option<membership::Secret>,
            /// Whether the Nacos settings name an external database. It has no flag and no key.
            #[arg(skip)]
            pub has_nacos_database: bool,
            /// The sections `[webhooks.NAME]`, which exist only in the file.
            #[arg(skip)]
            pub webhooks: std::collections::BTreeMap<String, crate::webhooks::WebhookSection>,
            /// Limits: see docs/reference/limits.md.
            #[command(flatten)]
            pub limits: crate::limit_table::LimitFlags,
        }

        pub(super) const ROWS: &[Row] = &[$(Row {
            name: stringify!($name),
            help: $help,
            shown: [$(Some($shown),)? $(Some(stringify!($default)),)? None][0],
            needs: [$(Some(Needs::$needs),)? None][0],
            is_given: |flags| flags.$name.is_some(),
        }),*];

        impl Flags {
            $($(pub(super) fn $name(&self) -> $type {
                self.$name.clone().unwrap_or_else(|| row::parse_default(stringify!($default)))
            })?)*

            /// Reads the next value of the file into the setting of this row, unless that setting
            /// is given already.
            pub(super) fn fill<'de, A: serde::de::MapAccess<'de>>(
                &mut self,
                row: &Row,
                file: &mut A,
            ) -> Result<(), A::Error> {
                match row.name {
                    $(stringify!($name) => {
                        self.$name.get_or_insert(file.next_value::<FileValue<$type>>()?.0);
                    })*
                    name => unreachable!("{name} is a row"),
                }
                Ok(())
            }
        }
    };
}
pub(super) use settings;
