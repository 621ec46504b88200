//! `xmpp jitsi setup` makes the domains, room services and accounts of Jitsi Meet with one request.

mod features;
mod kept;
mod options;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use serde::Serialize;
use xmpp_jitsi::{Report, env_file};
use xmpp_node_api::admin::{Jitsi, JitsiAccount, JitsiDetails, JitsiFeatures, JitsiLogin, Request};
use xmpp_node_api::shell::word;

use self::features::switched;
use super::{details, enabled, proxy};
use crate::commands::domain::directory::{self, DirectoryOptions};
use crate::commands::domain::tokens::{TokenOptions, described};
use crate::target::Target;
use crate::{Answer, Failure, Output, confirm, managed, prompt, typed_name};

/// Arguments of `xmpp jitsi setup`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("source").required(true).args(["env", "domain"])))]
pub(crate) struct Setup {
    /// The docker-jitsi-meet `.env` file to read names, passwords and features from, or `-` for
    /// standard input.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["jicofo_password_file", "jvb_password_file", "passwords", "guests", "TokenOptions"], conflicts_with_all = directory::GROUPS)]
    env: Option<PathBuf>,
    /// Domain of the participants, such as meet.jitsi, if you do not use --env. All other names
    /// are derived from it.
    #[arg(long, value_parser = typed_name)]
    domain: Option<String>,
    /// File with the password of jicofo [default: the current password, or a prompt].
    #[arg(long, value_name = "FILE")]
    jicofo_password_file: Option<PathBuf>,
    /// File with the password of the videobridges [default: the current password, or a prompt].
    #[arg(long, value_name = "FILE")]
    jvb_password_file: Option<PathBuf>,
    /// Require participants to log in with a password [default: token login if token keys are
    /// given, otherwise anonymous login].
    #[arg(long, conflicts_with_all = ["TokenOptions"], conflicts_with_all = directory::GROUPS)]
    passwords: bool,
    /// Allow guests in addition to participants with a password or token.
    #[arg(long)]
    guests: bool,
    /// Disable guest access.
    #[arg(long, conflicts_with_all = ["guests", "env"])]
    no_guests: bool,
    /// Comma-separated features to enable, such as file-sharing or message-moderation.
    #[arg(long, value_name = "FEATURES", value_delimiter = ',')]
    with: Vec<String>,
    /// Comma-separated features to disable, such as polls, store-messages or presence-identity.
    #[arg(long, value_name = "FEATURES", value_delimiter = ',')]
    without: Vec<String>,
    /// Comma-separated settings to remove, which only --env can add: admins (the owners of all
    /// rooms), accounts (all but those of jicofo and the videobridges), and empty-token (login
    /// without a token).
    #[arg(long, value_name = "PARTS", value_delimiter = ',', value_parser = ["admins", "accounts", "empty-token"], conflicts_with = "env")]
    clear: Vec<String>,
    /// Reset all omitted settings to their defaults. Without this option, a setup with --domain
    /// keeps their current values, and one with --env keeps the features that the file cannot
    /// switch off and on.
    #[arg(long)]
    replace: bool,
    /// Show the settings without changing anything. No running node is required.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt when existing settings are replaced.
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    tokens: TokenOptions,
    #[command(flatten)]
    directory: DirectoryOptions,
}

/// The result. It has no secrets.
#[derive(Debug, Serialize)]
struct Outcome {
    /// Whether the cluster has the settings now.
    applied: bool,
    domain: String,
    login: String,
    guest_domain: Option<String>,
    muc_domain: String,
    accounts: Vec<String>,
    relays: Vec<String>,
    features: JitsiFeatures,
    #[serde(skip_serializing_if = "Option::is_none")]
    variables: Option<Report>,
    /// Why nobody can enter a conference.
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<&'static str>,
    /// The features that the file switches, and what the installation stores or lacks, unlike
    /// Jitsi's Prosody.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    notes: Vec<String>,
    /// The listeners that Jitsi needs and that were not found.
    missing: Vec<String>,
    /// The lines that Jitsi's `.env` needs, beside passwords and the place of the server.
    env: Vec<String>,
}

impl Setup {
    pub(super) async fn execute(self, target: &Target, output: Output) -> Result<Answer, Failure> {
        if !self.dry_run {
            managed::refuse("spec.jitsi")?;
        }
        let current = self.current(target).await?;
        let merges = current.is_some();
        let replaces = self.env.is_none() && !merges;
        let (mut jitsi, report) = match &self.env {
            Some(file) => from_file(file).map(|(jitsi, report)| (jitsi, Some(report)))?,
            None => (self.named(current)?, None),
        };
        let of_file = jitsi.features.clone();
        let before = self.features_in_force(target).await?;
        self.complete_features(&mut jitsi.features, before.as_ref());
        jitsi.features = switched(&jitsi.features, &self.with, &self.without)?;
        let mut outcome = Outcome::of(&jitsi, report);
        let has_users = jitsi.login == JitsiLogin::Passwords;
        let directory = match &jitsi.login {
            JitsiLogin::Directory(it) => Some(it.clone()),
            _ => None,
        };
        let mut kept = match merges {
            true => self.kept(&jitsi),
            false => Vec::new(),
        };
        if self.env.is_some()
            && let Some(before) = &before
        {
            kept.extend(self.kept_beside_file(&jitsi.features, &of_file));
            outcome
                .notes
                .extend(self.switched_by_file(before, &jitsi.features));
        }
        let mut request = Request::SetJitsi(Box::new(jitsi));
        // The node checks new URLs, but a dry run sends it nothing.
        let url_error = request.validate_new_urls(&[]).filter(|_| self.dry_run);
        if let Some(error) = request.validation_error().or(url_error) {
            return Err(Failure::Usage(error.to_string()));
        }

        if !self.dry_run {
            let client = target.client()?;
            let status = client.status().await?;
            let level = status.level.as_ref().map_or(0, |it| it.current);
            if let Some(error) = outcome
                .variables
                .as_ref()
                .and_then(|it| it.validate_level(level))
            {
                return Err(Failure::Usage(error));
            }

            if let Request::SetJitsi(jitsi) = &mut request {
                xmpp_jitsi::defer_options(&mut jitsi.features, level, |it| self.names(it));
            }

            if replaces && status.jitsi.is_some() {
                let warning = format!(
                    "Jitsi is already set up. These settings will replace all existing ones, including accounts and relays that you omitted:\n{}\nReview the settings",
                    outcome.settings(output).trim_end()
                );
                confirm::reset_of_settings(&warning, self.yes)?;
            }
            if directory.is_some() {
                crate::kept::warn(std::mem::take(&mut kept));
            }
            self.directory
                .check(&client, &outcome.domain, directory.as_ref())
                .await?;
            crate::access::change(&client, &request).await?;
            outcome.applied = true;
            let details = details(&client).await?;
            outcome.notes.extend(notes(&details, &outcome.domain));
            outcome.features = details.features;
            outcome.missing = proxy::missing(&status).await;
            if merges && directory.is_some() {
                kept.extend(self.kept_passwords(&status));
            }
        }
        crate::kept::warn(kept);

        let answer = Answer::of(output, &outcome, || {
            outcome.settings(output) + &outcome.verdict(has_users)
        })?;
        Ok(Answer {
            found: !outcome.missing.is_empty(),
            ..answer
        })
    }
}

/// The differences from Jitsi's Prosody that nobody has asked for.
fn notes(details: &JitsiDetails, domain: &str) -> Vec<String> {
    let features = &details.features;
    let mut notes = Vec::new();
    if details.keeps_archives {
        notes.push(format!(
            "{domain} existed before this setup, so its users keep their archives and offline messages"
        ));
    }

    for (option, effect, fix) in [
        (
            features.store_messages,
            "private chat can enter archives",
            "--without store-messages",
        ),
        (
            features.presence_identity,
            "participants see the claims of all tokens",
            "--without presence-identity",
        ),
        (
            features.message_moderation,
            "chat has no Edit and Delete",
            "--with message-moderation",
        ),
        (
            features.filter_direct_messages,
            "messages can bypass the conference",
            "--with filter-direct-messages",
        ),
    ] {
        if option.is_none() {
            notes.push(format!(
                "{effect}; from cluster level 9, {fix} changes that"
            ));
        }
    }
    notes
}

fn from_file(file: &Path) -> Result<(Jitsi, Report), Failure> {
    let text = prompt::read_text(file)?;
    let variables = env_file::parse(&text, &|name| std::env::var(name).ok());
    let read_file = |path: &str| match prompt::read_text(Path::new(path)) {
        Ok(text) => Ok(text.to_string()),
        Err(_) => Err(
            "cannot be read: use the file's path on this machine, not its path in the Prosody container",
        ),
    };
    let settings = variables.map_err(|fault| vec![fault]).and_then(|it| {
        xmpp_jitsi::settings(&it, &read_file)
            .map_err(|all| all.iter().map(ToString::to_string).collect())
    });
    settings.map_err(|faults| {
        Failure::Usage(format!(
            "{}: nothing was changed\n  {}",
            prompt::name_of(file),
            faults.join("\n  ")
        ))
    })
}

impl Outcome {
    fn of(jitsi: &Jitsi, variables: Option<Report>) -> Self {
        let all = jitsi.domains();
        let address = |it: &JitsiAccount| {
            let domain = if it.program.is_hidden() {
                &all.hidden
            } else {
                &all.auth
            };
            format!(
                "{}@{domain}",
                it.user.as_deref().unwrap_or_else(|| it.program.user())
            )
        };
        let relays = jitsi.relays.iter();
        Self {
            applied: false,
            domain: jitsi.domain.clone(),
            login: match &jitsi.login {
                JitsiLogin::Anonymous => "everybody".to_owned(),
                JitsiLogin::Passwords => "users with passwords".to_owned(),
                JitsiLogin::Directory(it) => format!("users of {}", it.described()),
                JitsiLogin::Tokens {
                    tokens,
                    allow_empty: false,
                } => described(tokens),
                JitsiLogin::Tokens {
                    tokens,
                    allow_empty: true,
                } => format!("anonymous login, or {}", described(tokens)),
            },
            guest_domain: jitsi.guests.then(|| all.guest.clone()),
            muc_domain: all.muc.clone(),
            accounts: jitsi.accounts.iter().map(address).collect(),
            relays: relays
                .map(|it| {
                    format!(
                        "{} {}:{} ({})",
                        it.kind.as_str(),
                        it.host,
                        it.port,
                        it.transport.as_str()
                    )
                })
                .collect(),
            features: jitsi.features.clone(),
            env: if variables.is_some() {
                Vec::new()
            } else {
                env_lines(jitsi)
            },
            variables,
            warning: xmpp_jitsi::lockout(jitsi),
            notes: Vec::new(),
            missing: Vec::new(),
        }
    }

    fn settings(&self, output: Output) -> String {
        let mut text = String::new();
        let mut row = |label: &str, value: &str| {
            if !value.is_empty() {
                // Writing to a string cannot fail.
                let _ = writeln!(text, "{label:<10}: {value}");
            }
        };
        row("Domain", &self.domain);
        row("Login", &self.login);
        row("Guests", self.guest_domain.as_deref().unwrap_or_default());
        row("Rooms", &self.muc_domain);
        row("Accounts", &self.accounts.join(", "));
        row("Relays", &self.relays.join(", "));
        row("On", &enabled(&self.features, true));
        row("Off", &enabled(&self.features, false));
        row("Check", self.warning.unwrap_or_default());
        self.notes.iter().for_each(|note| row("Note", note));
        let Some(report) = &self.variables else {
            return text;
        };
        row("Imported", &report.taken.join(", "));
        let mut by_reason = BTreeMap::<&str, Vec<&str>>::new();
        for unused in &report.without_effect {
            by_reason
                .entry(unused.reason)
                .or_default()
                .push(&unused.name);
        }
        for (reason, names) in by_reason {
            row("No effect", &format!("{}: {reason}", names.join(", ")));
        }
        match (report.others.len(), output) {
            (0, _) | (_, Output::Wide) => row("Unrelated", &report.others.join(", ")),
            (count, _) => row(
                "Unrelated",
                &format!("{count} variables for Jitsi's other containers; -o wide lists them"),
            ),
        }
        report.doubts.iter().for_each(|doubt| row("Check", doubt));
        text
    }

    fn verdict(&self, has_users: bool) -> String {
        let mut text = match (self.applied, &self.missing[..]) {
            (false, _) => {
                return "Nothing was changed. To apply the settings, run without --dry-run\n"
                    .to_owned();
            }
            (true, []) => format!(
                "Success: the cluster serves Jitsi Meet at {}\n",
                self.domain
            ),
            (true, missing) => format!(
                "Warning: the settings are applied, but Jitsi cannot use every node yet:\n  {}\nFix: {}\n",
                missing.join("\n  "),
                proxy::LISTEN
            ),
        };
        if has_users {
            text += &format!(
                "\nTo import Prosody's users and passwords, run `xmpp data import --domain {0} DIRECTORY`\nTo add another user, run `xmpp user add NAME@{0}`\n",
                word(&self.domain)
            );
        }
        if !self.env.is_empty() {
            text += &format!(
                "\nJitsi's .env needs the same passwords and keys, and these lines:\n{}\n",
                self.env.join("\n")
            );
        }
        text + WHERE
    }
}

/// The variables by which Jitsi's other containers differ from their defaults.
fn env_lines(jitsi: &Jitsi) -> Vec<String> {
    let all = jitsi.domains();
    let mut lines = Vec::new();
    if jitsi.domain != Jitsi::default().domain {
        lines.push(format!("XMPP_DOMAIN={}", jitsi.domain));
        let named = [
            ("AUTH", all.auth),
            ("GUEST", all.guest),
            ("HIDDEN", all.hidden),
            ("MUC", all.muc),
            ("INTERNAL_MUC", all.internal_muc),
        ];
        lines.extend(named.map(|(name, domain)| format!("XMPP_{name}_DOMAIN={domain}")));
    }
    let wanted = [
        (jitsi.login != JitsiLogin::Anonymous, "ENABLE_AUTH=1"),
        (
            matches!(jitsi.login, JitsiLogin::Tokens { .. }),
            "AUTH_TYPE=jwt",
        ),
        (jitsi.guests, "ENABLE_GUESTS=1"),
    ];
    lines.extend(
        wanted
            .into_iter()
            .filter(|(is, _)| *is)
            .map(|(_, line)| line.to_owned()),
    );
    lines
}

const WHERE: &str = "
Jitsi reaches the cluster through HAProxy. Run `xmpp jitsi haproxy` for its configuration. With the compose.override.yaml of
deploy/examples/jitsi, HAProxy replaces Prosody under the same name. If HAProxy runs elsewhere, put its address into Jitsi's .env:
XMPP_SERVER=ADDRESS
XMPP_BOSH_URL_BASE=http://ADDRESS:5280
";
