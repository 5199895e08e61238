//! Generates the protobuf message types of the `raft` crate without `protoc`.
//!
//! The build script of `raft-proto` uses `protobuf-build` from crates.io. The published crate runs
//! a prebuilt `protoc` 3, and panics on platforms without such a binary, such as macOS on Apple
//! silicon. The `[patch]` section of the workspace substitutes this local crate, which parses the
//! same `.proto` file with `protobuf-codegen-pure`.
//!
//! Only the methods that `raft-proto` 0.7 calls exist. Delete this crate when `raft` no longer
//! needs `protoc`.
#![forbid(unsafe_code)]

use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// Input files and import paths of one run of the generator.
#[derive(Debug, Default)]
pub struct Builder {
    directory: PathBuf,
    includes: Vec<PathBuf>,
}

impl Builder {
    /// Creates a builder without input.
    pub fn new() -> Self {
        Self::default()
    }

    /// Uses every file in `directory` as input.
    pub fn search_dir_for_protos(&mut self, directory: &str) -> &mut Self {
        self.directory = directory.into();
        self
    }

    /// Sets the directories in which `import` statements search.
    pub fn includes(&mut self, includes: &[String]) -> &mut Self {
        self.includes = includes.iter().map(PathBuf::from).collect();
        self
    }

    /// Changes nothing, because the parser already contains Google's files and `rustproto.proto`.
    pub fn include_google_protos(&mut self) -> &mut Self {
        self
    }

    /// Writes one module for each input file to `$OUT_DIR/protos`, and a `mod.rs` that declares
    /// them.
    ///
    /// # Panics
    /// Outside a build script, or if a file cannot be read, parsed or written.
    pub fn generate(&self) {
        let out = std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR for build scripts");
        if let Err(error) = self.write_modules(&Path::new(&out).join("protos")) {
            panic!("cannot generate Rust code from {}: {error}", self.directory.display());
        }
    }

    fn write_modules(&self, out: &Path) -> io::Result<()> {
        let mut inputs = Vec::new();
        for entry in fs::read_dir(&self.directory)? {
            inputs.push(entry?.path());
        }
        inputs.sort();
        fs::create_dir_all(out)?;
        let mut generator = protobuf_codegen_pure::Codegen::new();
        generator.out_dir(out).includes(&self.includes).inputs(&inputs).run()?;
        let names = inputs.iter().filter_map(|input| input.file_stem());
        let modules: String = names.map(|name| format!("pub mod {};\n", name.display())).collect();
        fs::write(out.join("mod.rs"), modules)
    }
}
