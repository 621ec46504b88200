//! The grouped help, and the position of the plugin's options in a command line.

use std::ffi::OsString;
use std::fmt::Write as _;

use clap::{Arg, CommandFactory as _};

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
pub fn command() -> clap::Command {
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
    let mut words = arguments.iter().cloned();
    let mut first = Vec::from_iter(words.next());
    let mut rest: Vec<OsString> = Vec::new();
    while let Some(word) = words.next() {
        let text = word.to_string_lossy().into_owned();
        if text == "--" {
            rest.push(word);
            break;
        }

        let subcommand = rest.iter().find_map(|it| command.find_subcommand(it));
        let subcommand = subcommand.map_or("", clap::Command::get_name);
        let mut options = command
            .get_arguments()
            .filter(|it| !is_taken(subcommand, it));
        match options.find_map(|it| value_of(it, &text)) {
            Some(Value::Included) => first.push(word),
            Some(Value::Follows) => match words.next() {
                Some(value) => first.extend([word, value]),
                None => rest.push(word),
            },
            None => rest.push(word),
        }
    }
    first.into_iter().chain(rest).chain(words).collect()
}

/// Whether a subcommand has an option of its own with the same name.
fn is_taken(subcommand: &str, option: &Arg) -> bool {
    (subcommand, option.get_long()) == ("app", Some("user"))
}

/// Where the value of an option is.
enum Value {
    /// In the same word, or the option needs none.
    Included,
    /// In the next word.
    Follows,
}

/// Where the option's value is, if `word` names the option.
fn value_of(option: &Arg, word: &str) -> Option<Value> {
    let long = option.get_long().map(|it| format!("--{it}"));
    let short = option.get_short().map(|it| format!("-{it}"));
    let after = |name: &Option<String>| word.strip_prefix(name.as_deref()?);

    match (after(&long), after(&short)) {
        (Some(""), _) if option.is_require_equals_set() => Some(Value::Included),
        (Some(""), _) | (_, Some("")) => Some(Value::Follows),
        (Some(rest), _) | (_, Some(rest)) if rest.starts_with('=') => Some(Value::Included),
        // Only -n and -o, because the ID of a message may begin with -s.
        (_, Some(_)) if option.is_global_set() => Some(Value::Included),
        _ => None,
    }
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
    fn the_options_of_kubectl_are_passed_to_it_and_take_none_from_a_subcommand() {
        for (line, for_kubectl, sent) in [
            ("k app add a --user bot", "", "add a --user bot"),
            (
                "k --user me apps set a --user=bot",
                "--user=me",
                "set a --user=bot",
            ),
            ("k user add app --user me", "--user=me", "add app"),
            ("k abuse x --id -s1 -s h", "--server=h", "x --id -s1"),
            (
                "k user --insecure-skip-tls-verify list --request-timeout 1m2s",
                "--insecure-skip-tls-verify=true --request-timeout=62000ms",
                "list",
            ),
            (
                "k user list --as-group a --as=b --as-group=c --assume",
                "--as=b --as-group=a --as-group=c",
                "list --assume",
            ),
        ] {
            let cli = parse(line).expect(line);
            let (Command::App(passed) | Command::User(passed) | Command::Abuse(passed)) =
                cli.command
            else {
                panic!("{line}");
            };
            let given = cli.target.connection.arguments().join(" ".as_ref());
            assert_eq!(given, for_kubectl, "{line}");
            assert_eq!(passed.arguments.join(" "), sent, "{line}");
        }
    }

    #[test]
    fn no_other_passed_command_has_an_option_of_kubectl() {
        let command = Cli::command();
        let reference = include_str!("../../../docs/reference/commands.md");
        let mut shared = Vec::new();
        for section in reference.split("\n#") {
            let title = section.trim_start_matches('#').strip_prefix(" xmpp ");
            let noun = title.and_then(|it| it.split_whitespace().next());
            let Some(passed) = noun.and_then(|it| command.find_subcommand(it)) else {
                continue;
            };
            if !passed.get_arguments().any(Arg::is_trailing_var_arg_set) {
                continue;
            }

            let is_listed = |long| {
                [' ', '`']
                    .iter()
                    .any(|end| section.contains(&format!("`--{long}{end}")))
            };
            let options = command.get_arguments().filter(|it| !it.is_global_set());
            let options = options.filter(|it| it.get_long().is_some_and(is_listed));
            shared.extend(options.map(|it| is_taken(passed.get_name(), it)));
        }
        assert!(!shared.is_empty() && !shared.contains(&false), "{shared:?}");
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
