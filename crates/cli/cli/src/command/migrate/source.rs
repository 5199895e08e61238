//! Reads the source: a running server, or a dump of its database.

use super::report::Progress;
use crate::{
    client::{Call, Client},
    clock::now_ms,
    command::shared::password,
    options::GlobalOptions,
    problem::{Exit, Failure},
};
use api_types::Status;
use migrate::{
    Inventory, dump,
    nacos::{Address, Credentials, Error, Source},
};
use std::{
    fs,
    path::{Path, PathBuf},
    str::FromStr,
    sync::Arc,
};

/// Source, and how to read it.
#[derive(clap::Args, Debug)]
pub(super) struct SourceArgs {
    /// Running Nacos server of version 1.4, 2.x or 3.x: nacos://USER@HOST:PORT, without USER if it
    /// needs no login. Or a file with a dump of its database, written by mysqldump
    #[arg(value_name = "SOURCE")]
    source: Option<Location>,
    /// File with the password for the source; default: prompt, or standard input
    #[arg(long, value_name = "FILE")]
    source_password_file: Option<PathBuf>,
    #[command(flatten)]
    dump: DumpArgs,
}

/// How to read a dump.
#[derive(clap::Args, Debug)]
pub(super) struct DumpArgs {
    /// Time zone of the dumped database; applies to the times in the config history
    #[arg(long, value_name = "+HH:MM", default_value = "+00:00", value_parser = utc_offset, allow_hyphen_values = true)]
    utc_offset: i64,
    /// Name of the Nacos database in the dump; needed if several databases have Nacos tables
    #[arg(long, value_name = "NAME")]
    database: Option<String>,
    /// Major version of the Nacos that wrote the dump; needed if the dump does not show whether
    /// permissions for the namespace `public` were in effect
    #[arg(long, value_name = "1|2|3", value_parser = clap::value_parser!(u8).range(1..=3))]
    dump_version: Option<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Location {
    Server(Address),
    Dump(PathBuf),
}

impl FromStr for Location {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.contains("://") {
            text.parse().map(Self::Server)
        } else {
            Ok(Self::Dump(text.into()))
        }
    }
}

/// Parses `+08:00`. Returns minutes.
fn utc_offset(text: &str) -> Result<i64, String> {
    let parse = || {
        let sign = if text.starts_with('-') { -1 } else { 1 };
        let (hours, minutes) = text.strip_prefix(['+', '-'])?.split_once(':')?;
        let (hours, minutes) = (hours.parse::<u8>().ok()?, minutes.parse::<u8>().ok()?);
        (hours <= 14 && minutes < 60).then(|| sign * (i64::from(hours) * 60 + i64::from(minutes)))
    };
    parse().ok_or_else(|| "it must be an offset from UTC, e.g. +08:00".to_owned())
}

/// The source, with the data that was read from it.
pub(super) struct ReadSource {
    /// Address of the server, or name of the file.
    pub(super) name: String,
    /// Version that the server reports.
    pub(super) version: Option<String>,
    pub(super) inventory: Inventory,
    /// Server from which the history of configs can be read. `None` for a dump, which contains the
    /// history.
    pub(super) server: Option<Arc<Source>>,
}

pub(super) async fn read(
    global: &GlobalOptions,
    client: &Client,
    args: &SourceArgs,
    progress: &mut Progress,
) -> Result<ReadSource, Failure> {
    match args.location()? {
        Location::Dump(path) => Ok(ReadSource {
            name: path.display().to_string(),
            version: None,
            inventory: read_dump(path, &args.dump)?,
            server: None,
        }),
        Location::Server(address) => {
            let server = connect(global, args, address).await?;
            refuse_own_node(client, &server, address).await?;
            let inventory = read_server(&server, progress).await?;
            let version = server.version().map(str::to_owned);
            Ok(ReadSource { name: address.to_string(), version, inventory, server: Some(server) })
        }
    }
}

/// Fails if the source belongs to the cluster to which the data is copied.
async fn refuse_own_node(
    client: &Client,
    server: &Source,
    address: &Address,
) -> Result<(), Failure> {
    let Some(node) = server.trine_node() else { return Ok(()) };
    let status: Status = client.call(Call::get(&["v1", "status"])).await?;
    if status.cluster.members.iter().all(|member| member.id != node) {
        return Ok(());
    }
    Err(Failure::usage(
        "the source and the target are the same cluster",
        format!("{address} is its node {node}"),
        "name the old server: nacos://USER@HOST:PORT",
    ))
}

pub(super) async fn read_server(
    server: &Arc<Source>,
    progress: &mut Progress,
) -> Result<Inventory, Failure> {
    let mut show = |what, done, total| progress.show("read", what, done, total);
    server.read(&mut show).await.map_err(source_failure)
}

pub(super) fn read_dump(path: &Path, args: &DumpArgs) -> Result<Inventory, Failure> {
    let unreadable = |why: String, next: &str| {
        Failure::usage("the dump cannot be read", format!("{}: {why}", path.display()), next)
    };
    let other_file = if path.extension().is_some_and(|ending| ending == "zip") {
        "import an export of the Nacos console with `trine config import`"
    } else {
        "name a file that `mysqldump --default-character-set=utf8mb4 --result-file=FILE` wrote; \
         in PowerShell, `>` changes the encoding"
    };
    let text =
        fs::read_to_string(path).map_err(|error| unreadable(error.to_string(), other_file))?;
    let inventory = dump::read(&text, args.utc_offset, args.database.as_deref(), args.dump_version);
    let inventory = inventory.map_err(|error| {
        let next = match &error {
            dump::Error::CutOff => "copy the whole file, or dump the database again",
            dump::Error::Databases(_) => "choose one of them with --database",
            dump::Error::Invalid(_) | dump::Error::NoConfigs => other_file,
        };
        unreadable(error.to_string(), next)
    })?;
    if let Some(version) = inventory.history.values().flatten().find(|one| one.at_ms > now_ms()) {
        return Err(Failure::usage(
            "the times in the dump are not in this time zone",
            format!("{} was changed at {}", version.key, api_types::rfc3339(version.at_ms)),
            "set --utc-offset to the time zone of the database, e.g. +08:00",
        ));
    }
    Ok(inventory)
}

impl SourceArgs {
    fn location(&self) -> Result<&Location, Failure> {
        self.source.as_ref().ok_or_else(|| {
            let next = "name one, e.g. `trine migrate nacos://nacos@10.0.0.1:8848`";
            Failure::usage("there is no source", "neither a server nor a file is given", next)
        })
    }
}

/// Connects to a source that must be a running server.
pub(super) async fn connect_server(
    global: &GlobalOptions,
    args: &SourceArgs,
) -> Result<Arc<Source>, Failure> {
    match args.location()? {
        Location::Server(address) => connect(global, args, address).await,
        Location::Dump(path) => Err(Failure::usage(
            "a file has no running applications",
            format!("{} is not the address of a server", path.display()),
            "name the old server: nacos://USER@HOST:PORT",
        )),
    }
}

async fn connect(
    global: &GlobalOptions,
    args: &SourceArgs,
    address: &Address,
) -> Result<Arc<Source>, Failure> {
    let credentials = match &address.user {
        Some(user) => {
            let prompt = format!("password of {user} at {address}");
            let password = password::read(args.source_password_file.as_deref(), &prompt)?;
            Some(Credentials { user: user.clone(), password })
        }
        None => None,
    };
    let source = Source::connect(address, credentials, global.timeout).await;
    source.map(Arc::new).map_err(source_failure)
}

pub(super) fn source_failure(error: Error) -> Failure {
    let what = "the source cannot be read";
    match error {
        Error::Unreachable { location, why } => {
            let next = "check the address, and that the server runs";
            Failure::new(Exit::Unavailable, "source-unreachable", what, why, next).at(location)
        }
        Error::TimedOut { location, after } => {
            let why = format!("no reply within {after:?}");
            Failure::new(Exit::TimedOut, "timeout", what, why, "set a longer --timeout")
                .at(location)
        }
        Error::Denied { location, why } => {
            let next = "name an administrator of the source: nacos://USER@HOST:PORT";
            Failure::new(Exit::Denied, "source-denied", what, why, next).at(location)
        }
        Error::Incomplete { location, found, total } => {
            let why = format!("a list has {total} items, but only {found} distinct ones arrive");
            let next = "run the command again, or migrate from a dump of the database";
            Failure::new(Exit::Failed, "strange-answer", what, why, next).at(location)
        }
        Error::Unexpected { location, status, why } => {
            let next = if status >= 500 {
                "check the log of the source, and run the command again: it copies what is missing"
            } else {
                "check that this is the HTTP port of a Nacos server of version 1.4 or newer"
            };
            Failure::new(Exit::Failed, "strange-answer", what, why, next).at(location)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utc_offset_is_parsed_to_minutes() {
        assert_eq!(utc_offset("+08:00"), Ok(480));
        assert_eq!(utc_offset("-03:30"), Ok(-210));
        for wrong in ["8", "+8", "08:00", "+99:00", "+08:60", "+-1:00"] {
            assert!(utc_offset(wrong).is_err(), "{wrong}");
        }
    }
}
