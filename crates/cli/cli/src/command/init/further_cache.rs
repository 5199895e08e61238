//! `trine init --add-cache`: derives the settings of a further cache's process from those of the
//! node on the same machine.
//!
//! The new file is checked by the server's own rules. Its ports are those of the node plus an
//! offset, so machines with equal settings get equal ports.

mod ports;
#[cfg(test)]
mod tests;

use super::{NOT_WRITTEN, conflict, plan::Cache};
use crate::{
    output, platform,
    problem::{Exit, Failure},
};
use edge::shell_word;
use ports::Ports;
use settings::{CacheCluster, Flags, Settings};
use std::{
    fs,
    io::{self, Write},
    path::{Path, PathBuf},
};
use toml::{Table, Value};

const NODE_FILE: &str = "/etc/trine/trine.toml";
/// `trine-backup.service` has the data directory that this cache would get.
const RESERVED_NAME: &str = "backup";

/// Settings that only concern the first start of the node, or what only the node serves.
const NOT_COPIED: [&str; 8] = [
    "expect",
    "admin_password_file",
    "import",
    "import_options",
    "token",
    "token_file",
    "join_epoch",
    "nacos_console",
];
/// Settings of `[cache]` that describe the machine. The others belong to the node's own cache.
const COPIED_OF_CACHE: [&str; 3] = ["announce_ip", "announce_hostname", "endpoint"];

#[derive(clap::Args, Debug)]
#[command(next_help_heading = "Options for --add-cache")]
pub(super) struct Options {
    /// Settings of the node on this machine; default: /etc/trine/trine.toml
    #[arg(long, value_name = "FILE", requires = "add_cache")]
    file: Option<PathBuf>,
    /// Memory for keys and values on this machine; default: 512MiB
    #[arg(long, value_name = "SIZE", requires = "add_cache")]
    max_memory: Option<String>,
    /// Eviction policy, such as allkeys-lru; default: noeviction
    #[arg(long, value_name = "POLICY", requires = "add_cache")]
    eviction: Option<String>,
    /// Guarantee of the cache; default: eventual
    #[arg(long, value_name = "LEVEL", requires = "add_cache", value_parser = ["eventual", "linearizable"])]
    consistency: Option<String>,
    /// Number of replicas; default: 1, or 2 if linearizable
    #[arg(long, value_name = "COUNT", requires = "add_cache", value_parser = clap::value_parser!(u8).range(1..))]
    replicas: Option<u8>,
    /// Account for clients that send only a password; default: the name of the cache
    #[arg(long, value_name = "NAME", requires = "add_cache")]
    default_user: Option<String>,
    /// Add this to the node's ports; default: the first multiple of 100 at which all are free
    #[arg(long, value_name = "N", requires = "add_cache")]
    port_offset: Option<u16>,
    /// File with a token of `trine cluster join-token`, if the node has no cluster_secret_file
    #[arg(long, value_name = "FILE", requires = "add_cache")]
    join_token_file: Option<PathBuf>,
}

/// A cache to add, and the node beside which it will run.
struct FurtherCache<'a> {
    name: &'a str,
    is_sharded: bool,
    options: &'a Options,
    node: Settings,
    node_file: PathBuf,
}

pub(super) fn run(name: &str, mode: Option<Cache>, options: &Options) -> Result<(), Failure> {
    check_name(name)?;
    if mode == Some(Cache::Off) {
        return Err(Failure::usage(NOT_WRITTEN, "`off` is no cache", "choose single or auto"));
    }
    let node_file = options.file.as_deref().unwrap_or(Path::new(NODE_FILE));
    let node_file = std::path::absolute(node_file).map_err(unusable_node_file)?;
    let node = read_settings(&node_file).map_err(unusable_node_file)?;
    let is_sharded = mode == Some(Cache::Auto);
    let cache = FurtherCache { name, is_sharded, options, node, node_file };

    let neighbours = read_neighbours(&cache.node_file);
    cache.check_neighbours(&neighbours)?;
    let others = neighbours.iter().map(|(_, settings)| settings);
    let ports = Ports::choose(&cache.node, is_sharded, options.port_offset, others)?;
    cache.write(&cache.settings(&ports)?)?;
    let file = cache.file().display().to_string();
    let text = format!("{file} written.\n\n{}", cache.next_steps(&ports));
    output::result(&serde_json::json!({ "files": [file] }), &text);
    Ok(())
}

/// The name becomes part of paths, of a node name and of a systemd unit.
fn check_name(name: &str) -> Result<(), Failure> {
    let why = match membership::check_name(name) {
        Err(rule) => format!("{name:?}: {rule}"),
        Ok(()) if name == RESERVED_NAME => format!("the name {name} is needed for another service"),
        Ok(()) => return Ok(()),
    };
    Err(Failure::usage(NOT_WRITTEN, why, "choose another name, such as `queue`"))
}

fn read_settings(file: &Path) -> Result<Settings, settings::SettingsError> {
    Settings::resolve(Flags::default(), Some(file))
}

/// The valid settings files in the directory of the node's file. Their processes may be stopped, so
/// a free port proves nothing.
fn read_neighbours(node_file: &Path) -> Vec<(PathBuf, Settings)> {
    let entries = node_file.parent().and_then(|directory| fs::read_dir(directory).ok());
    let paths = entries.into_iter().flatten().flatten().map(|entry| entry.path());
    let files = paths.filter(|it| it == node_file || it.extension().is_some_and(|it| it == "toml"));
    files.filter_map(|file| read_settings(&file).ok().map(|settings| (file, settings))).collect()
}

fn unusable_node_file(why: impl std::fmt::Display) -> Failure {
    let next = "run this with sudo on a machine of the cluster, and name its settings with --file";
    Failure::usage(NOT_WRITTEN, why.to_string(), next)
}

fn unwritable(path: &Path, error: &io::Error) -> Failure {
    let next = "run this as a user who may write there, for example with sudo";
    Failure::new(Exit::Failed, "file", NOT_WRITTEN, error.to_string(), next)
        .at(path.display().to_string())
}

fn set(table: &mut Table, key: &str, value: impl Into<Value>) {
    table.insert(key.to_owned(), value.into());
}

impl FurtherCache<'_> {
    fn file(&self) -> PathBuf {
        self.node_file.with_file_name(format!("{}.toml", self.name))
    }

    fn default_user(&self) -> &str {
        self.options.default_user.as_deref().unwrap_or(self.name)
    }

    fn check_neighbours(&self, neighbours: &[(PathBuf, Settings)]) -> Result<(), Failure> {
        if self.file().symlink_metadata().is_ok() {
            let why = format!("{} exists", self.file().display());
            return Err(conflict(why, "edit that file, or choose another name"));
        }
        if self.node.cache.cluster == CacheCluster::Single && !self.node.cache.has_map() {
            let why =
                "the node runs a `single` cache without replicas, which allows no other cache";
            let next = "give it replicas first: see operate/cache/change-mode.md in the manual";
            return Err(conflict(why.to_owned(), next));
        }
        let runs_it = |it: &Settings| {
            it.cache.cluster != CacheCluster::Off && *it.cache.shards.name == *self.name
        };
        match neighbours.iter().find(|(_, settings)| runs_it(settings)) {
            Some((file, _)) => {
                let why = format!("{} already runs the cache {}", file.display(), self.name);
                Err(conflict(why, "choose another name"))
            }
            None => Ok(()),
        }
    }

    fn settings(&self, ports: &Ports) -> Result<Table, Failure> {
        let text = files::read_to_string(&self.node_file).map_err(unusable_node_file)?;
        let mut table: Table = text.parse().map_err(unusable_node_file)?;
        table.retain(|key, _| !NOT_COPIED.contains(&key));
        let node_name = self.node.cluster.name.as_deref().unwrap_or("trine");
        set(&mut table, "name", format!("{node_name}-{}", self.name));
        set(&mut table, "voter", false);
        if let Some(data) = &self.node.data {
            // Without a trailing separator, or the new directory would lie inside the node's.
            let data: PathBuf = data.components().collect();
            set(&mut table, "data", format!("{}-{}", data.display(), self.name));
        }
        self.set_cluster(&mut table, ports)?;
        set(&mut table, "listen", ports.section());
        let cache = self.cache_section(table.get("cache"));
        set(&mut table, "cache", cache);
        Ok(table)
    }

    fn set_cluster(&self, table: &mut Table, ports: &Ports) -> Result<(), Failure> {
        let cluster = &self.node.cluster;
        if let Some(advertise) = &cluster.advertise
            && let Some(port) = advertise.port
        {
            let port = port.saturating_add(ports.offset);
            set(table, "advertise", base::join_host_port(&advertise.host, port));
        }
        if cluster.join.is_empty() {
            set(table, "join", vec![ports.node_peer.clone()]);
        }
        if let Some(file) = &self.options.join_token_file {
            let file = std::path::absolute(file).unwrap_or_else(|_| file.clone());
            set(table, "token_file", file.display().to_string());
        } else if cluster.secret.is_none() {
            let why = "the node has no cluster_secret_file with which the new process could join";
            let next =
                "save a token of `trine cluster join-token` in a file, and add --join-token-file";
            return Err(Failure::usage(NOT_WRITTEN, why, next));
        }
        Ok(())
    }

    fn cache_section(&self, of_node: Option<&Value>) -> Table {
        let Options { max_memory, eviction, consistency, replicas, .. } = self.options;
        let mut cache = of_node.and_then(Value::as_table).cloned().unwrap_or_default();
        cache.retain(|key, _| COPIED_OF_CACHE.contains(&key));
        set(&mut cache, "name", self.name);
        set(&mut cache, "cluster", if self.is_sharded { "auto" } else { "single" });
        set(&mut cache, "default_user", self.default_user());
        set(&mut cache, "max_memory", max_memory.as_deref().unwrap_or("512MiB"));
        let is_linearizable = consistency.as_deref() == Some("linearizable");
        set(&mut cache, "replicas", replicas.unwrap_or(if is_linearizable { 2 } else { 1 }));
        for (key, value) in [("eviction", eviction), ("consistency", consistency)] {
            if let Some(value) = value {
                set(&mut cache, key, value.as_str());
            }
        }
        cache
    }

    /// Creates the file, and removes it again if a server could not start with it.
    fn write(&self, table: &Table) -> Result<(), Failure> {
        let path = self.file();
        let failed = |error| unwritable(&path, &error);
        let file = files::private_options().write(true).create_new(true).open(&path);
        let written = self.fill(file.map_err(failed)?, table).map_err(failed);
        let checked = written.and_then(|()| {
            let next = "correct the options; each is a setting of `trine server`, without `cache-`";
            read_settings(&path)
                .map_err(|error| Failure::usage(NOT_WRITTEN, error.to_string(), next))
        });
        let result = checked.and_then(|settings| self.create_data_directory(&settings));
        if result.is_err() {
            let _ = fs::remove_file(&path);
        }
        result
    }

    /// The service may not write beside the node's directory, and systemd creates the new one only
    /// in `/var/lib`.
    fn create_data_directory(&self, settings: &Settings) -> Result<(), Failure> {
        let of_node = self.node.data.as_ref().and_then(|it| fs::metadata(it).ok());
        let missing = settings.data.as_ref().filter(|it| it.symlink_metadata().is_err());
        let (Some(of_node), Some(data)) = (of_node, missing) else { return Ok(()) };
        files::create_private_directory(data).map_err(|error| unwritable(data, &error))?;
        platform::copy_owner(&of_node, data).map_err(|error| {
            // The next attempt would keep it, with the wrong owner.
            let _ = fs::remove_dir(data);
            unwritable(data, &error)
        })
    }

    fn fill(&self, mut file: fs::File, table: &Table) -> io::Result<()> {
        let name = self.name;
        writeln!(
            file,
            "# The process of the cache {name}. If you change the secret, TLS or login"
        )?;
        writeln!(file, "# settings of the node on this machine, change them here too.\n")?;
        write!(file, "{table}")?;
        // The service does not run as the user of this command.
        platform::copy_access(&fs::metadata(&self.node_file)?, &file)?;
        file.sync_all()
    }

    fn next_steps(&self, ports: &Ports) -> String {
        let (name, user) = (self.name, shell_word(self.default_user()));
        let start = if self.node_file.parent() == Path::new(NODE_FILE).parent() {
            format!("sudo systemctl enable --now trine@{name}")
        } else {
            format!("trine server --file {}", shell_word(&self.file().display().to_string()))
        };
        format!(
            "Start the process:\n  {start}\n\
             Repeat both steps on each machine, with the same options and --port-offset {}.\n\
             The machines must reach each other on port {}.\n\
             Once for the cluster, create the cache's account:\n  \
             trine user put {user}\n  \
             trine role grant {user} {user}\n  \
             trine permission grant {user} 'cache@{name}/*' rw\n\
             Clients connect to port {} of any machine, with that password.",
            ports.offset,
            ports.peer(),
            ports.for_clients(),
        )
    }
}
