//! Tasks of the repository. `cargo tidy` reads every tracked file and reports violations of the rules in
//! ARCHITECTURE.md; `cargo test` runs the same checks. `cargo xtask dist` builds the files of a release, and
//! `cargo xtask mutate` plants bugs that the simulator must find. `cargo xtask codegen` regenerates the generated files.
#![forbid(unsafe_code)]

mod codegen;
mod command;
mod dist;
mod mutate;
mod tidy;

use std::path::Path;
use std::process::ExitCode;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["tidy"] => report(),
        ["codegen", ref parts @ ..] => exit_code("codegen", codegen::run(root(), parts)),
        ["dist", ref formats @ ..] => exit_code("dist", dist::run(root(), formats)),
        ["mutate", ref names @ ..] => exit_code("mutate", mutate::run(root(), names)),
        _ => {
            eprintln!(
                "usage: cargo xtask tidy\n       cargo xtask codegen [rust] [manual] [web]\n       cargo xtask dist [--arch ARCH] [all | sbom deb rpm image chart]\n       cargo xtask mutate [NAME…]"
            );
            ExitCode::from(2)
        }
    }
}

fn exit_code(task: &str, result: Result<(), String>) -> ExitCode {
    let Err(problem) = result else { return ExitCode::SUCCESS };
    eprintln!("{task}: {problem}");
    ExitCode::FAILURE
}

fn report() -> ExitCode {
    let tidy::Report { findings, counts } = tidy::run(root());
    for finding in &findings {
        println!("{finding}");
    }
    print!("{counts}");
    println!("tidy: {} violations", findings.len());
    if findings.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is a folder of the workspace")
}

#[cfg(test)]
mod tests {
    #[test]
    fn workspace_is_tidy() {
        let findings = crate::tidy::run(crate::root()).findings;
        let lines: Vec<String> = findings.iter().map(ToString::to_string).collect();
        assert!(findings.is_empty(), "{} found:\n{}", lines.len(), lines.join("\n"));
    }
}
