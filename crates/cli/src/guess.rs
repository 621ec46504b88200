//! Corrects guessed commands before they are parsed: plurals, synonyms, and a verb before its noun.
//!
//! A corrected command runs only if it lists, shows or adds. For any other, the error names the
//! right command, so a guess never changes or deletes existing data. Errors repeat no argument,
//! since an argument may be a secret.

use std::ffi::OsString;
use std::path::Path;

use clap::Command;
use xmpp_admin::nearest::is_typo;

use crate::Failure;

/// The arguments with the real names of commands. Unknown words are left to clap, which suggests
/// similar ones.
pub(crate) fn corrected(root: &Command, arguments: &[OsString]) -> Result<Vec<OsString>, Failure> {
    let mut line = arguments.to_vec();
    let mut positions = leading_words(root, &line);
    let text = |word: &OsString| word.to_string_lossy().into_owned();
    if let Some(&first) = positions.first()
        && line[first] == "help"
    {
        line.remove(first);
        line.push("--help".into());
        positions = leading_words(root, &line);
    }
    let mut is_guess = false;
    if let [verb, noun, ..] = positions[..]
        && standard_verb(&text(&line[verb])).is_some()
        && root.find_subcommand(&line[verb]).is_none()
        && meant(root, &text(&line[noun])).is_some_and(Command::has_subcommands)
    {
        line.swap(verb, noun);
        is_guess = true;
    }

    let mut command = root;
    let mut path = root.get_name().to_owned();
    let mut end = 0;
    for &position in &positions {
        let word = text(&line[position]);
        let is_last = positions.last() == Some(&position);
        let mut next = command.find_subcommand(&word);
        if next.is_none() {
            // `xmpp user add list` names a user, and `xmpp backup info` may name a directory.
            let is_value = command.get_positionals().any(|it| it.get_id() != "domain")
                && Path::new(&word).exists();
            if is_value || (!command.has_subcommands() && positions.get(1) != Some(&position)) {
                break;
            }
            if word == "help" {
                line[position] = "--help".into();
                break;
            }
            let verb = standard_verb(&word);
            let unknown = |fix| Failure::Misuse {
                message: format!("`{path} {word}` is not a command"),
                fix,
            };
            if let Some(fix) = hint(&path, verb.unwrap_or(&word)) {
                return Err(unknown(fix.to_owned()));
            }
            next = meant(command, &word);
            if next.is_none()
                && path == "xmpp domain"
                && let Some(similar) = similar(command, &word)
            {
                return Err(Failure::Misuse {
                    message: "unknown command; nothing was changed".to_owned(),
                    fix: format!(
                        "did you mean `{path} {similar}`? To use that word as the node's domain, run `{path} -- <domain>`"
                    ),
                });
            }
            if next.is_none() && verb.is_some() && root.get_name() == "xmpp" {
                return Err(unknown(format!(
                    "run `{path} --help` for usage and examples"
                )));
            }
            if path == "xmpp invite" {
                return Err(Failure::Misuse {
                    message: "`xmpp invite` invites a host to the cluster, and takes no name"
                        .to_owned(),
                    fix: "to invite a person, use `xmpp user invite`".to_owned(),
                });
            }
            is_guess |= next.is_some();
        }
        let Some(mut next) = next else { break };
        if is_guess {
            // As in `kubectl get`, no name means all.
            if next.get_name() == "show" && is_last && next.get_positionals().next().is_some() {
                next = command.find_subcommand("list").unwrap_or(next);
            }
            line[position] = next.get_name().into();
        }
        path = format!("{path} {}", next.get_name());
        (command, end) = (next, position);
    }

    if path == "xmpp import" && line.iter().any(|it| it == "--dry-run" || it == "--force") {
        return Err(Failure::Misuse {
            message: "`xmpp import` converts only lists of Call Bridges".to_owned(),
            fix: IMPORTS.to_owned(),
        });
    }
    let wants_help = line
        .iter()
        .take_while(|it| *it != "--")
        .any(|it| it == "--help" || it == "-h");
    if !is_guess || wants_help || SAFE.contains(&command.get_name()) {
        return Ok(line);
    }
    if let Some(list) = meant(command, "list").filter(|_| positions.last() == Some(&end)) {
        line.insert(end + 1, list.get_name().into());
        return Ok(line);
    }
    Err(Failure::Misuse {
        message: "unknown command; nothing was changed".to_owned(),
        fix: format!("did you mean `{path}`? Run `{path} --help` for details"),
    })
}

/// The indexes of the words before the first option that is not global.
fn leading_words(root: &Command, line: &[OsString]) -> Vec<usize> {
    let mut positions = Vec::new();
    let mut words = line
        .iter()
        .map(|it| it.to_string_lossy())
        .enumerate()
        .skip(1);
    while let Some((position, word)) = words.next() {
        if !word.starts_with('-') {
            positions.push(position);
            continue;
        }
        // All global options have a value, either attached or in the next word.
        let attached = root
            .get_arguments()
            .find_map(|it| match word.strip_prefix("--") {
                Some(long) => long
                    .strip_prefix(it.get_long()?)
                    .filter(|rest| rest.is_empty() || rest.starts_with('=')),
                None => word.strip_prefix('-')?.strip_prefix(it.get_short()?),
            });
        match attached {
            Some("") => _ = words.next(),
            Some(_) => {}
            None => break,
        }
    }
    positions
}

/// The subcommand that a word most likely means.
fn meant<'a>(command: &'a Command, word: &str) -> Option<&'a Command> {
    let verb = standard_verb(word);
    let related = match verb {
        Some("list") => Some("show"),
        Some("show") => Some("list"),
        _ => None,
    };
    // Where a value may follow instead, as in `xmpp backup keys`, only verbs are guessed.
    let takes_value = command.get_positionals().next().is_some();
    let singular = word.strip_suffix('s').filter(|_| !takes_value);
    let synonym = look_up(SYNONYMS, word).or_else(|| look_up(SYNONYMS, singular?));
    [Some(word), verb, related, singular, synonym]
        .into_iter()
        .flatten()
        .find_map(|it| command.find_subcommand(it))
}

/// The subcommand that a word without a dot is a typo of.
fn similar<'a>(command: &'a Command, word: &str) -> Option<&'a str> {
    let word = word.to_lowercase();
    let mut names = command.get_subcommands().map(Command::get_name);
    let is_near = |it: &str| !word.contains('.') && (word == it || is_typo(&word, it));
    // Too many real names resemble a short synonym.
    let is_near_synonym = |words: &str| words.split(' ').any(|it| it.len() > 4 && is_near(it));
    names.find(|name| is_near(name)).or_else(|| {
        let (verb, _) = VERBS.iter().find(|(_, words)| is_near_synonym(words))?;
        command.find_subcommand(verb).map(Command::get_name)
    })
}

fn standard_verb(word: &str) -> Option<&'static str> {
    look_up(VERBS, word)
}

fn look_up(table: &[(&'static str, &str)], word: &str) -> Option<&'static str> {
    let row = table
        .iter()
        .find(|(_, words)| words.split(' ').any(|it| it == word));
    row.map(|(name, _)| *name)
}

fn hint(path: &str, word: &str) -> Option<&'static str> {
    let mut rows = HINTS.iter().filter(|(parent, ..)| *parent == path);
    rows.find_map(|(_, words, fix)| look_up(&[(*fix, *words)], word))
}

/// The commands that a guess may run.
const SAFE: [&str; 5] = ["list", "show", "status", "doctor", "add"];

const VERBS: &[(&str, &str)] = &[
    ("list", "list ls"),
    ("show", "show get describe info status inspect view"),
    ("add", "add create register"),
    ("set", "set edit update modify change configure"),
    ("remove", "remove delete del rm destroy drop unregister"),
];

const SYNONYMS: &[(&str, &str)] = &[
    ("user", "account"),
    ("app", "application api bot hook webhook"),
    ("announce", "announcement broadcast"),
    ("room", "muc channel"),
    ("domain", "vhost"),
    ("federation", "s2s federate"),
    ("callbridge", "component"),
    ("cluster", "node member peer"),
    ("store", "database db storage"),
    ("certs", "cert certificate tls"),
    ("doctor", "check diagnose health"),
    ("completions", "completion"),
    ("enable", "start"),
    ("disable", "stop"),
    ("initialize", "init"),
    ("password", "passwd"),
];

/// Typos of `list` and `show`, for commands where clap would accept them as a domain or file name.
const MISSPELLED: &str = "lst lis lsit lits ilst lists shw sho shwo sohw";

/// Guesses without an equivalent below the same command: that command, the guessed words, and the
/// fix.
const HINTS: &[(&str, &str, &str)] = &[
    (
        "xmpp",
        "export",
        "use `xmpp data export` for XEP-0227 files, or `xmpp backup` for a complete backup",
    ),
    ("xmpp", "migrate", IMPORTS),
    (
        "xmpp domain",
        "all new rename enable disable hlep",
        "run `xmpp domain --help`",
    ),
    ("xmpp", "adduser useradd", "use `xmpp user add`"),
    ("xmpp", "deluser userdel", "use `xmpp user remove`"),
    (
        "xmpp",
        "passwd password",
        "use `xmpp user password`, or `xmpp web set` for a web account",
    ),
    (
        "xmpp",
        "conference conferences",
        "use `xmpp jitsi list`, or `xmpp room list` for chat rooms",
    ),
    ("xmpp", "restart", "run `xmpp disable`, then `xmpp enable`"),
    (
        "xmpp",
        "log logs",
        "run `journalctl --unit 'xmpp-node@*'`, or read log/xmpp-node.log in the node directory if systemd is not used; on Kubernetes, run `kubectl logs <pod>`",
    ),
    (
        "xmpp",
        "config configuration settings",
        "run `xmpp` without a command to see the main settings; to change them, edit node.toml in the node directory (default: /var/lib/xmpp), or the XmppCluster on Kubernetes",
    ),
    ("xmpp", "version", "use `xmpp --version`"),
    ("xmpp abuse", "list show", "use `xmpp abuse top`"),
    (
        "xmpp backup",
        MISSPELLED,
        "use `xmpp backup list` or `xmpp backup show`",
    ),
    ("xmpp backup", "add", "use `xmpp backup <place>`"),
    (
        "xmpp backup",
        "remove",
        "delete the file, or limit the number of backups with `xmpp backup <place> --keep <number>`",
    ),
    ("xmpp backup", "restore", "use `xmpp restore`"),
    ("xmpp certs", "list show", "use `pki list` or `pki show`"),
    (
        "xmpp chat",
        "add remove",
        "use `xmpp chat enable` or `xmpp chat disable`",
    ),
    (
        "xmpp cluster",
        "add",
        "use `xmpp init` to create a cluster, or `xmpp invite` and `xmpp join` to add a member",
    ),
    (
        "xmpp cluster",
        "set",
        "use `xmpp cluster limits` or `xmpp cluster contacts`",
    ),
    (
        "xmpp cluster",
        "members nodes peers",
        "use `xmpp cluster status`",
    ),
    (
        "xmpp domain",
        MISSPELLED,
        "use `xmpp domain list` or `xmpp domain show`",
    ),
    (
        "xmpp erasure",
        "remove",
        "to erase the data, use `xmpp erasure now`; to keep it, use `xmpp erasure cancel`",
    ),
    (
        "xmpp federation",
        "add remove allow",
        "use `xmpp federation set` with --allow or --disallow, or `xmpp federation block`",
    ),
    ("xmpp import", "prosody ejabberd users", IMPORTS),
    ("xmpp invite", "add", "use `xmpp invite`"),
    (
        "xmpp room",
        "enable disable",
        "use `xmpp room serve` or `xmpp room serve --off`",
    ),
    ("xmpp store", "set", "use `xmpp store move`"),
    ("xmpp user", "reset", "use `xmpp user reset-password`"),
    ("xmpp user", "export", "use `xmpp data export`"),
];

/// The fix for input that one of the import commands cannot read.
pub(crate) const IMPORTS: &str = "use `xmpp data import` for Prosody, ejabberd and XEP-0227 data, `xmpp user import` for name:password lines, and `xmpp import` for a list of Call Bridges";

#[cfg(test)]
mod tests {
    use clap::{CommandFactory as _, Parser as _};

    use super::*;
    use crate::{Cli, Output};

    fn words(line: &str) -> Vec<OsString> {
        format!("xmpp {line}").split(' ').map(Into::into).collect()
    }

    fn guessed(line: &str) -> Result<Vec<OsString>, Failure> {
        corrected(&Cli::command(), &words(line))
    }

    #[test]
    fn a_harmless_guess_runs() {
        for (typed, expected) in [
            ("users", "user list"),
            ("--node ls users -ojson", "--node ls user list -ojson"),
            ("get rooms", "room list"),
            ("get user ann", "user show ann"),
            ("create user ann", "user add ann"),
            ("bridges --reveal", "callbridge list --reveal"),
            ("domain --node=a ls", "domain --node=a list"),
            ("room services", "room service list"),
            ("nodes", "cluster status"),
            ("chat status", "chat show"),
            ("erasure show", "erasure list"),
            ("help user delete", "user remove --help"),
            ("init help", "init --help"),
        ] {
            assert_eq!(guessed(typed).expect(typed), words(expected));
        }
    }

    #[test]
    fn any_other_guess_names_the_command_and_no_argument() {
        for (typed, expected) in [
            ("user delete s3cr3t --yes", "user remove"),
            ("remove user s3cr3t", "user remove"),
            ("user passwd ann s3cr3t", "user password"),
            ("node remove", "cluster remove"),
            ("cluster delete", "cluster remove"),
            ("domain delete", "domain remove"),
            ("domain lst", "domain list"),
            ("domain lisr", "domain list"),
            ("domain LIST", "domain list"),
            ("domain hsow", "domain show"),
            ("domain ste", "domain set"),
            ("domain addd", "domain add"),
            ("domain rmoev", "domain remove"),
            ("domain delte", "domain remove"),
            ("domain creat", "domain add"),
            ("domain rename", "domain --help"),
            ("import folder --dry-run", "data import"),
            ("backup shwo", "backup show"),
            ("abuse ls", "abuse top"),
            ("cluster members", "cluster status"),
            ("invite create", "invite"),
            ("invite s3cr3t", "user invite"),
            ("invite user s3cr3t", "user invite"),
            ("jitsi create", "jitsi setup"),
            ("erasure rm --all", "erasure cancel"),
            ("backup create", "backup <place>"),
            ("backups s3cr3t", "backup"),
            ("import prosody", "data import"),
            ("listen show", "listen --help"),
            ("stop", "disable"),
        ] {
            let failure = guessed(typed).expect_err(typed);
            let text = failure.print(Output::Text);
            assert!(
                text.contains(&format!("`xmpp {expected}`")) && !text.contains("s3cr3t"),
                "{typed}: {text}"
            );
            assert_eq!(failure.exit_code(), 2);
        }
    }

    #[test]
    fn logs_and_configuration_have_hints() {
        for (words, expected) in [
            (["log", "logs"], ["`journalctl --unit", "`kubectl logs"]),
            (["config", "settings"], ["node.toml", "XmppCluster"]),
        ] {
            for word in words {
                let text = guessed(word).expect_err(word).print(Output::Text);
                let heading = format!("Error: `xmpp {word}` is not a command\n");
                assert!(text.starts_with(&heading), "{text}");
                assert!(expected.iter().all(|it| text.contains(it)), "{text}");
            }
        }
    }

    #[test]
    fn values_aliases_and_misspellings_are_left_to_the_parser() {
        for line in [
            "user add delete",
            "user list help",
            "domain localhost",
            "domain intranet",
            "domain li.st",
            "domain -- info",
            "domain -- shop",
            "backup keys",
            "backup -",
            "room destroy a",
            "bridge remove a",
            "stauts",
        ] {
            assert_eq!(guessed(line).expect(line), words(line));
        }
    }

    #[test]
    fn nouns_take_the_same_verbs() {
        let root = Cli::command();
        for noun in [
            "user",
            "room",
            "room service",
            "domain",
            "callbridge",
            "web",
            "jitsi",
        ] {
            for (verb, _) in VERBS {
                let found = noun
                    .split(' ')
                    .chain([*verb])
                    .try_fold(&root, |it, name| it.find_subcommand(name));
                assert!(found.is_some(), "{noun} {verb}");
            }
        }
    }

    #[test]
    fn hints_name_commands_that_exist() {
        use clap::error::ErrorKind::{InvalidSubcommand, UnknownArgument};
        let quoted = HINTS.iter().flat_map(|(.., fix)| fix.split('`'));
        for line in quoted.filter(|it| it.starts_with("xmpp ")) {
            let kind = Cli::try_parse_from(line.split(' '))
                .err()
                .map(|it| it.kind());
            assert!(
                !matches!(kind, Some(InvalidSubcommand | UnknownArgument)),
                "{line}"
            );
        }
    }
}
