//! Storage of logins: one file per user, with one login per server.

use super::{Server, TlsOptions};
use crate::{
    output,
    platform::HOME_VARIABLE,
    problem::{Exit, Failure},
};
use api_types::Token;
use files::NewFile;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs,
    io::{ErrorKind, Write},
    path::{Path, PathBuf},
};

/// Token for a server, and the paths of the TLS files that `trine login` used.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Login {
    #[serde(flatten)]
    pub(crate) token: Token,
    #[serde(flatten)]
    pub(crate) tls: TlsOptions,
    /// Position of the server among those of the last login, which commands use by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    default_position: Option<usize>,
}

type Logins = BTreeMap<String, Login>;

/// Reads the token from this file.
pub(super) fn read_token(path: &Path) -> Result<String, Failure> {
    let unusable = |why: &str| {
        Failure::usage(
            "the token file cannot be read",
            format!("{}: {why}", path.display()),
            "name another file with --token-file or TRINE_TOKEN_FILE, or run `trine login`",
        )
    };
    let text = files::read_stream_to_string(path).map_err(|error| unusable(&error.to_string()))?;
    match text.trim() {
        "" => Err(unusable("it is empty")),
        token => Ok(token.to_owned()),
    }
}

/// Returns the login that `store` has saved for the first of these servers that has one. A login is
/// valid on all nodes of a cluster.
pub(super) fn load(servers: &[Server]) -> Result<Option<Login>, Failure> {
    let Some(path) = path() else { return Ok(None) };
    let mut logins = read(&path)?;
    Ok(servers.iter().find_map(|server| logins.remove(&server.to_string())))
}

/// Servers of the last login, in their order. Empty after its logout.
pub(crate) fn remembered_servers() -> Result<Vec<Server>, Failure> {
    let Some(path) = path() else { return Ok(Vec::new()) };
    let mut servers = BTreeMap::new();
    for (url, login) in read(&path)? {
        if let Some(position) = login.default_position {
            servers.insert(position, url.parse().map_err(|why: String| unusable(&path, &why))?);
        }
    }
    Ok(servers.into_values().collect())
}

/// Saves a login for these servers, and makes them the default. Returns the path of the file.
pub(crate) fn store(
    servers: &[Server],
    token: &Token,
    tls: &TlsOptions,
) -> Result<PathBuf, Failure> {
    let path = path().ok_or_else(|| {
        Failure::usage(
            "the login token cannot be stored",
            format!("neither XDG_CONFIG_HOME nor {HOME_VARIABLE} is set"),
            "set one of them, or use -o json and store the token yourself",
        )
    })?;
    let mut logins = read(&path)?;
    for login in logins.values_mut() {
        login.default_position = None;
    }
    for (position, server) in servers.iter().enumerate() {
        let tls = tls.clone().absolute();
        let login = Login { token: token.clone(), tls, default_position: Some(position) };
        logins.insert(server.to_string(), login);
    }
    write(&path, &logins)?;
    output::note_inherited_permissions(&path);
    Ok(path)
}

/// Removes the login for this server, and the copies of its token for other servers. Returns
/// whether there was one.
pub(crate) fn remove(server: &Server) -> Result<bool, Failure> {
    let Some(path) = path() else { return Ok(false) };
    let mut logins = read(&path)?;
    let Some(removed) = logins.remove(&server.to_string()) else { return Ok(false) };
    logins.retain(|_, login| login.token != removed.token);
    write(&path, &logins)?;
    Ok(true)
}

/// `$XDG_CONFIG_HOME/trine/token` or `~/.config/trine/token`.
fn path() -> Option<PathBuf> {
    let set = |name| std::env::var_os(name).filter(|text| !text.is_empty()).map(PathBuf::from);
    let base = set("XDG_CONFIG_HOME").or_else(|| Some(set(HOME_VARIABLE)?.join(".config")))?;
    Some(base.join("trine").join("token"))
}

fn read(path: &Path) -> Result<Logins, Failure> {
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Logins::new()),
        Err(error) => return Err(unusable(path, &error.to_string())),
    };
    serde_json::from_slice(&bytes).map_err(|error| unusable(path, &error.to_string()))
}

fn write(path: &Path, logins: &Logins) -> Result<(), Failure> {
    let failed = |error: std::io::Error| unusable(path, &error.to_string());
    let folder = path.parent().expect("the path ends in trine/token");
    files::create_private_directory(folder).map_err(failed)?;
    let mut file = NewFile::create(path).map_err(failed)?;
    let text = serde_json::to_vec_pretty(logins).expect("logins are texts");
    file.write_all(&text).map_err(failed)?;
    file.publish().map_err(failed)
}

fn unusable(path: &Path, why: &str) -> Failure {
    Failure::new(
        Exit::Failed,
        "token-store",
        "the token file cannot be used",
        format!("{}: {why}", path.display()),
        "correct or remove the file, or use --token-file",
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn tokens_are_stored_per_server_for_owner_only() {
        let folder = std::env::temp_dir().join(format!("trine-token-{}", std::process::id()));
        let path = folder.join("trine").join("token");
        let login = |text: &str| Login {
            token: Token {
                token: text.to_owned(),
                username: "nacos".into(),
                expires_at: String::new(),
            },
            tls: TlsOptions { ca_file: Some("/ca.pem".into()), ..TlsOptions::default() },
            default_position: None,
        };
        assert!(read(&path).expect("absent is empty").is_empty());
        let logins = Logins::from([("a".to_owned(), login("x")), ("b".to_owned(), login("y"))]);
        write(&path, &logins).expect("a place");
        assert_eq!(read(&path).expect("written"), logins);
        let mode = fs::metadata(&path).expect("written").permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
        fs::write(&path, "junk").expect("writable");
        assert_eq!(read(&path).expect_err("junk").exit, Exit::Failed);
        fs::remove_dir_all(&folder).expect("ours");
    }
}
