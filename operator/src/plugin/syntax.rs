//! The grouped help, and the position of the plugin's options in a command line.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::CommandFactory as _;

use super::Cli;

const EXAMPLES: &str = "\
Examples:
  kubectl xmpp status                       Show the health of the cluster
  kubectl xmpp web                          Open the web pages
  kubectl xmpp user add juliet              Add a user
  kubectl xmpp room list -n chat            List the rooms of the cluster in namespace chat
  kubectl xmpp import ./prosody --dry-run   Test an import of a local directory
  kubectl xmpp backup add                   Start a backup now
";

const GROUPS: [(&str, &[&str]); 4] = [
    (
        "Cluster",
        &[
            "status",
            "web",
            "bridge",
            "app",
            "federation",
            "transfer-leader",
        ],
    ),
    (
        "Users and data",
        &[
            "user", "group", "room", "pubsub", "announce", "import", "backup", "store", "erasure",
            "abuse",
        ],
    ),
    (
        "Troubleshooting",
        &["doctor", "plan", "report", "check-rollback"],
    ),
    ("Other", &["completions"]),
];

/// The command line with its grouped help.
pub(super) fn command() -> clap::Command {
    let command = Cli::command();
    let mut help = format!("{{about}}\n\n{EXAMPLES}\nUsage: {{usage}}\n");
    for (heading, names) in GROUPS {
        let _ = writeln!(help, "\n{heading}:");
        for one in names.iter().filter_map(|it| command.find_subcommand(it)) {
            let about = one.get_about().cloned().unwrap_or_default();
            let _ = writeln!(help, "  {:<17}{about}", one.get_name());
        }
    }
    command.help_template(help + "\nOptions:\n{options}\n")
}

/// Moves the plugin's own options before the subcommand, which may pass everything after it to
/// `xmpp`.
pub(super) fn options_first(arguments: &[OsString]) -> Vec<OsString> {
    let command = Cli::command();
    let longs: Vec<_> = command
        .get_arguments()
        .filter_map(|it| Some(format!("--{}", it.get_long()?)))
        .collect();
    let shorts: Vec<_> = command
        .get_arguments()
        .filter_map(|it| Some(format!("-{}", it.get_short()?)))
        .collect();
    let mut words = arguments.iter().cloned();
    let mut first = Vec::from_iter(words.next());
    let mut rest = Vec::new();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy().into_owned();
        let name = text.split('=').next().unwrap_or_default();
        if text == "--" {
            rest.push(word);
            break;
        } else if longs.contains(&text) || shorts.contains(&text) {
            match words.next() {
                Some(value) => first.extend([word, value]),
                None => rest.push(word),
            }
        } else if longs.iter().any(|it| it == name) || shorts.iter().any(|it| text.starts_with(it))
        {
            first.push(word);
        } else {
            rest.push(word);
        }
    }
    first.into_iter().chain(rest).chain(words).collect()
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::plugin::{Command, Output};

    fn parse(line: &str) -> Result<Cli, clap::Error> {
        let words: Vec<_> = line.split(' ').map(OsString::from).collect();
        Cli::try_parse_from(options_first(&words))
    }

    #[test]
    fn the_help_lists_every_command_after_the_examples() {
        let help = command().render_help().to_string();
        for one in command().get_subcommands() {
            let line = format!("\n  {} ", one.get_name());
            assert!(help.find(&line) > help.find("Examples:"), "{line}: {help}");
        }
    }

    #[test]
    fn only_the_options_of_the_plugin_are_taken_from_a_passed_command() {
        for (line, sent) in [
            ("k user remove ann -n chat --yes -ojson", "remove ann --yes"),
            ("k -o json user --help --namespace=chat", "--help"),
            ("k user -nchat show --output json -- -n", "show -- -n"),
        ] {
            let cli = parse(line).expect(line);
            assert_eq!(
                (cli.target.namespace.as_deref(), cli.output),
                (Some("chat"), Output::Json)
            );
            assert!(
                matches!(cli.command, Command::User(it) if it.arguments.join(" ") == sent),
                "{line}"
            );
        }
    }

    #[test]
    fn a_local_backup_needs_exactly_one_kind_of_encryption() {
        for (line, is_valid) in [
            ("k backup add", true),
            ("k backup add f --recipient a --recipient b", true),
            ("k backup add f", false),
            ("k backup add --recipient a", false),
            ("k backup add f --recipient a --passphrase-file p", false),
        ] {
            assert_eq!(parse(line).is_ok(), is_valid, "{line}");
        }
    }
}
