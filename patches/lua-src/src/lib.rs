//! Compiles Lua 5.1.5 with two changes to its hash tables.
//!
//! The build script of `mlua-sys` uses `lua-src` from crates.io. The `[patch]` section of the workspace substitutes this
//! local crate, and only the items that `mlua-sys` calls exist. The folder `lua` has the published sources, whose licence is
//! at the end of `lua.h`. Both changes are marked `Trine:`.
//!
//! | file | change | without it |
//! |---|---|---|
//! | `ltable.c` | a table does not grow if too many of its keys would collide | one assignment takes minutes, and no time limit can end it |
//! | `lstring.c` | the hash of a string covers all its bytes, as in Redis | long keys of honest scripts collide |
//!
//! A hash with a secret key would also help, but `pairs` and `cjson.encode` would then not have the order that they have in
//! Redis. Delete this crate when `mlua` can interrupt the growth of a table.
#![forbid(unsafe_code)]

use std::{env, fs, path::Path, path::PathBuf};

pub use Version::Lua51;

const LIBRARY: &str = "lua5.1";

/// Version of Lua.
#[derive(Debug)]
pub enum Version {
    /// Lua 5.1, the language of Redis's scripts.
    Lua51,
}

/// Compiler of Lua, for build scripts.
#[derive(Debug, Default)]
pub struct Build;

impl Build {
    /// Returns the compiler.
    #[must_use]
    pub fn new() -> Self {
        Self
    }

    /// Compiles the static library.
    ///
    /// # Panics
    /// If the C compiler fails.
    #[must_use]
    pub fn build(&self, _: Version) -> Artifacts {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("lua");
        println!("cargo:rerun-if-changed={}", source.display());
        let entries = fs::read_dir(&source).expect("the sources of Lua are beside this crate");
        let mut files: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
        files.retain(|file| file.extension().is_some_and(|extension| extension == "c"));
        // The same order gives the same binary on every machine.
        files.sort();
        let mut compiler = cc::Build::new();
        if env::var_os("CARGO_CFG_UNIX").is_some() {
            compiler.define("LUA_USE_POSIX", None);
        }
        compiler.warnings(false).cargo_metadata(false).files(files).compile(LIBRARY);
        Artifacts { directory: env::var_os("OUT_DIR").expect("a build script runs this").into() }
    }
}

/// The compiled library.
#[derive(Debug)]
pub struct Artifacts {
    directory: PathBuf,
}

impl Artifacts {
    /// Tells cargo to link the library.
    pub fn print_cargo_metadata(&self) {
        println!("cargo:rustc-link-search=native={}", self.directory.display());
        println!("cargo:rustc-link-lib=static={LIBRARY}");
    }
}
