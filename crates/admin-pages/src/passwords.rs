//! The password file of the web pages. Each user has a line
//! `name:$pbkdf2-sha256$i=600000$<salt>$<hash>`, with salt and hash in base64 without padding. The
//! line of an administrator ends with `:admin`.
//!
//! The file is reloaded when it changes, so a new password is valid at once and ends the sessions
//! of the old one. At most 64 KiB and 100 users are read. Invalid lines are logged and skipped.

mod account;

use std::convert::Infallible;
use std::fmt;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use aws_lc_rs::{hmac, pbkdf2};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD as BASE64, URL_SAFE_NO_PAD};
use subtle::ConstantTimeEq as _;
use tokio::sync::Semaphore;
use xmpp_files::bounded;
use xmpp_files::private::write_private;
use xmpp_files::watched::{Compare, WatchedFile};

use self::account::Overrides;
pub use self::account::{Account, Change, accounts, check_name, check_password};

/// The present content of the file.
#[derive(Debug)]
pub struct Passwords {
    path: PathBuf,
    file: WatchedFile<Vec<Entry>>,
    overrides: Option<Overrides>,
    /// Allows one comparison at a time, since each needs a processor for a tenth of a second.
    turn: Semaphore,
}

/// What a user may do on the pages of a node. The page of a bridge makes no difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// May see the pages, but gets no secret and changes nothing in the cluster.
    ReadOnly,
    /// May also change users, rooms and domains, and download a backup.
    Admin,
}

/// A user with the hash of the password.
#[derive(Clone, PartialEq, Eq)]
struct Entry {
    name: String,
    role: Role,
    iterations: NonZeroU32,
    salt: Vec<u8>,
    hash: Vec<u8>,
}

/// `Debug` must not print the hash, by which a password could be guessed.
impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name.fmt(f)
    }
}

/// Proof of a successful log-in, valid until the user's line in the file changes.
#[derive(Clone, Debug)]
pub(crate) struct Proof(Entry);

impl Proof {
    pub(crate) fn name(&self) -> &str {
        &self.0.name
    }

    pub(crate) const fn role(&self) -> Role {
        self.0.role
    }
}

impl Passwords {
    /// Opens the file at `path`, which may be missing.
    pub fn new(path: PathBuf) -> Self {
        Self {
            file: WatchedFile::new([&path], Compare::Metadata).holding(load(&path)),
            path,
            overrides: None,
            turn: Semaphore::new(1),
        }
    }

    /// Path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Whether the file has no users.
    pub fn is_empty(&self) -> bool {
        self.entries().is_empty()
    }

    /// Checks a password, one at a time. It does so on a thread of its own, since a node has a
    /// single thread for everything else. An unknown name takes as long as a known one.
    pub(crate) async fn prove(&self, name: &str, password: String) -> Option<Proof> {
        let entry = self
            .entries()
            .iter()
            .find(|entry| entry.name == name)
            .cloned();
        let known = entry.is_some();
        let entry = entry.unwrap_or_else(|| Entry {
            name: String::new(),
            role: Role::ReadOnly,
            iterations: ITERATIONS,
            salt: vec![0; SALT_BYTES],
            hash: vec![0; HASH_BYTES],
        });
        let _turn = self.turn.acquire().await.ok()?;
        let compare = move || {
            let salt = &entry.salt;
            let hash = &entry.hash;
            let same = pbkdf2::verify(ALGORITHM, entry.iterations, salt, password.as_bytes(), hash);
            same.is_ok().then_some(entry)
        };
        let same = tokio::task::spawn_blocking(compare).await.ok()?;
        same.filter(|_| known).map(Proof)
    }

    /// The value of the cookie that marks a browser in which this user has logged in. It grants no
    /// access, reveals nothing, and becomes invalid with the password.
    pub(crate) fn mark(&self, name: &str) -> Option<String> {
        let entries = self.entries();
        let entry = entries.iter().find(|entry| entry.name == name)?;
        let key = hmac::Key::new(hmac::HMAC_SHA256, &entry.hash);
        Some(URL_SAFE_NO_PAD.encode(hmac::sign(&key, b"known browser")))
    }

    /// Whether one of the browser's marks belongs to this user. The comparison takes constant time.
    pub(crate) fn marked<'a>(&self, name: &str, mut marks: impl Iterator<Item = &'a str>) -> bool {
        let own = self.mark(name);
        own.is_some_and(|own| marks.any(|mark| own.as_bytes().ct_eq(mark.as_bytes()).into()))
    }

    /// Whether the proof is still valid.
    pub(crate) fn holds(&self, proof: &Proof) -> bool {
        self.entries().contains(&proof.0)
    }

    fn entries(&self) -> Arc<Vec<Entry>> {
        // A change stops being an override after it is written, so the file must be read second.
        let changes = self.overrides.as_ref().map(|it| it.0()).unwrap_or_default();
        let Ok(_) = self.file.refresh(|| Ok::<_, Infallible>(load(&self.path)));
        account::overridden(self.file.value(), changes)
    }
}

/// The users in the file; none if it cannot be read.
fn load(path: &Path) -> Vec<Entry> {
    let text = match text(path) {
        Ok(text) => text,
        Err(_) if !path.exists() => return Vec::new(),
        Err(error) => {
            tracing::warn!(%error, "nobody can log in to the web pages");
            return Vec::new();
        }
    };
    let mut entries = Vec::new();
    for (number, line) in lines(&text) {
        match Entry::parse(line) {
            Some(entry) if entries.len() < MAX_NAMES => entries.push(entry),
            _ => {
                tracing::warn!(file = %path.display(), line = number, "skipped a line of the password file: invalid format, or more than 100 accounts")
            }
        }
    }
    entries
}

/// Sets the password of a user in the file at `path`, which is created with mode 0600 or replaced
/// atomically. A new user is read-only, and an existing one keeps its role.
///
/// # Errors
/// [`PasswordError`]
pub fn set(path: &Path, name: &str, password: &str) -> Result<(), PasswordError> {
    let account = Account::new(name, password)?;
    let is_admin = path.exists() && list(path)?.contains(&(name.to_owned(), Role::Admin));
    account
        .with_role(if is_admin {
            Role::Admin
        } else {
            Role::ReadOnly
        })
        .write(path)
}

/// Gives a user a role, and returns whether the user exists. Another role ends the user's sessions.
///
/// # Errors
/// [`PasswordError`]
pub fn set_role(path: &Path, name: &str, role: Role) -> Result<bool, PasswordError> {
    let text = text(path).map_err(PasswordError::File)?;
    let found = lines(&text).find(|(_, line)| is_of(line, name) && Entry::parse(line).is_some());
    let Some((_, line)) = found else {
        return Ok(false);
    };
    let line = line.strip_suffix(ADMIN).unwrap_or(line);
    let role = if role == Role::Admin { ADMIN } else { "" };
    rewrite(path, name, &format!("{line}{role}\n")).map(|()| true)
}

/// The users in the file, with their roles.
///
/// # Errors
/// [`PasswordError::File`]
pub fn list(path: &Path) -> Result<Vec<(String, Role)>, PasswordError> {
    let text = text(path).map_err(PasswordError::File)?;
    let entries = lines(&text).filter_map(|(_, line)| Entry::parse(line));
    Ok(entries.map(|it| (it.name, it.role)).collect())
}

/// Removes a user from the file, and returns whether the user existed.
///
/// # Errors
/// [`PasswordError`]
pub fn remove(path: &Path, name: &str) -> Result<bool, PasswordError> {
    let text = text(path).map_err(PasswordError::File)?;
    let there = lines(&text).any(|(_, line)| is_of(line, name));
    if there {
        rewrite(path, name, "")?;
    }
    Ok(there)
}

/// Why a password was not written.
#[derive(Debug, thiserror::Error)]
pub enum PasswordError {
    /// The name is invalid.
    #[error(
        "{0:?} is not a valid account name: use 1 to 64 letters, digits, '.', '-', '_' and '@'"
    )]
    Name(String),
    /// The password is too short or too long.
    #[error("the password must be 8 to 1024 bytes long")]
    Length,
    /// The system gives no random numbers.
    #[error("the system's random number generator failed")]
    Random,
    /// The file cannot be read or written.
    #[error("{0}")]
    File(String),
    /// The file has too many users.
    #[error("the password file already has the maximum of 100 accounts")]
    Full,
}

fn rewrite(path: &Path, name: &str, line: &str) -> Result<(), PasswordError> {
    let old = match path.exists() {
        true => text(path).map_err(PasswordError::File)?,
        false => String::new(),
    };
    let kept: Vec<&str> = lines(&old)
        .map(|(_, line)| line)
        .filter(|line| !is_of(line, name))
        .collect();
    if kept.len() >= MAX_NAMES && !line.is_empty() {
        return Err(PasswordError::Full);
    }
    let text: String = kept
        .iter()
        .map(|line| format!("{line}\n"))
        .collect::<String>()
        + line;
    write_private(path, text.as_bytes())
        .map_err(|error| PasswordError::File(format!("{}: {error}", path.display())))
}

fn text(path: &Path) -> Result<String, String> {
    let wrong = |error: &dyn fmt::Display| format!("{}: {error}", path.display());
    let bytes = bounded::read(path, MAX_FILE_BYTES).map_err(|error| wrong(&error))?;
    let text = xmpp_files::text::decode(&bytes).map_err(|error| wrong(&error))?;
    Ok(text.to_string())
}

/// The lines that are not empty, with their numbers.
fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text
        .lines()
        .enumerate()
        .map(|(at, line)| (at + 1, line.trim()));
    lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#'))
}

fn is_of(line: &str, name: &str) -> bool {
    line.split_once(':').is_some_and(|(of, _)| of == name)
}

fn is_name(name: &str) -> bool {
    let allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_' | b'@');
    (1..=64).contains(&name.len()) && name.bytes().all(allowed)
}

impl Entry {
    fn parse(line: &str) -> Option<Self> {
        let (line, role) = match line.strip_suffix(ADMIN) {
            Some(line) => (line, Role::Admin),
            None => (line, Role::ReadOnly),
        };
        let (name, rest) = line.split_once(':')?;
        let mut parts = rest.strip_prefix(SCHEME)?.split('$');
        let iterations = parts.next()?;
        let salt = parts.next()?;
        let hash = parts.next()?;
        let iterations: NonZeroU32 = iterations.parse().ok()?;
        let salt = BASE64.decode(salt).ok()?;
        let hash = BASE64.decode(hash).ok()?;
        let good = parts.next().is_none()
            && is_name(name)
            && (MIN_ITERATIONS..=MAX_ITERATIONS).contains(&iterations.get())
            && (SALT_BYTES..=64).contains(&salt.len())
            && hash.len() == HASH_BYTES;
        good.then(|| Self {
            name: name.to_owned(),
            role,
            iterations,
            salt,
            hash,
        })
    }
}

const ADMIN: &str = ":admin";
const SCHEME: &str = "$pbkdf2-sha256$i=";
const ALGORITHM: pbkdf2::Algorithm = pbkdf2::PBKDF2_HMAC_SHA256;
/// One comparison takes a processor about a tenth of a second, which slows down guessing with a
/// stolen file.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(600_000).expect("not zero");
/// Bounds for hashes from other programs: fewer iterations protect nothing, more would delay
/// log-ins.
const MIN_ITERATIONS: u32 = 10_000;
const MAX_ITERATIONS: u32 = 5_000_000;
const SALT_BYTES: usize = 16;
const HASH_BYTES: usize = 32;
const MIN_PASSWORD_BYTES: usize = 8;
/// Longer passwords would take too long to check.
pub(crate) const MAX_PASSWORD_BYTES: usize = 1024;
const MAX_NAMES: usize = 100;
const MAX_FILE_BYTES: u64 = 64 * 1024;

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[tokio::test]
    async fn a_password_is_proved_until_it_is_replaced() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("passwords");
        let passwords = Passwords::new(path.clone());
        assert!(passwords.is_empty());
        set(&path, "ann", "correct horse").expect("written");
        set(&path, "bob", "battery staple").expect("written");
        let mode = std::fs::metadata(&path)
            .expect("there")
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600);
        let text = std::fs::read_to_string(&path).expect("readable");
        assert!(
            !text.contains("horse") && text.lines().count() == 2,
            "{text}"
        );
        let proof = passwords
            .prove("ann", "correct horse".to_owned())
            .await
            .expect("right");
        assert_eq!(proof.name(), "ann");
        for (name, password) in [
            ("ann", "battery staple"),
            ("eve", "correct horse"),
            ("", ""),
        ] {
            assert!(
                passwords.prove(name, password.to_owned()).await.is_none(),
                "{name}"
            );
        }
        assert!(passwords.holds(&proof));
        let (shown, hash) = (
            format!("{passwords:?} {proof:?}"),
            format!("{:?}", proof.0.hash),
        );
        assert!(shown.contains("ann") && !shown.contains(&hash), "{shown}");
        set(&path, "ann", "another horse").expect("written");
        // Two writes within a clock tick may give the same time and length.
        let file = std::fs::File::open(&path).expect("there");
        file.set_modified(std::time::UNIX_EPOCH).expect("set");
        assert!(!passwords.holds(&proof));
        assert!(remove(&path, "ann").expect("written") && !remove(&path, "ann").expect("read"));
    }

    #[test]
    fn only_set_role_makes_an_administrator() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("passwords");
        let (salt, hash) = (
            BASE64.encode([0; SALT_BYTES]),
            BASE64.encode([0; HASH_BYTES]),
        );
        let released = format!("admin:{SCHEME}600000${salt}${hash}\n");
        std::fs::write(&path, &released).expect("written");
        let roles = || {
            list(&path)
                .expect("readable")
                .into_iter()
                .map(|(_, role)| role)
                .collect::<Vec<_>>()
        };
        assert_eq!(roles(), [Role::ReadOnly]);
        assert!(!set_role(&path, "ann", Role::Admin).expect("readable"));
        for _ in 0..2 {
            assert!(set_role(&path, "admin", Role::Admin).expect("written"));
        }
        assert_eq!(roles(), [Role::Admin]);
        set_role(&path, "admin", Role::ReadOnly).expect("written");
        assert_eq!(std::fs::read_to_string(&path).expect("readable"), released);
        set_role(&path, "admin", Role::Admin).expect("written");
        set(&path, "admin", "another horse").expect("written");
        set(&path, "ann", "correct horse").expect("written");
        assert_eq!(roles(), [Role::Admin, Role::ReadOnly]);
    }

    #[test]
    fn what_cannot_be_used_is_refused_or_skipped() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("passwords");
        assert!(matches!(
            set(&path, "a:b", "long enough"),
            Err(PasswordError::Name(_))
        ));
        assert!(matches!(
            set(&path, "ann", "short"),
            Err(PasswordError::Length)
        ));
        let hash = BASE64.encode([0; HASH_BYTES]);
        let salt = BASE64.encode([0; SALT_BYTES]);
        for line in [
            "ann",
            "ann:plain",
            &format!("ann:{SCHEME}1${salt}${hash}"),
            &format!("ann:{SCHEME}4000000000${salt}${hash}"),
            &format!("ann:{SCHEME}20000$AA${hash}"),
            &format!("ann:{SCHEME}20000${salt}$AA"),
            &format!("ann:{SCHEME}20000${salt}${hash}$"),
        ] {
            assert_eq!(Entry::parse(line), None, "{line}");
        }
        std::fs::write(&path, "# who may log in\n\nann:plain\n").expect("written");
        assert!(Passwords::new(path).is_empty());
    }
}
