//! `trine lab list`, `run` and `compare`. They run the simulator in this process, and need no
//! server.

mod comparison;
pub(crate) mod faults;

use crate::{
    output::{self, Format, Rows},
    problem::{Exit, Failure},
};
use base::Engine;
use clap::{
    Args, Subcommand, ValueEnum,
    builder::{PossibleValuesParser, TypedValueParser},
};
use lab::{Comparison, Network, Progress, STORIES, Story, TEXT_BYTES_MAX, Trace, trace::Text};
use std::{
    fs,
    io::Read,
    path::{Path, PathBuf},
};

/// The page of the lab as one file, and the place in it for the traces.
const PAGE: &str = include_str!("../../../../../web/dist/standalone.html");
const DATA_MARKER: &str = "__LAB_DATA__";
/// Maximum number of further seeds that `--find-seed` tries.
const SEEDS_TRIED_MAX: u64 = 300;

/// Commands for stories in the simulator.
#[derive(Debug, Subcommand)]
pub enum StoryVerb {
    /// List the stories that come with Trine
    List {
        /// Language of the titles
        #[arg(long, default_value = "en")]
        lang: Language,
    },
    /// Play a story in the simulator. Exits with 1 if a recorded outcome or a checker fails
    Run(RunArgs),
    /// Run one register through each protocol under the same faults
    Compare(CompareArgs),
}

/// Arguments of `trine lab run`.
#[derive(Debug, Args)]
pub struct RunArgs {
    /// Name of a story of `trine lab list`, or a file
    #[arg(value_name = "NAME|FILE")]
    story: String,
    /// Use this seed instead of the story's own. Recorded outcomes may then differ
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Replay the steps with this consensus engine, without captions and recorded outcomes. Only
    /// the checkers judge the run
    #[arg(long, value_name = "ENGINE", conflicts_with = "record")]
    #[arg(value_parser = PossibleValuesParser::new(Engine::ALL.map(Engine::name)).try_map(|name| name.parse::<Engine>()))]
    consensus: Option<Engine>,
    /// Try up to 300 further seeds, until the story succeeds with one
    #[arg(long)]
    find_seed: bool,
    /// Write the outcomes of this run into the story's file, instead of comparing them
    #[arg(long)]
    record: bool,
    #[command(flatten)]
    view: ViewOptions,
}

/// Arguments of `trine lab compare`.
#[derive(Debug, Args)]
pub struct CompareArgs {
    /// Number of nodes: 3, 5 or 7
    #[arg(long, default_value_t = 5, value_name = "N")]
    nodes: usize,
    /// Time of a message: 0.5 ms in a lan, 30 ms in a wan
    #[arg(long, default_value = "lan", value_parser = ["lan", "wan"])]
    network: String,
    /// Also print Raft with the stale-read fallback, which applies to reads without a consistency
    /// level
    #[arg(long)]
    stale_reads: bool,
    #[command(flatten)]
    view: ViewOptions,
}

#[derive(Debug, Args)]
struct ViewOptions {
    /// Also write a page that plays the result in a browser, without a server
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
    /// Language of the captions
    #[arg(long, default_value = "en")]
    lang: Language,
}

/// Language of captions.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum Language {
    /// English
    En,
    /// Chinese
    Zh,
}

impl Language {
    fn of(self, text: &Text) -> &str {
        match self {
            Self::En => &text.en,
            Self::Zh => &text.zh,
        }
    }
}

pub(crate) fn run(format: Format, verb: StoryVerb) -> Result<(), Failure> {
    match verb {
        StoryVerb::List { lang } => {
            let stories: Vec<_> = STORIES.iter().map(lab::StoryFile::summary).collect();
            output::write(format, &stories, || {
                let mut rows = Rows::new(&["STORY", "GROUP", "TITLE"]);
                for story in &stories {
                    rows.push([story.story, story.group, lang.of(&story.title)].map(str::to_owned));
                }
                rows
            });
            Ok(())
        }
        StoryVerb::Run(args) => play(format, &args),
        StoryVerb::Compare(args) => compare(format, &args),
    }
}

fn play(format: Format, args: &RunArgs) -> Result<(), Failure> {
    let (mut story, file) = load(&args.story)?;
    if let Some(engine) = args.consensus {
        story = story.replayed_with(engine).map_err(|error| {
            Failure::usage("nothing was played", error.to_string(), "remove --consensus")
        })?;
    }
    if let Some(seed) = args.seed {
        story = story.with_seed(seed);
    }
    if args.record && file.is_none() {
        let next = format!(
            "save it first: trine lab run {} -o json | jq -r .text > my.txt",
            edge::shell_word(&args.story)
        );
        return Err(Failure::usage(
            "nothing was recorded",
            "this story is part of the program",
            next,
        ));
    }
    let story = if args.record { story.without_outcomes() } else { story };
    let mut trace = story.play();
    let first = trace.seed;
    let seeds = (1..=SEEDS_TRIED_MAX).map(|later| first.wrapping_add(later));
    if args.find_seed && !trace.failures.is_empty() {
        let mut traces = seeds.map(|seed| story.clone().with_seed(seed).play());
        trace = traces.find(|trace| trace.failures.is_empty()).unwrap_or(trace);
    }
    match format {
        Format::Json => output::json_line(&trace),
        Format::Table => print_trace(&trace, args.view.lang),
    }
    if args.consensus.is_some() && trace.text.contains("\nnot within ") {
        output::message(
            "note: `not within` is not a failure. The steps were written for one run of one engine, \
             and another engine may send other messages or elect another leader.",
        );
    }
    if let Some(path) = &args.view.html {
        write_page(path, std::slice::from_ref(&trace), None)?;
    }
    let next = match args.consensus {
        Some(_) => "if a checker has failed, report this as a bug, with the output of -o json",
        None => "correct the story; if the new outcomes are right, run it with --record",
    };
    require_success("the story has failed", &trace.failures, next)?;
    file.filter(|_| args.record).map_or(Ok(()), |file| write_file(file, &trace.text))
}

/// A story of the program has priority, so a file with its name needs a path such as `./election`.
fn load(name: &str) -> Result<(Story, Option<&Path>), Failure> {
    let path = Path::new(name);
    let unknown = match lab::find_story(name) {
        Ok(story) => return Ok((story, None)),
        Err(unknown) => unknown,
    };
    if !name.contains(['/', '.']) && !path.exists() {
        let next = "`trine lab list` shows all stories";
        return Err(Failure::new(
            Exit::NotFound,
            "not-found",
            "nothing was played",
            unknown.to_string(),
            next,
        ));
    }
    let mut bytes = Vec::new();
    // One byte more than the limit, so that the parser sees that the text is too long.
    let read = fs::File::open(path)
        .and_then(|file| file.take(TEXT_BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    let text = match read {
        // The limit may have split a character.
        Ok(size) if size > TEXT_BYTES_MAX => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        read => read.and_then(|_| files::decode(&bytes)),
    };
    let text = text.map_err(|error| file_error("the story cannot be read", path, &error))?;
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let story = Story::parse(&stem, &text).map_err(|error| {
        let next = "correct the line; the manual lists all steps in protocols/stories.md";
        Failure::new(Exit::Usage, "invalid", "the story has a mistake", error.to_string(), next)
            .at(name)
    })?;
    Ok((story, Some(path)))
}

fn print_trace(trace: &Trace, lang: Language) {
    let line = |text: String| output::line(&text);
    line(format!("{} (seed {})", lang.of(&trace.title), trace.seed));
    for step in &trace.steps {
        output::line("");
        step.lines.iter().for_each(|text| line(format!("            {text}")));
        line(format!("{:>10}  {}", step.at, lang.of(&step.say)));
        step.note.iter().for_each(|note| line(format!("            {}", lang.of(note))));
    }
}

fn compare(format: Format, args: &CompareArgs) -> Result<(), Failure> {
    let network = if args.network == "wan" { Network::Wan } else { Network::Lan };
    let comparison = match Comparison::recorded(args.nodes, network) {
        Some(recorded) => recorded,
        None => Comparison::run(args.nodes, network, &|it| print_progress("measuring", it))
            .map_err(|why| Failure::usage("nothing was compared", why, "correct --nodes"))?,
    };
    match format {
        Format::Json => output::json(&comparison),
        Format::Table => comparison::print(&comparison, args.stale_reads, args.view.lang),
    }
    if let Some(path) = &args.view.html {
        let traces = comparison.traces(&|it| print_progress("recording the page", it));
        write_page(path, &traces, Some(&comparison))?;
    }
    require_success(
        "some runs have failed",
        &comparison.failures,
        "report this as a bug, with the output of -o json",
    )
}

/// Prints a line for each tenth of the runs.
fn print_progress(task: &str, Progress { done, total }: Progress) {
    if done.is_multiple_of(total.div_ceil(10)) || done == total {
        output::message(&format!("{task}: {done} of {total} runs"));
    }
}

fn require_success(what: &str, failures: &[String], next: &str) -> Result<(), Failure> {
    if failures.is_empty() {
        return Ok(());
    }
    Err(Failure::new(Exit::Failed, "story-failed", what, failures.join("; "), next))
}

fn write_page(
    path: &Path,
    traces: &[Trace],
    comparison: Option<&Comparison>,
) -> Result<(), Failure> {
    let data = serde_json::json!({ "traces": traces, "comparison": comparison });
    // A caption must not end the script element that holds the data.
    write_file(path, &PAGE.replacen(DATA_MARKER, &data.to_string().replace('<', "\\u003c"), 1))
}

fn write_file(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(|error| file_error("the file was not written", path, &error))
}

fn file_error(what: &str, path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(
        Exit::Failed,
        "file",
        what,
        format!("{}: {error}", path.display()),
        "check the path",
    )
}
