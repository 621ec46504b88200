//! Every command line of the previous release can still be typed. New commands and flags may be
//! added.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use regex::Regex;

use super::{PREVIOUS, printed, program, released};

/// The arguments, flags and environment variables of each command.
type Commands = BTreeMap<String, BTreeSet<String>>;

#[test]
fn no_command_or_flag_is_lost() -> Result<()> {
    let now = commands()?;
    let text = fs::read_to_string(released(PREVIOUS).join("commands.txt"))?;
    for line in text.lines() {
        let (name, taken) = line.split_once(": ").context("a name")?;
        let now = now.get(name).with_context(|| format!("no {name}"))?;
        let lost: Vec<_> = taken
            .split(", ")
            .filter(|one| !now.contains(*one))
            .collect();
        ensure!(lost.is_empty(), "{name} lost {lost:?}, and has {now:?}");
    }
    Ok(())
}

/// The aliases have no manual pages.
#[test]
fn the_aliases_of_verbs_are_kept() -> Result<()> {
    for alias in [
        "pki inspect",
        "xmpp acme status",
        "xmpp group create",
        "xmpp jitsi conferences",
        "xmpp jitsi status",
        "xmpp pubsub create",
        "xmpp room create",
        "xmpp room destroy",
        "xmpp store status",
    ] {
        let (name, words) = alias.split_once(' ').context("a verb")?;
        let mut help = Command::new(program(name)?);
        printed(help.args(words.split(' ')).arg("--help"))?;
    }
    Ok(())
}

/// Reads the manual pages of all commands. They do not name environment variables, so those are
/// taken from `--help`.
fn commands() -> Result<Commands> {
    let pages = tempfile::tempdir()?;
    printed(Command::new(program("xmpp")?).arg("man").arg(pages.path()))?;
    for name in ["xmpp-node", "callbridge"] {
        let page = printed(Command::new(program(name)?).arg("man"))?;
        fs::write(pages.path().join(name).with_extension("1"), page)?;
    }
    let mut commands = Commands::new();
    for page in fs::read_dir(pages.path())? {
        let page = page?.path();
        let name = page.file_stem().context("a name")?.to_string_lossy();
        commands.insert(name.into_owned(), taken(&fs::read_to_string(&page)?)?);
    }
    let variable = Regex::new(r"\[env: \w+")?;
    for name in ["xmpp", "xmpp-node", "callbridge"] {
        let help = printed(
            Command::new(program(name)?)
                .arg("--help")
                .env("COLUMNS", "10000"),
        )?;
        let variables = variable
            .find_iter(&help)
            .map(|one| format!("{}]", one.as_str()));
        commands
            .entry(name.to_owned())
            .or_default()
            .extend(variables);
    }
    Ok(commands)
}

/// The arguments and flags on a manual page, such as `<NAME>`, `--shared` and `--ca <FILE>`. If a
/// flag accepts only certain values, there is one item for each: `--output json`, `--output yaml`.
fn taken(page: &str) -> Result<BTreeSet<String>> {
    let page = Regex::new(r"\\f[BIR]")?.replace_all(page, "");
    let page = page.replace(r"\-", "-");
    let options = page
        .split("\n.SH ")
        .find(|part| part.starts_with("OPTIONS"));
    let word = Regex::new(r"\.IP \\\(bu 2\n([^:\n]+)")?;
    let mut taken = BTreeSet::new();
    for option in options.context("options")?.split("\n.TP\n").skip(1) {
        let head = option.lines().next().unwrap_or_default();
        let head = head.split(" [default").next().unwrap_or_default();
        let (names, value) = head.split_at(head.find(" <").unwrap_or(head.len()));
        let words = word
            .captures_iter(option)
            .map(|found| format!(" {}", &found[1]));
        let mut values: Vec<_> = words.collect();
        if values.is_empty() {
            values.push(value.to_owned());
        }
        for name in names.split(", ") {
            // A flag with an optional value can be typed without it.
            taken.extend(name.split_once("[=").map(|(flag, _)| flag.to_owned()));
            taken.extend(values.iter().map(|value| format!("{name}{value}")));
        }
    }
    Ok(taken)
}
