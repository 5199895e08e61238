//! Inputs and outputs of the interpreter.

use base::{Duration, Instant};
use data_encoding::HEXLOWER;
use keyspace::{OwnedArguments, Protocol};
use sha1::{Digest, Sha1};
use std::{fmt, rc::Rc};

/// Reads the time. The interpreter uses it to decide when a script pauses, and for `os.clock`.
pub type Clock = Rc<dyn Fn() -> Instant>;

/// SHA-1 of the text of a script, as 40 hexadecimal digits in lower case.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ScriptId([u8; 40]);

impl ScriptId {
    /// Computes the id of a script.
    #[must_use]
    pub fn of(text: &[u8]) -> Self {
        let mut id = [0; 40];
        HEXLOWER.encode_mut(&Sha1::digest(text), &mut id);
        Self(id)
    }

    /// Reads an id in any letter case. Returns `None` if it has another length.
    #[must_use]
    pub fn parse(text: &[u8]) -> Option<Self> {
        let mut id: [u8; 40] = text.try_into().ok()?;
        id.make_ascii_lowercase();
        Some(Self(id))
    }

    /// The 40 hexadecimal digits.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

impl fmt::Display for ScriptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&String::from_utf8_lossy(&self.0))
    }
}

impl fmt::Debug for ScriptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// One run of a script.
#[derive(Clone, Debug)]
pub struct Invocation {
    /// Id of a script that was defined before, or of a library that was loaded.
    pub script: ScriptId,
    /// Content of the table `KEYS`.
    pub keys: OwnedArguments,
    /// Content of the table `ARGV`.
    pub arguments: OwnedArguments,
    /// Protocol version of the client that receives the result.
    pub protocol: Protocol,
}

/// A function that a library has registered.
#[derive(Clone, Debug)]
pub struct Declaration {
    /// Letters, digits and underscores.
    pub name: String,
    /// Text for `FUNCTION LIST`.
    pub description: Option<Vec<u8>>,
    /// Flags such as `no-writes`, in lower case. The interpreter does not check them.
    pub flags: Vec<Vec<u8>>,
}

/// The global variables of a function library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Globals {
    /// Those of scripts.
    All,
    /// Those that Redis provides while it loads a library. The functions keep them, so this only
    /// serves to check a library.
    Restricted,
}

/// Requests to the interpreter.
#[derive(Debug)]
pub enum Input {
    /// Compile a script. If the caller has removed a `#!` line, its line break must remain, so that
    /// errors name the right line.
    Define(ScriptId, Vec<u8>),
    /// Like `Define`, for a function library. It then runs like a script, to register its
    /// functions.
    Load(ScriptId, Vec<u8>, Globals),
    /// Forget a script or library.
    Forget(ScriptId),
    /// Run a script that is defined.
    Run(Invocation),
    /// Run the function with this name. It receives keys and arguments as parameters.
    RunFunction(String, Invocation),
    /// Continue the script with the encoded reply of its command.
    Reply(Vec<u8>),
    /// Continue after [`Output::Pause`] or [`Output::Log`].
    Continue,
    /// End the running script with an error that the script cannot catch.
    Kill,
    /// Like `Kill`, because the script or its compilation has reached this time limit.
    TimeOut(Duration),
}

/// Level of a line that a script writes to the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogLevel {
    /// `redis.LOG_DEBUG`
    Debug,
    /// `redis.LOG_VERBOSE`
    Verbose,
    /// `redis.LOG_NOTICE`
    Notice,
    /// `redis.LOG_WARNING`
    Warning,
}

/// Reason why the interpreter returns to its caller.
#[derive(Debug)]
pub enum Output {
    /// The script was compiled, and uses about this many bytes.
    Defined(usize),
    /// The library has registered these functions, and uses about this many bytes.
    Loaded(Vec<Declaration>, usize),
    /// The script was forgotten.
    Done,
    /// The script cannot be compiled, or the library cannot be loaded, for this reason.
    Invalid(String),
    /// The script calls a command. Resume with [`Input::Reply`].
    Call {
        /// Name and arguments.
        command: OwnedArguments,
        /// Protocol version of the reply.
        protocol: Protocol,
    },
    /// The script checks whether the user may run a command (`redis.acl_check_cmd`). Resume with an
    /// encoded reply: 1 if allowed, 0 if denied, or an error.
    CheckRights(OwnedArguments),
    /// The script writes a line to the log.
    Log(LogLevel, String),
    /// The script, or its compilation, has run for a while. The caller can serve other clients
    /// before it continues.
    Pause,
    /// The interpreter has panicked and cannot continue. Create a new interpreter, and define the
    /// scripts again.
    Failed,
    /// The script has ended. Contains the reply to the client.
    Result(Vec<u8>),
}
