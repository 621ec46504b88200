//! Prompts at the terminal: secrets, which are typed without an echo, and confirmations.
//!
//! A secret is never an argument, since every user of the machine can read those. It comes from a
//! file, from standard input, or from the terminal.

use std::fmt::Display;
use std::io::{BufRead as _, IsTerminal as _, Read as _};
use std::path::Path;

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};
use xmpp_admin::interrupt::OnInterrupt;
use xmpp_admin::progress::say;
use xmpp_files::secret::Interpretations;
use xmpp_files::text::{self, TextError};
use xmpp_files::{bounded, pem};
use xmpp_node_api::admin::{MAX_CA_BYTES, Secret};
use zeroize::Zeroizing;

use super::Failure;

/// More than any bridge accepts as its secret.
const MAX_SECRET_BYTES: u64 = 4096;

/// Reads a secret from a file, or from standard input if the file is `-`. Without a file it asks at
/// the terminal, or reads standard input if that is no terminal.
pub(super) fn secret(file: Option<&Path>, question: &str) -> Result<Secret, Failure> {
    match file {
        Some(file) => read_secret(file),
        None if std::io::stdin().is_terminal() => match unseen(&format!("{question}: "))? {
            empty if empty.is_empty() => Err(Failure::Usage("the secret is empty".to_owned())),
            secret => Ok(Secret::new(secret)),
        },
        None => read_secret(Path::new("-")),
    }
}

/// Reads a secret from a file, or from standard input if the file is `-`. A final end of line does
/// not belong to the secret. Several lines and invisible characters are refused.
pub(super) fn read_secret(path: &Path) -> Result<Secret, Failure> {
    read(path, |_, bytes| {
        Ok(Secret::new(text::value(bytes)?.to_string()))
    })
}

/// Like [`read_secret`], but also takes what only a stored secret may contain, with a warning on
/// standard error.
pub(super) fn interpretations(path: &Path) -> Result<Interpretations, Failure> {
    read(path, interpretations_of)
}

/// The [`interpretations`] of bytes that come from `name`.
pub(super) fn interpretations_of(name: &str, bytes: &[u8]) -> Result<Interpretations, TextError> {
    let interpretations = Interpretations::of(bytes)?;
    if let Some(ambiguity) = interpretations.ambiguity {
        say(format_args!("Warning: {name} {ambiguity}\n"));
    }
    Ok(interpretations)
}

/// The first of the [`interpretations`], which is the one to store.
pub(super) fn first_reading(path: &Path) -> Result<Secret, Failure> {
    Ok(Secret::new(interpretations(path)?.first.to_string()))
}

/// Reads a file, or standard input if the file is `-`, and gives its name and content to `parse`.
fn read<T>(
    path: &Path,
    parse: impl FnOnce(&str, &[u8]) -> Result<T, TextError>,
) -> Result<T, Failure> {
    let name = name_of(path);
    let bytes = bounded::read_argument(path, MAX_SECRET_BYTES);
    let bytes = bytes.map_err(|error| Failure::Usage(format!("{name}: {error}")))?;
    match parse(&name, &bytes) {
        Ok(secret) => Ok(secret),
        Err(TextError::Empty) => Err(Failure::Usage(format!(
            "{name}: contains no secret; enter the secret at a terminal, or pass it in a file or pipe"
        ))),
        Err(fault) => Err(Failure::Usage(format!("{name}: {fault}"))),
    }
}

/// Reads a text that may hold secrets from a file, or from standard input if the file is `-`.
pub(super) fn read_text(path: &Path) -> Result<Zeroizing<String>, Failure> {
    let invalid = |what: String| Failure::Usage(format!("{}: {what}", name_of(path)));
    let bytes = bounded::read_argument(path, bounded::MAX_BYTES);
    let bytes = bytes.map_err(|error| invalid(error.to_string()))?;
    match bytes.is_empty() {
        true => Err(invalid(TextError::Empty.to_string())),
        false => text::decode(&bytes).map_err(|error| invalid(error.to_string())),
    }
}

/// Reads the CAs in a file, or in standard input if the file is `-`, as PEM for a setting. The
/// comments of a bundle are left out, since they can be a quarter of it.
pub(super) fn read_ca(path: &Path) -> Result<String, Failure> {
    let invalid = |what: &dyn Display| Failure::Usage(format!("{}: {what}", name_of(path)));
    let bytes = bounded::read_argument(path, bounded::MAX_BYTES).map_err(|it| invalid(&it))?;
    if !pem::Blocks::read(&bytes).keys.is_empty() {
        return Err(invalid(
            &"contains a private key; pass a file with only certificates",
        ));
    }

    let certificates = pem::certificates(&bytes).map_err(|it| invalid(&it))?;
    let text: String = certificates.iter().map(pem::of_certificate).collect();
    match text.len() <= MAX_CA_BYTES {
        true => Ok(text),
        false => Err(invalid(&format!(
            "its certificates have {} bytes, and the limit is {MAX_CA_BYTES}: keep only the CAs that are needed",
            text.len()
        ))),
    }
}

/// How messages call a file.
pub(super) fn name_of(path: &Path) -> String {
    match path == Path::new("-") {
        true => "standard input".to_owned(),
        false => path.display().to_string(),
    }
}

/// Asks for a line without an echo.
pub(super) fn unseen(question: &str) -> Result<String, Failure> {
    let local = |error: std::io::Error| Failure::Local(format!("terminal: {error}"));
    let terminal = std::io::stdin();
    let shown = tcgetattr(&terminal).map_err(|error| local(error.into()))?;
    let mut hidden = shown.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    let _restoring = restore_if_interrupted(shown.clone());
    // This comes before the question, since a program may answer at once: its input must be neither
    // shown nor lost.
    tcsetattr(&terminal, OptionalActions::Flush, &hidden).map_err(|error| local(error.into()))?;
    say(question);
    let mut typed = Zeroizing::new(Vec::new());
    let read = terminal.lock().read_until(b'\n', &mut typed);
    let read = read.and_then(|_| pasted_with_it(&hidden, &mut typed));
    // The echo must come back even if reading failed.
    let restored = tcsetattr(&terminal, OptionalActions::Flush, &shown);
    say("\n");
    read.map_err(local)?;
    restored.map_err(|error| local(error.into()))?;
    match text::value(&typed) {
        Ok(line) => Ok(line.to_string()),
        Err(TextError::Empty) => Ok(String::new()),
        Err(fault) => Err(Failure::Usage(format!("the input {fault}"))),
    }
}

/// Adds what waits at the terminal behind the line that was read, so that the first half of a
/// pasted text is not taken for all.
fn pasted_with_it(settings: &Termios, typed: &mut Vec<u8>) -> std::io::Result<()> {
    let terminal = std::io::stdin();
    // Otherwise a last line without its end would not count.
    let mut raw = settings.clone();
    raw.local_modes.remove(LocalModes::ICANON);
    tcsetattr(&terminal, OptionalActions::Now, &raw)?;
    let waiting = rustix::io::ioctl_fionread(&terminal)?;
    terminal.take(waiting).read_to_end(typed).map(drop)
}

/// Makes an interrupt restore the echo before it ends the command.
fn restore_if_interrupted(shown: Termios) -> OnInterrupt {
    OnInterrupt::run(move || {
        let _ = tcsetattr(std::io::stdin(), OptionalActions::Flush, &shown);
        say("\n");
    })
}

/// Asks the user to type `word`, which needs a terminal. Elsewhere the user must pass `flag`.
pub(super) fn confirmed(warning: &str, word: &str, flag: &str) -> Result<(), Failure> {
    if !std::io::stdin().is_terminal() {
        return Err(Failure::Misuse {
            message: format!("{warning}. To confirm, add {flag}"),
            fix: format!("add {flag}, or run the command in a terminal"),
        });
    }
    say(format_args!("{warning}. Type {word} to continue: "));
    let mut line = String::new();
    let read = std::io::stdin().read_line(&mut line);
    read.map_err(|error| Failure::Local(format!("terminal: {error}")))?;
    match line.trim() == word {
        true => Ok(()),
        false => Err(Failure::refused(
            "nothing was changed",
            format!("to confirm, run the command again and type {word}"),
        )),
    }
}
