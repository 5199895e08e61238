//! The command line of the binary.

mod help;

use crate::{lab, serve};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use cli::{EXIT_CODES, GlobalOptions};

const AFTER_EXIT_CODES: &str = "
`trine dev` and `trine server` exit with 0 after a clean stop, 2 if the
settings are invalid, and 130 after a second stop signal. They exit with 1 if
a restart does not help, for example on a corrupt disk or after the node was
removed from the cluster, and with 70 after an internal error or a disk
failure.

Data is written to standard output, messages to standard error. With -o json,
both are JSON.";

/// Service registry, config center and cache for Nacos and Redis clients
#[derive(Debug, Parser)]
#[command(name = "trine", version, after_help = format!("{EXIT_CODES}{AFTER_EXIT_CODES}"), propagate_version = true)]
pub(crate) struct Cli {
    #[command(flatten)]
    pub(crate) global: GlobalOptions,
    #[command(subcommand)]
    pub(crate) command: Command,
}

/// Commands of the binary.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Start a cluster on loopback to try out, without a login
    ///
    /// It also accepts the settings that `trine server --help` lists, but no settings file.
    Dev(serve::Dev),
    /// Run a node
    Server(serve::Server),
    /// Watch the protocols at work, and break them
    #[command(subcommand)]
    Lab(lab::Verb),
    /// Commands for a running server.
    #[command(flatten)]
    Client(cli::Command),
}

/// Definition of the command line, with its complete help.
pub(crate) fn program() -> clap::Command {
    help::complete(Cli::command())
}

/// Parses the arguments of this process.
pub(crate) fn parse() -> Result<Cli, clap::Error> {
    Cli::from_arg_matches(&program().try_get_matches()?)
}

/// Whether a command line that cannot be parsed contains `-o json`, in any spelling.
pub(crate) fn asks_for_json(words: impl Iterator<Item = std::ffi::OsString>) -> bool {
    let words: Vec<_> = words.take_while(|word| word != "--").collect();
    let is_joined = |word| ["-ojson", "-o=json", "--output=json"].iter().any(|it| word == it);
    words.iter().any(is_joined)
        || words
            .windows(2)
            .any(|pair| (pair[0] == "-o" || pair[0] == "--output") && pair[1] == "json")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::error::ErrorKind;

    #[test]
    fn command_line_definition_is_consistent() {
        program().debug_assert();
    }

    #[test]
    fn invalid_arguments_are_usage_errors() {
        let table = [
            (&["trine"][..], ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand),
            (&["trine", "confg", "list"], ErrorKind::InvalidSubcommand),
            (&["trine", "config", "get"], ErrorKind::MissingRequiredArgument),
            (&["trine", "config", "get", "app", "--grup", "x"], ErrorKind::UnknownArgument),
            (&["trine", "config", "put", "app", "--if-md5", "abc"], ErrorKind::ValueValidation),
            (&["trine", "lab", "heal", "n1"], ErrorKind::MissingRequiredArgument),
            (&["trine", "server", "--consensus", "vr"], ErrorKind::InvalidValue),
            (&["trine", "status", "-o", "xml"], ErrorKind::InvalidValue),
            (&["trine", "--server", "ftp://h", "status"], ErrorKind::ValueValidation),
            (&["trine", "--timeout", "10", "status"], ErrorKind::ValueValidation),
        ];
        for (line, kind) in table {
            let error = Cli::try_parse_from(line).expect_err("it is wrong");
            assert_eq!(error.kind(), kind, "{line:?}");
            assert_eq!(error.exit_code(), 2, "{line:?}");
        }
    }

    #[test]
    fn every_command_parses() {
        let lines = [
            "server --consensus paxos",
            "dev --consensus zab",
            "status",
            "health",
            "health --live --listen-api 0.0.0.0:9000",
            "login",
            "login dev --password-file /p",
            "logout",
            "status --server a,https://b:9000",
            "service list -n team --contains web --limit 10",
            "service list --state unhealthy --sort changed",
            "service get web -g g --clusters a,b -c bounded(500ms)",
            "service put web",
            "service delete web",
            "service watch web",
            "service history web --limit 5",
            "service subscribers web",
            "instance list web",
            "instance providers web",
            "instance get web 10.0.0.1:8080",
            "instance put web 10.0.0.1:8080 --once --weight 2 -m zone=a -m b=c=d",
            "instance register web 10.0.0.1:8080 --once",
            "instance put db 10.0.0.1:3306 --persistent",
            "instance delete web 10.0.0.1:8080 --cluster c",
            "instance deregister web 10.0.0.1:8080",
            "instance enable web 10.0.0.1:8080",
            "instance disable web 10.0.0.1:8080 --cluster c",
            "instance weight web 10.0.0.1:8080 0.5",
            "instance metadata web 10.0.0.1:8080 zone=a b=c=d",
            "instance watch web",
            "instance history web [::1]:80",
            "drain web 10.0.0.1:8080 --settle 40s --timeout 60s",
            "config list",
            "config get app",
            "config put app file.yaml --type yaml --if-md5 0cc175b9c0f1b6a831c399e269772661",
            "config apply a.yaml b.json --remove c -g g --plan plan.json",
            "config plan a.yaml --remove c",
            "config list --listeners",
            "config get app --at 2026-11-21T03:44:55Z",
            "config listeners app -g g",
            "config export -g g --contains a backup.zip",
            "config import backup.zip --policy overwrite",
            "config gray list app",
            "config gray put app file.yaml --ips 10.0.0.1,10.0.0.2",
            "config gray put app --tag blue --content x",
            "config gray delete app --tag blue",
            "config gray publish app",
            "config delete app",
            "config rollout status app --wait",
            "lock acquire job --ttl 10s --wait 1m --owner me",
            "lock release job 41",
            "lock release job --force",
            "lock list --contains jo",
            "lock get job",
            "lock run job --ttl 10s -- make -C /tmp all",
            "config watch app --content",
            "config history app --revision 12",
            "ns list",
            "ns get team",
            "ns put team --name Team --description d",
            "ns consistency team auto(2s,50ms)",
            "ns delete team",
            "ns history team",
            "whoami",
            "login --sso",
            "token create ci --role developer --expires 90d",
            "token list",
            "token revoke ci",
            "user list --contains o --limit 10",
            "user anonymous",
            "user reset --data d --password-file /p",
            "user put orders --password-file /p",
            "user delete orders",
            "user password --old-password-file /o --password-file /p",
            "role list",
            "role grant developer orders",
            "role revoke developer orders",
            "role delete developer",
            "permission list",
            "permission grant developer public:*:* rw",
            "permission revoke developer public:*:* rw",
            "cluster members",
            "cluster join-token --ttl 2h --reusable",
            "cluster join-token list",
            "cluster join-token revoke 0123456789abcdef",
            "cluster remove n7",
            "cluster transfer-leader n7",
            "cluster verify --fix",
            "cluster agreement --since 2026-11-21T03:44:55Z",
            "cluster load --since 2026-11-21T03:44:55Z",
            "backup create trine.backup -c stale",
            "backup verify trine.backup",
            "backup create dir --follow --interval 5m --encrypt-to age1a,age1b",
            "backup unfollow",
            "backup restore trine.backup --data /var/lib/trine",
            "explain instance web 10.0.0.1:8080",
            "explain config app",
            "explain lock job",
            "audit --actor ann --action config. --result denied --before 7",
            "events --since 2026-11-21T03:44:55Z",
            "migrate nacos://nacos@10.0.0.1:8848 --yes --overwrite --source-password-file /p",
            "migrate nacos://10.0.0.1 --follow",
            "migrate nacos.sql --utc-offset +08:00 --dry-run",
            "migrate status nacos://nacos@10.0.0.1",
            "reload",
            "lab serve --listen 127.0.0.1:0",
            "lab faults",
            "lab cut n1 n2 --one-way",
            "lab split n1 n2",
            "lab heal",
            "lab heal n1 n2",
            "openapi",
            "completion zsh",
            "-o json --server h:1 --token-file f status",
            "status -o json --server h:1 --timeout 3s",
            "--server https://h --ca-file ca status --client-cert c --client-key k",
        ];
        for line in lines {
            let words = std::iter::once("trine").chain(line.split(' '));
            Cli::try_parse_from(words).unwrap_or_else(|error| panic!("{line}: {error}"));
        }
    }

    #[test]
    fn dev_help_shows_defaults_of_dev() {
        let mut cli = program();
        let dev = cli.find_subcommand_mut("dev").expect("a command");
        let help = dev.render_help().to_string();
        let help = help.split_whitespace().collect::<Vec<_>>().join(" ");
        for default in ["keep it in memory", "127.0.0.1:8848", "127.0.0.1:7848", "off", "warn"] {
            assert!(help.contains(&format!("[default: {default}]")), "{default}: {help}");
        }
        for default in ["[::]:", "trine-data", "[default: on]", "[default: info]"] {
            assert!(!help.contains(default), "{default}: {help}");
        }
    }
}
