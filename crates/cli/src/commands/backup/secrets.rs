//! Gets the passphrase or the keys that seal and open a backup: from options, from an environment
//! variable for jobs, or from a prompt at the terminal.

use std::fmt::Display;
use std::io::IsTerminal as _;
use std::path::{Path, PathBuf};

use clap::Args;
use xmpp_backup::age::{Key, Kind, Lock, Recipient, identities};
use xmpp_files::bounded;
use xmpp_files::text::decode;
use xmpp_node_api::admin::Secret;

use crate::{Failure, managed, prompt};

/// Passphrase, for jobs. It is no `env` attribute of clap, which would show it in the help.
const VARIABLE: &str = "XMPP_BACKUP_PASSPHRASE";

/// More than the file of any private key has.
const MAX_IDENTITY_BYTES: u64 = 64 * 1024;

#[derive(Debug, Args)]
pub(super) struct SealWith {
    /// Encrypt the backup to this public key (`age1..`), so that only the private key can decrypt
    /// it. Can be repeated.
    #[arg(long, value_name = "KEY", conflicts_with = "passphrase_file")]
    recipient: Vec<Recipient>,
    /// File with the passphrase, or `-` for standard input [default: the value of
    /// XMPP_BACKUP_PASSPHRASE, or a prompt].
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl SealWith {
    pub(super) fn lock(self) -> Result<Lock, Failure> {
        if !self.recipient.is_empty() {
            return Ok(Lock::Recipients(self.recipient));
        }
        let given = given(self.passphrase_file.as_deref())?;
        let passphrase = match given {
            Some(passphrase) => passphrase,
            None => {
                let first = asked("Passphrase for the backup")?;
                match asked("Repeat the passphrase")? == first {
                    true => first,
                    false => {
                        return Err(Failure::Usage("the passphrases do not match".to_owned()));
                    }
                }
            }
        };
        Ok(Lock::Passphrase(passphrase.expose().to_owned().into()))
    }
}

#[derive(Debug, Args)]
pub(crate) struct OpenWith {
    /// File with the private key that decrypts the backup.
    #[arg(long, value_name = "FILE", conflicts_with = "passphrase_file")]
    identity: Option<PathBuf>,
    /// File with the passphrase, or `-` for standard input [default: the value of
    /// XMPP_BACKUP_PASSPHRASE, or a prompt].
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl OpenWith {
    /// Whether the backup can be opened without a question.
    pub(super) fn is_given(&self) -> bool {
        self.identity.is_some()
            || self.passphrase_file.is_some()
            || std::env::var_os(VARIABLE).is_some()
    }

    pub(super) fn key(&self, kind: Kind) -> Result<Key, Failure> {
        if let Some(path) = &self.identity {
            let failed =
                |fault: &dyn Display| Failure::Usage(format!("{}: {fault}", path.display()));
            let bytes = bounded::read(path, MAX_IDENTITY_BYTES).map_err(|error| failed(&error))?;
            let text = decode(&bytes).map_err(|fault| failed(&fault))?;
            let keys = identities(&text).map_err(|fault| failed(&fault))?;
            return Ok(Key::Identities(keys));
        }
        let passphrase = match given(self.passphrase_file.as_deref())? {
            Some(passphrase) => passphrase,
            None if kind == Kind::Recipients => {
                return Err(Failure::Usage(managed::either(
                    "the backup is encrypted to a public key: specify the private key file with --identity",
                    "the backup is encrypted to a public key: set identityRef to the Secret with \
                     the private key",
                )));
            }
            None => asked("Passphrase of the backup")?,
        };
        Ok(Key::Passphrase(passphrase.expose().to_owned().into()))
    }
}

fn given(file: Option<&Path>) -> Result<Option<Secret>, Failure> {
    if let Some(file) = file {
        return prompt::read_secret(file).map(Some);
    }
    match std::env::var(VARIABLE) {
        Ok(passphrase) if !passphrase.is_empty() => Ok(Some(Secret::new(passphrase))),
        Err(std::env::VarError::NotUnicode(_)) => {
            Err(Failure::Usage(format!("{VARIABLE}: is not valid UTF-8")))
        }
        _ => Ok(None),
    }
}

fn asked(question: &str) -> Result<Secret, Failure> {
    if !std::io::stdin().is_terminal() {
        return Err(Failure::Usage(managed::either(
            format!(
                "a passphrase is required: without a terminal, use --passphrase-file or {VARIABLE}"
            ),
            "a passphrase is required: set passphraseRef to the Secret with it",
        )));
    }
    prompt::secret(None, question)
}
