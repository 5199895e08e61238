//! Encrypts and decrypts backups with the program `age`. The plain text only passes through a pipe.

use crate::problem::{Exit, Failure};
use std::{
    io::{self, Read, Write},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

/// Ends the name of an encrypted backup in a directory.
pub(super) const SUFFIX: &str = ".age";

/// Option to encrypt a backup.
#[derive(clap::Args, Debug)]
pub(super) struct Recipients {
    /// Encrypt to these age public keys, separated by commas; needs the program `age`
    #[arg(long, env = "TRINE_BACKUP_ENCRYPT_TO", value_name = "KEY", value_delimiter = ',')]
    encrypt_to: Vec<String>,
}

impl Recipients {
    pub(super) fn suffix(&self) -> &'static str {
        if self.encrypt_to.is_empty() { "" } else { SUFFIX }
    }

    /// Fails if `age` is missing or rejects a key, so that this is not mistaken for a disk error
    /// later.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let trial = self.encrypt(Stdio::null()).and_then(|age| age.map_or(Ok(()), Age::finish));
        trial.map_err(|error| {
            let next = "install `age`, and pass the public key that `age-keygen -y FILE` prints";
            Failure::new(
                Exit::Usage,
                "encryption",
                "no backup was written",
                error.to_string(),
                next,
            )
        })
    }

    /// Starts to encrypt into `target`. `None` if there are no recipients.
    pub(super) fn encrypt(&self, target: Stdio) -> io::Result<Option<Age>> {
        if self.encrypt_to.is_empty() {
            return Ok(None);
        }
        let mut command = Command::new("age");
        for key in &self.encrypt_to {
            // `age` would repeat it in its error message, which goes to a log.
            if key.contains("AGE-SECRET-KEY-") {
                return Err(io::Error::other("--encrypt-to contains a private key"));
            }
            command.arg("--recipient").arg(key);
        }
        Age::spawn(command.stdin(Stdio::piped()).stdout(target)).map(Some)
    }
}

/// Option to decrypt a backup.
#[derive(clap::Args, Debug)]
pub(crate) struct Identity {
    /// Decrypt the backup with the age private key in this file; needs the program `age`
    #[arg(long, value_name = "FILE")]
    identity: Option<PathBuf>,
}

impl Identity {
    /// Starts to decrypt a file or standard input. `None` if there is no identity.
    pub(super) fn decrypt(&self, file: &Path) -> Result<Option<impl Read + use<>>, Failure> {
        let Some(identity) = &self.identity else { return Ok(None) };
        let mut command = Command::new("age");
        command.args(["--decrypt", "--identity"]).arg(identity).stdout(Stdio::piped());
        if !super::is_standard_stream(file) {
            command.stdin(super::open_file(file)?);
        }
        let failure = |error: io::Error| {
            let what = "the backup cannot be decrypted";
            let next = if files::read(identity).is_ok_and(|key| files::has_byte_order_mark(&key)) {
                "save the private key as UTF-8 without a byte order mark, which `age` cannot read"
            } else {
                "install `age`, and name the private key to which the backup was encrypted"
            };
            Failure::new(Exit::Usage, "encryption", what, error.to_string(), next)
                .at(file.display().to_string())
        };
        let mut plain = io::BufReader::new(Age::spawn(&mut command).map_err(failure)?);
        // A wrong key shows at the first read.
        io::BufRead::fill_buf(&mut plain).map_err(failure)?;
        Ok(Some(plain))
    }
}

/// A running `age`. It is killed when dropped, so that it does not seal an incomplete backup.
pub(super) struct Age(Child);

impl Age {
    fn spawn(command: &mut Command) -> io::Result<Self> {
        let child = command.stderr(Stdio::piped()).spawn();
        child.map(Self).map_err(|error| io::Error::other(format!("`age` cannot be run: {error}")))
    }

    /// Ends the input, and waits until all output is written.
    pub(super) fn finish(mut self) -> io::Result<()> {
        self.wait()
    }

    fn wait(&mut self) -> io::Result<()> {
        drop(self.0.stdin.take());
        let mut errors = String::new();
        self.0.stderr.as_mut().expect("it is piped").read_to_string(&mut errors)?;
        let status = self.0.wait()?;
        if status.success() {
            return Ok(());
        }
        let why = errors.lines().find(|line| !line.contains("warning:")).unwrap_or_default();
        let is_full = why.contains("no space left");
        let kind = if is_full { io::ErrorKind::StorageFull } else { io::ErrorKind::Other };
        Err(io::Error::new(kind, format!("`age` ended with {status}. {why}")))
    }
}

impl Write for Age {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self.0.stdin.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.write(bytes) {
            // The program has ended, and knows the reason.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => self.wait().and(Err(error)),
            result => result,
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Age {
    /// Reports the end only after `age` has authenticated the whole file.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.stdout.as_mut().ok_or(io::ErrorKind::BrokenPipe)?.read(buffer)?;
        if length == 0 && !buffer.is_empty() {
            self.wait().map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        }
        Ok(length)
    }
}

impl Drop for Age {
    fn drop(&mut self) {
        // Errors mean that it has ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
