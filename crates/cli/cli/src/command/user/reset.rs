//! `trine user reset`: sets a new administrator password without a login, from the data directory
//! of a node.

use crate::{
    command::{
        cluster::recover::random,
        shared::{data_directory, password},
    },
    output,
    problem::{Exit, Failure},
};
use files::NewFile;
use host::PasswordReset;
use std::{
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

/// Maximum time to wait until a running node has applied the reset. The node checks its data
/// directory for the request every two seconds.
const PATIENCE: Duration = Duration::from_secs(10);
const INTERVAL: Duration = Duration::from_millis(200);

#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// Name of the administrator; created if it does not exist
    #[arg(default_value = "nacos")]
    name: String,
    /// Data directory of a node; the password is valid on all nodes of its cluster
    #[arg(long, env = "TRINE_DATA", default_value = "trine-data", value_name = "DIR")]
    data: PathBuf,
    /// File with the password; default: prompt, or standard input
    #[arg(long, value_name = "FILE")]
    password_file: Option<PathBuf>,
}

pub(crate) async fn run(args: &Args) -> Result<(), Failure> {
    data_directory::check(&args.data)?;
    if !args.data.join("lock").exists() {
        let why = format!("{} is not the data directory of a node", args.data.display());
        let next = "name it with --data DIR";
        return Err(Failure::new(Exit::NotFound, "no-node", "nothing was changed", why, next));
    }
    let prompt = format!("new password of {}", args.name);
    let password = password::read_new(args.password_file.as_deref(), &prompt)?;
    let reset = PasswordReset::new(&args.name, &password, random()?).map_err(|why| {
        Failure::usage("nothing was changed", why, "choose another name or password")
    })?;
    let file = write(&reset, &args.data).map_err(|error| not_written(&args.data, &error))?;
    let is_applied = is_removed(&file).await;
    let text = if is_applied {
        format!("{} is an administrator with the new password", args.name)
    } else {
        format!(
            "the password counts as soon as this node runs and its cluster has a leader. To withdraw it, remove {}",
            file.display()
        )
    };
    let pending = (!is_applied).then(|| file.display().to_string());
    output::result(&serde_json::json!({ "applied": is_applied, "pending_file": pending }), &text);
    Ok(())
}

/// Writes the reset request as a file into the data directory, and returns the file's path. The
/// node removes the file once the new password is valid.
fn write(reset: &PasswordReset, data: &Path) -> io::Result<PathBuf> {
    let path = data.join(PasswordReset::FILE);
    let mut file = NewFile::create(&path)?;
    file.write_all(&reset.encode())?;
    // The server must be able to read the file, even if root has written it.
    files::give_to_owner_of(data, file.file())?;
    file.publish()?;
    Ok(path)
}

/// Waits until the running node has removed the file.
async fn is_removed(file: &Path) -> bool {
    let removed = async {
        while file.exists() {
            tokio::time::sleep(INTERVAL).await;
        }
    };
    tokio::time::timeout(PATIENCE, removed).await.is_ok()
}

fn not_written(data: &Path, error: &io::Error) -> Failure {
    let next = match error.kind() {
        io::ErrorKind::InvalidInput => {
            format!(
                "remove {}, and find out who created it",
                data.join(PasswordReset::FILE).display()
            )
        }
        _ => data_directory::RUN_AS_SERVER.to_owned(),
    };
    data_directory::failure(data, error, next)
}
