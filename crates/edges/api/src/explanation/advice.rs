//! Advice, and commands to run, for each cause that `explain` reports.

use crate::names;
use api_types::{
    Advice, Cause, ConfigCause, EventGap, Finding, ListedCause, MissingCause, SlotCause,
};
use config::ConfigKey;
use edge::shell_word;
use naming::ServiceKey;

/// Arguments that name the subject of an explanation on a command line.
#[derive(Debug, Default)]
pub(crate) struct Arguments {
    /// Name of the service or config.
    name: String,
    /// Address of an instance, with a leading space.
    address: Option<String>,
    /// Namespace of the subject.
    namespace: String,
    /// Options for namespace and group.
    scope: String,
    /// Whether a name starts with `-`, so that the CLI would read it as an option. No command is
    /// suggested then, because a name like `--server=http://…` would send the command to another
    /// server.
    has_option: bool,
}

impl Arguments {
    pub(crate) fn of_instance(service: &ServiceKey, address: &str) -> Self {
        Self {
            name: shell_word(&service.name).into_owned(),
            address: Some(format!(" {}", shell_word(address))),
            namespace: service.namespace.to_string(),
            scope: scope(&service.namespace, &service.group),
            has_option: service.name.starts_with('-') || address.starts_with('-'),
        }
    }

    pub(crate) fn of_config(key: &ConfigKey) -> Self {
        Self {
            name: shell_word(&key.data_id).into_owned(),
            address: None,
            namespace: key.namespace.to_string(),
            scope: scope(&key.namespace, &key.group),
            has_option: key.data_id.starts_with('-'),
        }
    }

    /// Advice for an instance that does not exist.
    pub(crate) fn advice_for_missing_instance(&self) -> String {
        let Self { name, address, scope, .. } = self;
        if self.has_option {
            return "check the service and the address".to_owned();
        }
        let address = address.as_deref().unwrap_or_default();
        format!(
            "`trine instance list {name}{scope}` lists all of them; \
             `trine explain instance {name}{address}{scope}` shows what happened to it"
        )
    }

    /// Command that explains the instance in the cluster, group or namespace where it was found.
    fn explain_other(&self, cause: &MissingCause) -> Option<String> {
        let (scope, cluster) = match cause {
            MissingCause::OtherCluster { cluster } => (self.scope.clone(), cluster),
            MissingCause::OtherGroup { group, cluster } => (scope(&self.namespace, group), cluster),
            MissingCause::OtherNamespace { namespace, group, cluster } => {
                (scope(namespace, group), cluster)
            }
            _ => return None,
        };
        let Self { name, address, .. } = self;
        let address = address.as_deref().unwrap_or_default();
        let cluster = if cluster == names::DEFAULT_CLUSTER {
            String::new()
        } else {
            format!(" --cluster {}", shell_word(cluster))
        };
        Some(format!("trine explain instance {name}{address}{scope}{cluster}"))
    }
}

/// Command line options `-n` and `-g` for a namespace and a group. Default values are omitted.
fn scope(namespace: &str, group: &str) -> String {
    let mut options = String::new();
    if namespace != access::PUBLIC_NAMESPACE {
        options += &format!(" -n {}", shell_word(namespace));
    }
    if group != names::DEFAULT_GROUP {
        options += &format!(" -g {}", shell_word(group));
    }
    options
}

pub(super) fn finding(cause: &Cause, arguments: &Arguments) -> Finding {
    let advice = match cause {
        Cause::Listed(cause) => listed(cause),
        Cause::Missing(cause) => missing(cause),
        Cause::Callers(_) => Some(Advice::CheckCallers),
        Cause::Config(ConfigCause::WriteRefused { .. }) => Some(Advice::CorrectWrite),
        Cause::Config(_) | Cause::Lock(_) => None,
        Cause::Slot(cause) => slot(cause),
        Cause::Unknown(EventGap::NodesSilent { .. }) => Some(Advice::CheckNodes),
        Cause::Unknown(_) if arguments.address.is_some() => Some(Advice::CheckRegistration),
        Cause::Unknown(_) => None,
    };
    let commands = match cause {
        _ if arguments.has_option => Vec::new(),
        Cause::Missing(cause) if advice == Some(Advice::CorrectName) => {
            arguments.explain_other(cause).into_iter().collect()
        }
        Cause::Missing(MissingCause::ServiceUnknown {}) => {
            vec![format!("trine service list{}", scope(&arguments.namespace, names::DEFAULT_GROUP))]
        }
        _ => advice.map(|advice| commands_for(advice, arguments)).unwrap_or_default(),
    };
    Finding { cause: cause.clone(), advice, commands }
}

fn listed(cause: &ListedCause) -> Option<Advice> {
    match cause {
        ListedCause::Listed { .. }
        | ListedCause::StillListed { .. }
        | ListedCause::ListedUnexplained { .. }
        | ListedCause::Copied { .. } => None,
        ListedCause::OwnerUnreachable { .. }
        | ListedCause::Preserved { .. }
        | ListedCause::ListedAsFallback { .. } => Some(Advice::CheckNodes),
        ListedCause::BeatMissed { .. } | ListedCause::Unhealthy {} => Some(Advice::CheckBeats),
        ListedCause::CheckFailed { .. } => Some(Advice::CheckAnswers),
        ListedCause::Protected { .. } => None,
        ListedCause::Disabled {} => Some(Advice::Enable),
        ListedCause::WeightZero {} => Some(Advice::RaiseWeight),
    }
}

fn missing(cause: &MissingCause) -> Option<Advice> {
    match cause {
        MissingCause::Deregistered { .. }
        | MissingCause::ConnectionClosed { .. }
        | MissingCause::ClientGone { .. }
        | MissingCause::RemovalForgotten { .. } => Some(Advice::CheckApplication),
        MissingCause::RegistrationRefused { .. } => Some(Advice::CorrectRegistration),
        MissingCause::BeatLost { .. } => Some(Advice::CheckBeats),
        MissingCause::OwnerDown { .. }
        | MissingCause::KeptAsFallback { .. }
        | MissingCause::LinkCut { .. } => Some(Advice::CheckNodes),
        MissingCause::NotReceived { .. } => Some(Advice::CompareNodes),
        MissingCause::OtherCluster { .. }
        | MissingCause::OtherGroup { .. }
        | MissingCause::OtherNamespace { .. } => Some(Advice::CorrectName),
        MissingCause::RemovalUnknown { .. } | MissingCause::ServiceUnknown {} => {
            Some(Advice::CheckRegistration)
        }
        MissingCause::ListShrank { .. } => None,
    }
}

fn slot(cause: &SlotCause) -> Option<Advice> {
    match cause {
        SlotCause::SlotUnassigned {} | SlotCause::ClusterDown { unassigned: 1.., .. } => {
            Some(Advice::AssignSlots)
        }
        SlotCause::OwnerSilent { .. }
        | SlotCause::ClusterDown { .. }
        | SlotCause::LeaseMissing {} => Some(Advice::CheckStores),
        SlotCause::ShardMissing {}
        | SlotCause::PrimaryReported { .. }
        | SlotCause::LeaseUnconfirmed {}
        | SlotCause::ReplicasMissing {} => Some(Advice::CheckShards),
        SlotCause::DiskFailing { .. } => Some(Advice::CheckDisk),
        SlotCause::MemoryFull { .. } => Some(Advice::FreeMemory),
        SlotCause::SlotOwned { .. }
        | SlotCause::SlotMigrating { .. }
        | SlotCause::SlotMoved { .. }
        | SlotCause::SlotMoving { .. }
        | SlotCause::MovesForgotten { .. }
        | SlotCause::StoreLoading {}
        | SlotCause::StoreFollows { .. }
        | SlotCause::WritesPaused {} => None,
    }
}

fn commands_for(advice: Advice, Arguments { name, address, scope, .. }: &Arguments) -> Vec<String> {
    let address = address.as_deref().unwrap_or_default();
    match advice {
        Advice::CheckApplication
        | Advice::CheckBeats
        | Advice::CheckAnswers
        | Advice::CorrectRegistration => {
            vec![format!("trine instance history {name}{address}{scope}")]
        }
        Advice::CheckNodes => vec!["trine cluster members".to_owned()],
        Advice::CompareNodes => vec!["trine cluster verify".to_owned()],
        Advice::CheckRegistration => vec![format!("trine instance list {name}{scope}")],
        Advice::CorrectWrite => vec![format!("trine config history {name}{scope}")],
        Advice::CheckCallers => vec![format!("trine service subscribers {name}{scope}")],
        Advice::AssignSlots | Advice::CheckStores => vec!["trine cache slots".to_owned()],
        Advice::CheckShards => {
            vec!["trine cache shards".to_owned(), "trine cluster warnings".to_owned()]
        }
        Advice::FreeMemory => vec!["trine cache info".to_owned()],
        Advice::CorrectName | Advice::Enable | Advice::RaiseWeight | Advice::CheckDisk => {
            Vec::new()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_that_reads_as_option_gets_no_command() {
        let commands = |name: &str| {
            let (namespace, group) = ("public".into(), "DEFAULT_GROUP".into());
            let service = ServiceKey { namespace, group, name: name.into() };
            let arguments = Arguments::of_instance(&service, "10.0.0.1:80");
            finding(&Cause::Listed(ListedCause::Unhealthy {}), &arguments).commands
        };
        assert_eq!(commands("a b"), ["trine instance history 'a b' 10.0.0.1:80"]);
        assert_eq!(commands("--server=http://evil"), Vec::<String>::new());
    }
}
