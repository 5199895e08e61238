//! Compiles Lua 5.1 from the published `lua-src` crate, with five changes.
//!
//! | file | change | without it |
//! |---|---|---|
//! | `ltable.c` | a table does not grow if too many of its keys would collide | one assignment takes minutes, and no time limit can end it |
//! | `lstring.c` | the hash of a string covers all its bytes, as in Redis | long keys of honest scripts collide |
//! | `lapi.c` | two new functions protect a call cheaply, and enlarge a stack frame | each string or field that Rust creates costs a closure and a call |
//! | `lobject.c`, `lvm.c` | integers are converted from and to text without the C library | `tonumber` and `..` take several times as long |
//! | `lbaselib.c` | `tonumber` with a base uses `unsigned long long` and `strtoull` | it reads only 32 bits on Windows |
//!
//! A hash with a secret key would also help, but `pairs` and `cjson.encode` would then not have the
//! order that they have in Redis. The `external` feature of `mlua-sys` leaves the build to this
//! script.
#![allow(clippy::disallowed_methods)] // a build script works with files and the environment

use std::{
    env,
    error::Error,
    fmt::Write,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// Must equal the version in the workspace's `Cargo.toml`, which makes cargo download and verify
/// the crate.
const LUA_SRC_VERSION: &str = "551.1.1";

/// Inserts text into one of Lua's files.
struct Insertion {
    file: &'static str,
    /// Must occur exactly once in the file. Otherwise the build fails, so a change is never
    /// silently left out.
    before: &'static str,
    text: &'static str,
}

/// `pcall` and `xpcall` push their status into the slots that Lua keeps beyond each frame. That is
/// harmless, but fails the checks of the API, which only the fuzzer enables.
const ROOM_FOR_STATUS: &str = "\n#ifdef LUA_USE_APICHECK\nlua_reserve(L, 1);\n#endif\n";

const INSERTIONS: [Insertion; 10] = [
    Insertion {
        file: "lapi.c",
        before: "LUA_API void lua_pushcclosure",
        text: include_str!("protect.h"),
    },
    Insertion {
        file: "lbaselib.c",
        before: "lua_pushboolean(L, (status == 0));\n  lua_insert",
        text: ROOM_FOR_STATUS,
    },
    Insertion {
        file: "lbaselib.c",
        before: "lua_pushboolean(L, (status == 0));\n  lua_replace",
        text: ROOM_FOR_STATUS,
    },
    Insertion { file: "lbaselib.c", before: "long n;", text: "long " },
    Insertion { file: "lbaselib.c", before: "(s1, &s2, base)", text: "l" },
    Insertion {
        file: "lobject.c",
        before: "*result = lua_str2number(s, &endptr);",
        text: "if (readinteger(s, result)) return 1;\n",
    },
    Insertion { file: "lvm.c", before: "lua_number2str(s, n);", text: "if (!writeinteger(s, n)) " },
    Insertion { file: "lstring.c", before: "for (l1=l;", text: "step = 1;\n" },
    Insertion {
        file: "ltable.c",
        before: "static void rehash",
        text: include_str!("collisions.h"),
    },
    Insertion {
        file: "ltable.c",
        before: "resize(L, t, nasize, totaluse - na);",
        text: "checkcollisions(L, t, totaluse - na);\n",
    },
];

fn main() -> Result<()> {
    println!("cargo::rerun-if-changed=build");
    let scratch = PathBuf::from(env::var("OUT_DIR")?);
    let published = locate_lua_src(&scratch)?.join("lua-5.1.5");
    let files = copy_c_files(&published, &scratch)?;
    for Insertion { file, before, text } in INSERTIONS {
        let path = scratch.join(file);
        let source = fs::read_to_string(&path)?;
        if source.matches(before).count() != 1 {
            return Err(format!("`{before}` must occur once in {file}: adapt INSERTIONS").into());
        }
        fs::write(path, source.replace(before, &format!("{text}{before}")))?;
    }

    // With `luaall_c`, Lua is one translation unit, so the compiler can inline across its files.
    // `stdio.h` comes first, because Lua defines a macro named `getline`.
    let mut unit = "#define luaall_c\n#include <stdio.h>\n".to_owned();
    unit += include_str!("integers.h");
    for file in files {
        writeln!(unit, "#include \"{}\"", file.display())?;
    }
    let all = scratch.join("all.c");
    fs::write(&all, unit)?;

    let mut compiler = cc::Build::new();
    if env::var_os("CARGO_CFG_UNIX").is_some() {
        compiler.define("LUA_USE_POSIX", None);
    } else {
        // Leaves out the loading of DLLs, whose `windows.h` clashes with Lua's own names.
        compiler.define("LUA_ANSI", None);
    }
    compiler.flag_if_supported("-fno-semantic-interposition");
    // The linker reads this crate before `mlua-sys`, when it does not yet know which functions are
    // needed.
    compiler.link_lib_modifier("+whole-archive");
    compiler.warnings(false).include(published).file(all).try_compile("lua5.1")?;
    Ok(())
}

/// Asks cargo for the directory of `lua-src`, which the crate itself does not reveal.
///
/// The query uses a package with this one dependency. For the workspace, cargo would need the
/// dependencies of all tests too.
fn locate_lua_src(scratch: &Path) -> Result<PathBuf> {
    let manifest = scratch.join("Cargo.toml");
    let package = format!(
        "package = {{ name = 'locate-lua', edition = '2024' }}\n\
         lib.path = 'unused.rs'\n\
         dependencies.lua-src = '={LUA_SRC_VERSION}'\n\
         [workspace]\n"
    );
    fs::write(&manifest, package)?;
    let output = Command::new(env::var("CARGO")?)
        .args(["metadata", "--offline", "--format-version=1", "--filter-platform"])
        .arg(env::var("HOST")?)
        .arg("--manifest-path")
        .arg(manifest)
        .output()?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr);
        return Err(format!("cargo cannot find lua-src {LUA_SRC_VERSION}: {reason}").into());
    }
    let metadata: serde_json::Value = serde_json::from_slice(&output.stdout)?;
    let packages = metadata["packages"].as_array().ok_or("cargo lists no packages")?;
    let package = packages.iter().find(|package| package["name"] == "lua-src");
    let manifest = package.and_then(|package| package["manifest_path"].as_str());
    Ok(Path::new(manifest.ok_or("cargo does not list lua-src")?).with_file_name(""))
}

/// Returns the names of the copies in sorted order, which gives the same binary on every machine.
fn copy_c_files(from: &Path, to: &Path) -> Result<Vec<PathBuf>> {
    let mut copies = Vec::new();
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let copy = to.join(entry.file_name());
        if copy.extension().is_some_and(|extension| extension == "c") {
            // `fs::copy` would keep the permissions, and vendored sources can be read-only.
            fs::write(&copy, fs::read(entry.path())?)?;
            copies.push(entry.file_name().into());
        }
    }
    copies.sort();
    Ok(copies)
}
