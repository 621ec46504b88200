//! `xmpp user import` adds users from a file with lines `name:password` or `name@domain:password`.
//!
//! It checks the whole file first, so a fault in it adds no user. Bounds: [`MAX_BYTES`] for the
//! file, [`MAX_LINE`] for a line.

mod doubts;
mod preflight;

use std::borrow::Cow;
use std::collections::HashSet;
use std::path::Path;

use serde::Serialize;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_admin::progress::{say, step};
use xmpp_files::bounded;
use xmpp_files::text::{TextError, decode, is_unseen, lines};
use xmpp_node_api::admin::{DisabledReason, DomainStatus, ErrorCode, Request, Secret};
use zeroize::Zeroizing;

use super::{Answer, Failure, Output, details};
use crate::managed;
use xmpp_node_api::shell::word;
use xmpp_protocol::password::prepared;

/// The largest file, enough for more than a hundred thousand users.
const MAX_BYTES: u64 = 16 << 20;
/// The longest line; names and passwords are much shorter.
const MAX_LINE: usize = 64 << 10;
/// Names in the first line of a table.
const HEADINGS: [&str; 5] = ["name", "user", "username", "user name", "login"];
/// The most faults that the error lists.
const MAX_LISTED: usize = 10;

/// The result of an import.
#[derive(Debug, Serialize)]
struct Imported {
    /// Number of added users.
    added: usize,
    /// Number of users whose password was replaced.
    replaced: usize,
    /// Names of skipped users, who existed before.
    kept: Vec<String>,
    /// The lines whose users will probably not be able to log in, each with the reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    doubts: Vec<String>,
}

/// A user in a file.
struct Entry {
    line: usize,
    name: String,
    password: Zeroizing<String>,
}

/// The users of a file, and the doubts about its lines.
type Users = (Vec<Entry>, Vec<String>);

/// Adds every user of a file. Existing users get the password of the file if `replace` is set, and
/// are skipped otherwise.
pub(super) async fn import(
    client: &AdminClient,
    output: Output,
    file: &Path,
    replace: bool,
) -> Result<Answer, Failure> {
    let text = text(file)?;
    let domains = crate::commands::domain::list(client).await?;
    let (users, doubts) = users(file, &text, &domains)?;
    preflight::check(client, file, &users).await?;

    let mut imported = Imported {
        added: 0,
        replaced: 0,
        kept: Vec::new(),
        doubts,
    };
    for (at, Entry { name, password, .. }) in users.iter().enumerate() {
        match put(client, name, password, false).await {
            Ok(()) => imported.added += 1,
            Err(ClientError::Refused(error)) if error.code == ErrorCode::UserExists => {
                if replace && has_left_directory(client, name).await? {
                    say(format_args!(
                        "Warning: skipped {name}, whom the directory has disabled\n\
                         Fix: to enable the user with a password, run `xmpp user password {name}`\n",
                        name = word(name)
                    ));
                    imported.kept.push(name.clone());
                } else if replace {
                    put(client, name, password, true).await?;
                    imported.replaced += 1;
                } else {
                    imported.kept.push(name.clone());
                }
            }
            Err(error) => {
                let done = imported.added + imported.replaced;
                say(format_args!(
                    "{}: stopped at {name}, after {done} users; repeat the command to add the rest\n",
                    file.display()
                ));
                return Err(error.into());
            }
        }
        if (at + 1) % 100 == 0 {
            step(format_args!("{} of {} users", at + 1, users.len()));
        }
    }

    Answer::of(output, &imported, || {
        let kept = imported.kept.len();
        let mut text = format!(
            "{}: {} added, {} with a new password, {kept} unchanged\n",
            if imported.doubts.is_empty() {
                "Success"
            } else {
                "Warning"
            },
            imported.added,
            imported.replaced
        );
        if !imported.doubts.is_empty() {
            text += &format!(
                "These lines were imported literally, and their users may not be able to log in:\n  {}\nFix: correct any wrong lines, and import the file again with --replace\n",
                listed(imported.doubts.clone())
            );
        }
        if kept > 0 && !replace {
            text.push_str("Fix: add --replace to overwrite the passwords of existing users\n");
        }
        text
    })
}

/// Whether a user has left the directory. Setting the password of such a user would enable the
/// account.
async fn has_left_directory(client: &AdminClient, name: &str) -> Result<bool, Failure> {
    let user = details(client, name).await?;
    Ok(user.disabled_reasons.contains(&DisabledReason::Directory))
}

async fn put(
    client: &AdminClient,
    name: &str,
    password: &str,
    replace: bool,
) -> Result<(), ClientError> {
    let request = request(name, password, replace);
    crate::access::report(&client.call(&request).await?.consequences());
    Ok(())
}

fn request(name: &str, password: &str, replace: bool) -> Request {
    Request::PutUser {
        name: name.to_owned(),
        password: Secret::new(password.to_owned()),
        replace,
    }
}

fn text(file: &Path) -> Result<Zeroizing<String>, Failure> {
    let invalid = |what: String| Failure::Usage(format!("{}: {what}", file.display()));
    let bytes =
        bounded::read_argument(file, MAX_BYTES).map_err(|error| invalid(error.to_string()))?;
    decode(&bytes).map_err(|error| invalid(error.to_string()))
}

/// Reads the names and passwords. Empty lines and lines that begin with `#` are skipped.
fn users(file: &Path, text: &str, domains: &[DomainStatus]) -> Result<Users, Failure> {
    let mut doubts = Vec::new();
    let mut users = Vec::new();
    let mut faults = Vec::new();
    let mut names = HashSet::new();
    for (at, line) in lines(text).enumerate() {
        if line.trim().is_empty() || line.starts_with('#') {
            continue;
        }
        match user(line).and_then(|(name, password)| Ok((placed(name, domains)?, password))) {
            Err(fault) => faults.push(format!("line {}: {fault}", at + 1)),
            Ok((name, _)) if !names.insert(name.clone()) => {
                faults.push(format!("line {}: duplicate user name", at + 1));
            }
            Ok((name, password)) => {
                let doubt = doubts::doubt(&name, &password, users.is_empty());
                doubts.extend(doubt.map(|doubt| format!("line {}: {doubt}", at + 1)));
                users.push(Entry {
                    line: at + 1,
                    name,
                    password,
                });
            }
        }
    }
    if faults.is_empty() && users.is_empty() {
        faults.push("has no users: expected one name:password entry per line".to_owned());
    }
    if faults.is_empty() {
        return Ok((users, doubts));
    }
    let faults = listed(faults);
    Err(Failure::Usage(format!(
        "{}: no users were added\n  {faults}",
        file.display()
    )))
}

/// Checks the domain of an address. A user of the first domain gets the short name, so that each
/// user has only one.
fn placed(name: String, domains: &[DomainStatus]) -> Result<String, Cow<'static, str>> {
    let Some((short, domain)) = name.split_once('@') else {
        return Ok(name);
    };
    match domains.iter().find(|it| it.name == domain) {
        Some(found) if found.first => Ok(short.to_owned()),
        Some(_) => Ok(name),
        None => {
            let problem = "the cluster has no such domain: see `xmpp domain list`";
            Err(managed::runnable(problem).into())
        }
    }
}

/// The first [`MAX_LISTED`] of these lines.
fn listed(mut lines: Vec<String>) -> String {
    let more = lines.len().saturating_sub(MAX_LISTED);
    lines.truncate(MAX_LISTED);
    if more > 0 {
        lines.push(format!("and {more} more lines"));
    }
    lines.join("\n  ")
}

/// Reads one line and checks it as a node would.
fn user(line: &str) -> Result<(String, Zeroizing<String>), Cow<'static, str>> {
    if line.len() > MAX_LINE {
        return Err(format!("is longer than {MAX_LINE} bytes").into());
    }
    let (name, password) = line
        .split_once(':')
        .ok_or("has no colon between name and password")?;
    // Otherwise there would be a user whose password everybody guesses.
    if HEADINGS.contains(&name.trim().to_lowercase().as_str())
        && password.trim().eq_ignore_ascii_case("password")
    {
        return Err("is a header line: remove it, or comment it out with #".into());
    }
    if let Some(error) = request(name, password, false).validation_error() {
        return Err(format!("the {} {}", error.key, error.reason).into());
    }
    let name = super::normal(name)
        .ok_or("the name has characters that are invalid in an address, such as a space")?;
    // The invisible characters that RFC 4013 allows do no harm, since it removes them.
    if prepared(password).is_none() {
        return Err(match password.chars().find(|c| is_unseen(*c)) {
            Some(unseen) => format!("the password {}", TextError::Unseen(unseen.into())).into(),
            None => "the password has characters that RFC 4013 prohibits".into(),
        });
    }
    Ok((name, Zeroizing::new(password.to_owned())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<(String, String)>, String> {
        let domain = |name: &str, first| DomainStatus {
            name: name.to_owned(),
            first,
            ..DomainStatus::default()
        };
        match users(
            Path::new("users"),
            text,
            &[domain("first.test", true), domain("other.test", false)],
        ) {
            Ok((users, _)) => Ok(users
                .into_iter()
                .map(|it| (it.name, it.password.to_string()))
                .collect()),
            Err(Failure::Usage(text)) => Err(text),
            Err(other) => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_line_is_a_user_and_may_have_colons_in_its_password() {
        let pair = |name: &str, password: &str| (name.to_owned(), password.to_owned());
        let users = Ok(vec![pair("romeo", "a:b "), pair("juliet", "x")]);
        assert_eq!(
            read("romeo:x\u{200b}"),
            Ok(vec![pair("romeo", "x\u{200b}")])
        );
        for text in [
            "# ours\n\nRomeo:a:b \njuliet:x\r\n",
            "Romeo:a:b \rjuliet:x\r",
            "Romeo:a:b \n\u{feff}juliet:x\n",
        ] {
            assert_eq!(read(text), users, "{text:?}");
        }
    }

    #[test]
    fn every_faulty_line_is_told_and_no_password() {
        let told =
            read("romeo:x\nju liet:secret1\nnobody\nRomeo:secret2\nmercutio:\na:\u{7}secret3\n");
        let told = told.expect_err("faults");
        for line in 2..=6 {
            assert!(told.contains(&format!("line {line}: ")), "{told}");
        }
        assert!(!told.contains("secret"), "{told}");
        assert!(read("# nobody\n").is_err());
    }

    #[test]
    fn what_a_node_would_refuse_is_told_by_its_line_before_anybody_is_added() {
        let long = format!("long:{}", "x".repeat(1025));
        let endless = format!("endless:{}", "x".repeat(MAX_LINE));
        let name = format!("{}:x", "n".repeat(1024));
        for (line, rule) in [
            ("empty:", "the password must have 1 to 1024 bytes"),
            (&long, "the password must have 1 to 1024 bytes"),
            (&endless, "is longer than 65536 bytes"),
            (&name, "the name must have 1 to 1023 bytes"),
            ("User Name:Password", "is a header line"),
            (":x", "the name must have 1 to 1023 bytes"),
            ("a@b@c:x", "the name must have 1 to 1023 bytes"),
            ("a@third.test:x", "the cluster has no such domain"),
            ("okone@First.test:x", "duplicate user name"),
        ] {
            let told = read(&format!("okone:x\noktwo:x\n{line}\nlast:x\n")).expect_err(rule);
            let wanted = format!("users: no users were added\n  line 3: {rule}");
            assert!(told.starts_with(&wanted), "{told:.200}");
            assert!(!told.contains("xxx"), "{told:.200}");
        }
        assert!(read(&format!("name:{}", "x".repeat(1024))).is_ok());
    }
}
