//! Settings of the cluster bus for `CONFIG GET` and `CONFIG SET`, under the names that Redis uses.

use super::Cluster;
use base::{Duration, Now};
use slots::Settings;
use std::collections::BTreeMap;

/// A setting that clients can change with `CONFIG SET`. A restart discards the change.
pub(crate) struct ClusterRow {
    name: &'static str,
    get: fn(&Settings) -> String,
    /// Parses a value and stores it in the settings.
    pub set: fn(&mut Settings, &str) -> Result<(), InvalidValue>,
}

/// The text is not a value of the setting.
pub(crate) struct InvalidValue;

pub(crate) fn yes_no(value: bool) -> String {
    if value { "yes" } else { "no" }.to_owned()
}

pub(crate) fn parse_yes_no(text: &str) -> Option<bool> {
    match text {
        "yes" => Some(true),
        "no" => Some(false),
        _ => None,
    }
}

static ROWS: [ClusterRow; 6] = [
    ClusterRow {
        name: "cluster-node-timeout",
        get: |settings| settings.node_timeout.as_millis().to_string(),
        set: |settings, text| {
            let timeout = text.parse().ok().filter(|ms| (100..=3_600_000).contains(ms));
            settings.node_timeout = Duration::from_millis(timeout.ok_or(InvalidValue)?);
            Ok(())
        },
    },
    ClusterRow {
        name: "cluster-replica-validity-factor",
        get: |settings| settings.replica_validity_factor.to_string(),
        set: |settings, text| {
            settings.replica_validity_factor = text.parse().map_err(|_| InvalidValue)?;
            Ok(())
        },
    },
    ClusterRow {
        name: "cluster-migration-barrier",
        get: |settings| settings.migration_barrier.to_string(),
        set: |settings, text| {
            settings.migration_barrier = text.parse().map_err(|_| InvalidValue)?;
            Ok(())
        },
    },
    ClusterRow {
        name: "cluster-allow-replica-migration",
        get: |settings| yes_no(settings.allow_replica_migration),
        set: |settings, text| {
            settings.allow_replica_migration = parse_yes_no(text).ok_or(InvalidValue)?;
            Ok(())
        },
    },
    ClusterRow {
        name: "cluster-require-full-coverage",
        get: |settings| yes_no(settings.require_full_coverage),
        set: |settings, text| {
            settings.require_full_coverage = parse_yes_no(text).ok_or(InvalidValue)?;
            Ok(())
        },
    },
    ClusterRow {
        name: "cluster-replica-no-failover",
        get: |settings| yes_no(settings.replica_no_failover),
        set: |settings, text| {
            settings.replica_no_failover = parse_yes_no(text).ok_or(InvalidValue)?;
            Ok(())
        },
    },
];

impl ClusterRow {
    pub fn find(name: &str) -> Option<&'static Self> {
        ROWS.iter().find(|row| row.name == name)
    }
}

impl Cluster {
    /// Present values of all settings of the cluster.
    pub fn settings(&self) -> BTreeMap<&'static str, String> {
        let Some(member) = self.member() else { return BTreeMap::new() };
        let endpoint = ("cluster-preferred-endpoint-type", member.endpoint.name().to_owned());
        let mut values = BTreeMap::from([endpoint]);
        let Some(settings) = self.current_settings() else {
            values.insert("cluster-require-full-coverage", yes_no(false));
            return values;
        };
        values.extend(ROWS.iter().map(|row| (row.name, (row.get)(&settings))));
        let announce = &settings.announce;
        values
            .insert("cluster-announce-ip", announce.ip.map_or(String::new(), |ip| ip.to_string()));
        values.insert("cluster-announce-port", announce.port.to_string());
        values.insert("cluster-announce-bus-port", announce.bus_port.to_string());
        values.insert("cluster-announce-hostname", settings.announce_hostname);
        values
    }

    /// `None` without a bus.
    pub fn current_settings(&self) -> Option<Settings> {
        Some(self.bus()?.read(|bus| bus.settings().clone()))
    }

    /// Passes `settings` to the cluster bus if they differ from the current settings.
    pub fn configure(&self, now: Now, settings: Settings) {
        if let Some(bus) = self.bus()
            && Some(&settings) != self.current_settings().as_ref()
        {
            bus.change(|bus| bus.configure(now, settings));
        }
    }
}
