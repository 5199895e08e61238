//! Tasks of the repository. [`USAGE`] lists them.
#![forbid(unsafe_code)]

mod codegen;
mod command;
mod dist;
mod mutate;
mod search;
mod tidy;
mod tiers;

use search::Scope;
use std::path::Path;
use std::process::ExitCode;
use tiers::Tier;

const USAGE: &str = "usage: cargo xtask TASK
  sweeps [FILTER…] [OPTION…]    run the long unit tests with all their cases; the options are those of Rust's test runner
  sim [FILTER…] [OPTION…]       run the simulations and stories
  system [FILTER…] [OPTION…]    run the tests of real processes and sockets
  search MINUTES [properties]   run the random tests, or only the property tests, with fresh seeds
  mutate [NAME…]                plant bugs that the tests must find
  tidy                          check the rules of ARCHITECTURE.md
  codegen [rust] [manual] [web] regenerate the generated files
  dist [--pgo] [--arch ARCH] [all | sbom deb rpm image chart]
                                build the files of a release; --pgo trains the binary, and optimizes it for that profile";

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["sweeps", ref arguments @ ..] => exit_code("sweeps", Tier::Sweeps.run(root(), arguments)),
        ["sim", ref arguments @ ..] => exit_code("sim", Tier::Sim.run(root(), arguments)),
        ["system", ref arguments @ ..] => exit_code("system", Tier::System.run(root(), arguments)),
        ["search", minutes] => exit_code("search", search::run(root(), minutes, Scope::All)),
        ["search", minutes, "properties"] => {
            exit_code("search", search::run(root(), minutes, Scope::Properties))
        }
        ["tidy"] => report(),
        ["codegen", ref parts @ ..] => exit_code("codegen", codegen::run(root(), parts)),
        ["dist", ref formats @ ..] => exit_code("dist", dist::run(root(), formats)),
        ["mutate", ref names @ ..] => exit_code("mutate", mutate::run(root(), names)),
        _ => {
            eprintln!("{USAGE}");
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
    let findings = tidy::run(root());
    for finding in &findings {
        println!("{finding}");
    }
    println!("tidy: {} violations", findings.len());
    if findings.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is a folder of the workspace")
}
