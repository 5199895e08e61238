//! Makes the effects of `CONFIG SET` and `REPLICAOF` last.
//!
//! A starting store applies lines in the syntax of `redis.conf`: first those of the operator's
//! settings, then those of its own file, which `CONFIG REWRITE` writes. That file has only what
//! clients have changed, so other settings stay in effect.

use crate::{
    Facts, Notice, Store,
    commands::{self, Context, Overrides},
    inline,
    replication::PrimaryAddress,
    role::Assignment,
    session::Waits,
    state::StoreState,
};
use aof::Directory;
use base::{Now, Rng};
use keyspace::{ClientId, CommandError};
use std::{
    collections::BTreeMap,
    fmt::Write as _,
    io::{self, ErrorKind, Read as _},
    mem,
    sync::Arc,
};

/// Name of the file, in the directory of the store.
pub const CONFIG_FILE: &str = "rewritten.conf";
const TEMPORARY_FILE: &str = "rewritten.conf.new";
/// More than all settings together, each at the greatest length of a `CONFIG SET`.
const FILE_BYTES_MAX: u64 = 256 << 20;
const HEADER: &str = "# Start of CONFIG REWRITE. These values override the settings of Trine. Delete this file to end that.\n";
/// A file with [`HEADER`] but without this line was truncated. Unlike a checksum, it lets operators
/// edit the values.
const FOOTER: &str = "# End of CONFIG REWRITE.";

/// The Redis settings that `CONFIG SET` cannot change, each with what to do instead.
const READ_ONLY: [(&str, &str); 8] = [
    ("appendfsync", "remove it, and set cache.persist"),
    ("appendonly", "remove it, and set cache.persist"),
    ("cluster-enabled", "remove it, and set cache.cluster"),
    ("databases", "remove it"),
    ("maxclients", "remove it, and set limits.connections"),
    ("port", "remove it, and set --listen-redis"),
    ("proto-max-bulk-len", "remove it"),
    ("save", "remove it; only cache.persist decides what is saved"),
];

#[derive(Default)]
pub(crate) struct Config {
    directory: Option<Arc<dyn Directory>>,
    /// The values of the file, and those that clients have set since.
    values: BTreeMap<String, String>,
    /// Whether the role comes from the file or from a client.
    has_role: bool,
    /// The values of the Redis settings that Trine accepts but ignores.
    pub overrides: Overrides,
    /// Clients that have sent `CONFIG REWRITE` in this turn, each with whether it waits for its
    /// reply.
    rewriters: Vec<(ClientId, bool)>,
}

impl Config {
    /// Records changed settings for the next `CONFIG REWRITE`.
    pub fn record(&mut self, changed: impl IntoIterator<Item = (String, String)>) {
        self.values.extend(changed);
    }

    /// Makes `CONFIG REWRITE` include the role, because a client has chosen it.
    pub fn record_role(&mut self) {
        self.has_role = true;
    }

    /// The value of a setting, if a client has chosen it.
    pub fn recorded(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str)
    }

    fn text(&self, role: &Assignment) -> String {
        let mut text = HEADER.to_owned();
        for (name, value) in &self.values {
            let _ = writeln!(text, "{name} \"{}\"", value.as_bytes().escape_ascii());
        }
        let _ = match role {
            _ if !self.has_role => Ok(()),
            Assignment::Replica(PrimaryAddress { host, port, .. }) => {
                writeln!(text, "replicaof \"{}\" {port}", host.as_bytes().escape_ascii())
            }
            Assignment::Primary => writeln!(text, "replicaof no one"),
            Assignment::Leading(_) | Assignment::Waiting => Ok(()),
        };
        format!("{text}{FOOTER}\n")
    }
}

/// Checks a line for [`crate::Setup::config`].
///
/// # Errors
/// Why a store would refuse it, or it would have no effect.
pub fn check_config(line: &str) -> Result<(), String> {
    // A store accepts the present value of a read-only setting, and the one below has no files, no
    // port and no cluster yet.
    let words = inline::split(line.as_bytes()).map_err(|error| error.to_string())?;
    let name = words.borrow().get(0).unwrap_or_default();
    if let Some((_, advice)) = READ_ONLY.iter().find(|(it, _)| it.as_bytes() == name) {
        return Err(format!("this line would have no effect: {advice}"));
    }
    Store::new(Now::START, Rng::from_seed([0; 32]), Facts::default()).state.apply_line(line)
}

/// `CONFIG REWRITE`. The file is written at the end of the turn, so it has the role that a
/// transaction of Sentinel has set.
pub(crate) fn rewrite(context: &mut Context<'_, '_>) -> Result<(), CommandError> {
    let Context { session, state, reply, .. } = context;
    if state.config.directory.is_none() {
        return Err("ERR The server is running without a config file: start it with --data".into());
    }
    state.config.rewriters.push((session.caller.client, session.caller.may_wait));
    if session.caller.may_wait {
        session.waits = Some(Waits::Save);
    } else {
        reply.ok();
    }
    Ok(())
}

fn read(directory: &dyn Directory) -> io::Result<String> {
    let text = match directory.open(CONFIG_FILE) {
        Ok((file, _)) => io::read_to_string(file.take(FILE_BYTES_MAX))?,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(String::new()),
        Err(error) => return Err(error),
    };
    if !text.ends_with('\n') {
        let problem = "it is empty or ends within a line: complete it, or delete it to use only Trine's settings";
        return Err(io::Error::other(problem));
    }
    if text.starts_with(HEADER) && !text.lines().any(|line| line == FOOTER) {
        return Err(io::Error::other(format!(
            "it is truncated: add the missing values and the line `{FOOTER}`, or delete it to use only Trine's settings"
        )));
    }
    Ok(text)
}

fn write(directory: &dyn Directory, text: &str) -> io::Result<()> {
    let file = directory.create(TEMPORARY_FILE)?;
    file.append(text.as_bytes())?;
    file.sync()?;
    directory.rename(TEMPORARY_FILE, CONFIG_FILE)
}

impl StoreState {
    /// Applies the operator's `lines`, and then the file. Returns the lines of the file.
    pub fn load_config(
        &mut self,
        lines: &[String],
        directory: Option<Arc<dyn Directory>>,
    ) -> Result<Vec<String>, String> {
        for line in lines {
            self.apply_line(line).map_err(|why| format!("cache.config: `{line}`: {why}"))?;
        }
        let text = directory.as_deref().map(read).transpose();
        let text = text.map_err(|error| format!("{CONFIG_FILE}: {error}"))?.unwrap_or_default();
        // The file must not repeat the operator's lines.
        let overrides = mem::take(&mut self.config.overrides);
        self.config = Config { directory, overrides, ..Config::default() };
        let lines = text
            .lines()
            .zip(1..)
            .filter(|(line, _)| !line.trim().is_empty() && !line.starts_with('#'));
        let apply = |(line, number): (&str, u32)| {
            self.apply_line(line).map_err(|why| format!("{CONFIG_FILE}, line {number}: {why}"))?;
            Ok(line.to_owned())
        };
        lines.map(apply).collect()
    }

    /// Applies the values that clients have set before a restart of the store.
    pub fn inherit_config(&mut self, former: &Config) {
        self.config.has_role |= former.has_role;
        for (name, value) in &former.values {
            // This cannot fail, because the store has accepted the same value before.
            let changed = commands::configure(self, vec![(name.clone(), value.clone())]);
            self.config.record(changed.unwrap_or_default());
        }
    }

    /// A role or a setting of the bus has no effect once the store runs in another mode.
    fn apply_line(&mut self, line: &str) -> Result<(), String> {
        let words = inline::split(line.as_bytes()).map_err(|error| error.to_string())?;
        let words: Vec<_> = words.borrow().iter_from(0).map(String::from_utf8_lossy).collect();
        match words.iter().map(|word| &**word).collect::<Vec<_>>()[..] {
            ["replicaof", _, _] if self.cluster.assigns_roles() => {}
            ["replicaof", host, port] => {
                let port = ([host, port] != ["no", "one"]).then(|| port.parse()).transpose();
                let port = port.map_err(|_| "the port is no number up to 65535")?;
                self.assign_role(Assignment::replica_of(port.map(|port| (host.to_owned(), port))));
                self.config.record_role();
            }
            [name, _] if self.cluster.ignores_setting(name) => {}
            [name, value] => {
                let changed = commands::configure(self, vec![(name.to_owned(), value.to_owned())]);
                self.config.record(changed.map_err(|error| error.to_string())?);
            }
            _ => return Err("expected a name and one value".to_owned()),
        }
        Ok(())
    }
}

impl Store {
    pub(crate) fn must_rewrite_config(&self) -> bool {
        !self.state.config.rewriters.is_empty()
    }

    /// Writes the file, before the replies of the turn leave. After an error, a transaction gets no
    /// reply, because its `OK` is already written.
    pub(crate) fn rewrite_config(&mut self) -> Option<Notice> {
        let result = write(
            self.state.config.directory.as_deref()?,
            &self.state.config.text(&self.state.role.assigned()),
        );
        for (client, waits) in mem::take(&mut self.state.config.rewriters) {
            if waits {
                self.end_save(client, result.is_err());
            } else if result.is_err() {
                self.output.drop_replies(&[client]);
            }
        }
        result.err().map(|error| Notice::RewriteFailed(error.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tries each setting with its present value, which a store always accepts.
    #[test]
    fn accepted_lines_are_those_that_change_something() {
        let mut store = Store::new(Now::START, Rng::from_seed([0; 32]), Facts::default());
        for (name, value) in commands::config_values(&store.state) {
            let line = format!("{name} \"{value}\"");
            let changed = commands::configure(&mut store.state, vec![(name.to_owned(), value)]);
            assert_eq!(
                check_config(&line).is_ok(),
                changed.is_ok_and(|it| !it.is_empty()),
                "{line}"
            );
        }
        assert!(check_config("appendonly no").is_err_and(|it| it.ends_with("cache.persist")));
    }
}
