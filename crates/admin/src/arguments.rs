//! Reports an invalid command line to programs: finds the requested output format and describes the
//! fault in one line.
//!
//! People get the message of clap, with the usage.

use std::ffi::OsString;

use clap::ValueEnum;
use clap::error::ErrorKind;
use xmpp_files::pem;

/// The format that `-o` asks for, even if the other arguments are invalid.
pub fn output<T: ValueEnum>(arguments: &[OsString]) -> Option<T> {
    let mut words = arguments.iter().filter_map(|word| word.to_str());
    let mut form = None;
    while let Some(word) = words.next() {
        let value = match word {
            "-o" | "--output" => words.next(),
            _ => word
                .strip_prefix("--output=")
                .or_else(|| word.strip_prefix("-o")),
        };
        let value = value.map(|value| value.trim_start_matches('='));
        form = value
            .and_then(|value| T::from_str(value, false).ok())
            .or(form);
    }
    form
}

/// The fault, with the most similar valid word. `None` if the user asked for help or the version.
pub fn error_text(error: &clap::Error) -> Option<String> {
    if error.exit_code() == 0 {
        return None;
    }
    if error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        return Some("a command is missing".to_owned());
    }
    let text = error.render().to_string();
    let parts = text
        .split("\n\n")
        .take_while(|part| !part.starts_with("Usage:") && !part.starts_with("For more"));
    let lines: Vec<String> = parts
        .map(|part| part.split_whitespace().collect::<Vec<_>>().join(" "))
        .collect();
    Some(lines.join("; ").trim_start_matches("error: ").to_owned())
}

/// The fault, if a private key stands where the name of its file belongs: in an argument, or in a
/// variable of the command. It must be found before anything else, since other messages quote what
/// they refuse.
pub fn pasted_key(command: &clap::Command, arguments: &[OsString]) -> Option<String> {
    let is_key = |value: &OsString| pem::has_key(&value.to_string_lossy());
    let invalid = |place: &str| {
        format!(
            "{place} contains a private key: save the key in a file, and specify the file name instead"
        )
    };
    if arguments.iter().any(is_key) {
        return Some(invalid("an argument"));
    }
    let mut variables = command.get_arguments().filter_map(clap::Arg::get_env);
    match variables.find(|name| std::env::var_os(name).as_ref().is_some_and(is_key)) {
        Some(name) => Some(invalid(&name.to_string_lossy())),
        None => command.get_subcommands().find_map(|it| pasted_key(it, &[])),
    }
}

#[cfg(test)]
mod tests {
    use clap::{Parser, Subcommand};

    use super::*;

    #[derive(Debug, Parser)]
    struct Cli {
        #[arg(short, long, global = true, value_enum)]
        output: Option<Form>,
        #[command(subcommand)]
        command: Command,
    }

    #[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
    enum Form {
        Text,
        Json,
    }

    #[derive(Debug, Subcommand)]
    enum Command {
        Add { name: String },
        Status,
    }

    fn parsed(line: &str) -> (Option<Form>, Option<String>) {
        let words: Vec<OsString> = line.split(' ').map(Into::into).collect();
        let error = Cli::try_parse_from(&words).expect_err("it cannot be parsed");
        (output(&words), error_text(&error))
    }

    #[test]
    fn the_form_is_found_wherever_it_stands_in_a_line_that_is_wrong() {
        for line in [
            "x stauts -o json",
            "x -ojson stauts",
            "x -o=json stauts",
            "x --output json stauts",
            "x stauts --output=json",
        ] {
            assert_eq!(parsed(line).0, Some(Form::Json), "{line}");
        }
        for line in ["x stauts", "x status -o", "x -o jsno status"] {
            assert_eq!(parsed(line).0, None, "{line}");
        }
    }

    #[test]
    fn a_fault_is_one_line_with_the_nearest_word() {
        let said = |line| parsed(line).1.expect("a fault");
        let text = "unrecognized subcommand 'stauts'; tip: a similar subcommand exists: 'status'";
        assert_eq!(said("x stauts"), text);
        let text = "the following required arguments were not provided: <NAME>";
        assert_eq!(said("x add"), text);
        assert_eq!(said("x"), "a command is missing");
        assert_eq!(parsed("x --help").1, None);
    }
}
