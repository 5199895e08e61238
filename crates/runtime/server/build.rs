//! Lists the built files of the web console for `src/http/web_console.rs`, which embeds them.

use std::{env, error::Error, fmt::Write, fs, path::Path};

fn main() -> Result<(), Box<dyn Error>> {
    // Read at run time, because the compiled script survives a move of the checkout.
    let manifest = env::var_os("CARGO_MANIFEST_DIR").ok_or("cargo sets CARGO_MANIFEST_DIR")?;
    let root = Path::new(&manifest).join("../../../web/dist").canonicalize()?;
    println!("cargo::rerun-if-changed={}", root.display());
    let mut files = vec![("/".to_owned(), root.join("index.html"))];
    for file in fs::read_dir(root.join("assets"))? {
        let file = file?;
        let name = file.file_name().into_string().map_err(|_| "a name is not UTF-8")?;
        files.push((format!("/assets/{name}"), file.path()));
    }
    files.sort();
    let mut list = format!("static FILES: [File; {}] = [\n", files.len());
    for (path, file) in files {
        writeln!(list, "File::new({path:?}, include_bytes!({file:?})),")?;
    }
    list += "];\n";
    let target = env::var_os("OUT_DIR").ok_or("cargo sets OUT_DIR")?;
    fs::write(Path::new(&target).join("web_console_files.rs"), list)?;
    Ok(())
}
