//! Finds the line of `table.txt` for each route of the API documents and each command of the CLI.

use crate::problem::WrongReply;
use clap::{Command, Subcommand};
use serde_json::Value;

const TABLE: &str = include_str!("table.txt");
const OPENAPI: &str = include_str!("../../../../crates/edges/api/openapi.json");
const NACOS_APIS: &str = include_str!("../../../../crates/edges/nacos/apis.txt");

pub(super) struct Case {
    /// Such as `GET /v1/status`, `gRPC ConfigQueryRequest` or `trine status`.
    pub(super) route: String,
    /// How to call it, or the reason why it cannot be timed.
    pub(super) recipe: Result<Recipe, String>,
}

/// The columns of a line, which `table.txt` explains.
#[derive(Clone)]
pub(super) struct Recipe {
    pub(super) parameters: String,
    pub(super) body: String,
    pub(super) preparation: String,
}

impl Case {
    pub(super) fn is_http_read(&self) -> bool {
        self.route.starts_with("GET ")
    }
}

/// All cases. Those that change nothing come first, so they find the installation at its size.
///
/// # Errors
/// If a route has no line, or a line has no route.
pub(super) fn cases() -> Result<Vec<Case>, WrongReply> {
    let mut cases = match_lines(routes(), &lines())?;
    let only_reads = |case: &Case| {
        (case.is_http_read() || case.route.starts_with("trine "))
            && case.recipe.as_ref().is_ok_and(|it| it.preparation.is_empty())
    };
    cases.sort_by_key(|case| !only_reads(case));
    Ok(cases)
}

fn match_lines(mut routes: Vec<String>, lines: &[String]) -> Result<Vec<Case>, WrongReply> {
    let mut cases = Vec::new();
    for line in lines {
        let mut columns = line.split('|').map(str::trim);
        let [patterns, parameters, body, preparation] =
            [(); 4].map(|()| columns.next().unwrap_or_default().to_owned());
        let recipe = match parameters.strip_prefix("not timed: ") {
            Some(reason) => Err(reason.to_owned()),
            None => Ok(Recipe { parameters, body, preparation }),
        };
        for pattern in patterns.split(", ") {
            let before = cases.len();
            let matching = routes.extract_if(.., |route| base::matches_pattern(pattern, route));
            cases.extend(matching.map(|route| Case { route, recipe: recipe.clone() }));
            if cases.len() == before {
                return Err(WrongReply(format!("no route is left for `{pattern}` of table.txt")));
            }
        }
    }
    if routes.is_empty() {
        return Ok(cases);
    }
    Err(WrongReply(format!("table.txt has no line for {}", routes.join(", "))))
}

/// The lines of the table, with its abbreviations expanded.
fn lines() -> Vec<String> {
    let (mut lines, mut abbreviations) = (Vec::new(), Vec::<(&str, String)>::new());
    for line in TABLE.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let expand = |text: &str| {
            abbreviations.iter().fold(text.to_owned(), |text, (name, by)| text.replace(name, by))
        };
        match line.split_once(" = ").filter(|_| line.starts_with('<')) {
            Some((name, text)) => abbreviations.push((name, expand(text))),
            None => lines.push(expand(line)),
        }
    }
    lines
}

fn routes() -> Vec<String> {
    let document: Value = serde_json::from_str(OPENAPI).expect("the document is JSON");
    let mut routes = Vec::new();
    for (path, methods) in document["paths"].as_object().expect("it has paths") {
        let methods = methods.as_object().expect("a path has methods").keys();
        routes.extend(methods.map(|method| format!("{} {path}", method.to_uppercase())));
    }
    let served = NACOS_APIS.lines().filter_map(|line| line.split_once(" | served | "));
    routes.extend(served.map(|(route, _)| route.to_owned()));
    let program = cli::Command::augment_subcommands(Command::new("trine"));
    routes.extend(commands_below("trine", &program));
    routes
}

/// The full names of the visible commands that can run, such as `trine config get`.
fn commands_below(parent_name: &str, parent: &Command) -> Vec<String> {
    let mut names = Vec::new();
    for command in parent.get_subcommands().filter(|command| !command.is_hide_set()) {
        let name = format!("{parent_name} {}", command.get_name());
        if !command.is_subcommand_required_set() {
            names.push(name.clone());
        }
        names.extend(commands_below(&name, command));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn table_has_every_route_and_command() {
        let cases = cases().unwrap();
        for route in ["GET /v1/services", "gRPC ConfigQueryRequest", "trine config list"] {
            assert!(cases.iter().any(|it| it.route == route && it.recipe.is_ok()), "{route}");
        }
    }

    #[test]
    fn route_without_a_line_fails() {
        let routes = ["GET /a", "PUT /a"].map(str::to_owned).into();
        let error = match_lines(routes, &["GET * | x=1".to_owned()]).err();
        assert_eq!(error, Some(WrongReply::new("table.txt has no line for PUT /a")));
    }
}
