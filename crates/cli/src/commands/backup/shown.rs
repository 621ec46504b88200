//! What the commands say about a backup: to people, to programs, and in one line to whoever runs a
//! job.

use bytesize::ByteSize;
use serde::Serialize;
use xmpp_backup::chain::Parent;
use xmpp_base::security::tls::fingerprint;
use xmpp_files::pem;
use xmpp_node_api::backup::{Contents, Label, StoreContents};
use xmpp_node_api::status::StoreBackend;
use xmpp_node_api::wire_text::BACKUP_MAKER;

use super::accounts::Usable;
use super::restored_ca::Outcome;

/// Names a file for the line of [`Shown::report`]. It is no option, since the operator sets it for
/// images of all releases.
const REPORT: &str = "XMPP_BACKUP_REPORT";

/// A backup, for people and programs.
#[derive(Debug, Serialize)]
pub(crate) struct Shown {
    #[serde(flatten)]
    label: Label,
    #[serde(flatten)]
    inside: Option<Inside>,
    /// Where the backup is.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) place: Option<String>,
    /// The backup that an incremental backup continues.
    #[serde(skip_serializing_if = "Option::is_none")]
    parent: Option<String>,
    /// Why `--incremental` has written a full backup.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) full_reason: Option<String>,
    /// The database into which a restore has written the rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) restored_into: Option<StoreBackend>,
    /// What a restore has done with the domain CA.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) ca: Option<Outcome>,
    /// Who can log in after a restore.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) usable_accounts: Option<Usable>,
    /// Older backups that were removed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) removed: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) warnings: Vec<Warning>,
}

#[derive(Debug, Serialize)]
struct Inside {
    cluster: String,
    bridges: u64,
    users: u64,
    waiting: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    store: Option<StoreContents>,
    /// The SHA-256 of the domain CA.
    #[serde(skip_serializing_if = "Option::is_none")]
    ca_fingerprint: Option<String>,
}

/// Something that an administrator must know, although the command has done its work.
#[derive(Debug, Serialize)]
pub(crate) struct Warning {
    pub(crate) problem: String,
    pub(crate) fix: String,
}

impl Shown {
    /// A backup that was not opened.
    pub(super) const fn closed(label: Label) -> Self {
        Self {
            label,
            inside: None,
            place: None,
            parent: None,
            full_reason: None,
            restored_into: None,
            ca: None,
            usable_accounts: None,
            removed: Vec::new(),
            warnings: Vec::new(),
        }
    }

    pub(crate) fn of(contents: Contents) -> Self {
        let ca = contents
            .domain_ca
            .and_then(|it| pem::stored_certificates(&it.certificate).ok());
        let inside = Inside {
            ca_fingerprint: ca.and_then(|it| Some(fingerprint(it.first()?))),
            cluster: contents.cluster,
            bridges: contents.bridges,
            users: contents.users,
            waiting: contents.waiting,
            store: contents.store,
        };
        Self {
            inside: Some(inside),
            ..Self::closed(contents.label)
        }
    }

    pub(crate) fn following(mut self, parent: Option<&Parent>) -> Self {
        self.parent = parent.map(|it| printable(&it.name));
        self
    }

    /// The line with the place, if that is known.
    pub(crate) fn place_line(&self) -> String {
        let line = self.place.iter().map(|place| format!("Backup : {place}\n"));
        line.collect()
    }

    /// Everything but the place.
    pub(crate) fn text(&self) -> String {
        let Label {
            made,
            domain,
            level,
            release,
        } = &self.label;
        // Anybody who can write the file can put anything into the label.
        let mut text = format!(
            "Created: {} UTC\nDomain : {}\nLevel  : {level}\nRelease: {}\n",
            made.shown(),
            printable(domain),
            printable(release)
        );
        if let Some(kind) = self.kind() {
            text += &format!("Type   : {kind}\n");
        }
        if let Some(inside) = &self.inside {
            text += &format!(
                "Cluster: {}\nBridges: {}\nUsers  : {}\nWaiting: {} stanza(s)\n",
                inside.cluster, inside.bridges, inside.users, inside.waiting
            );
        }
        if let Some(store) = self.store() {
            text += &format!("Store  : {store}\n");
        }
        if let Some(ca) = self
            .inside
            .as_ref()
            .and_then(|it| it.ca_fingerprint.as_ref())
        {
            text += &format!("CA     : {ca}\n");
        }
        for name in &self.removed {
            text += &format!("Removed: {name}\n");
        }
        text.extend(self.usable_accounts.as_ref().map(Usable::text));
        for Warning { problem, fix } in &self.warnings {
            text += &format!("Warning: {problem}\nFix: {fix}\n");
        }
        text
    }

    /// Writes one line about the backup into the file that [`REPORT`] names, if it names one.
    pub(crate) fn report(&mut self) {
        let written = write_report(&self.line());
        self.warnings.extend(written.err());
    }

    fn kind(&self) -> Option<String> {
        let incremental = self
            .parent
            .as_ref()
            .map(|it| format!("incremental, after {it}"));
        incremental.or_else(|| Some(format!("full, because {}", self.full_reason.as_ref()?)))
    }

    fn store(&self) -> Option<String> {
        let StoreContents { backend, bytes } = self.inside.as_ref()?.store?;
        let note = match (self.restored_into, backend) {
            (Some(into), _) => format!(", restored into {into}"),
            (None, StoreBackend::Sqlite) => String::new(),
            (None, StoreBackend::Postgresql) => {
                "; a restore writes these rows to SQLite or an empty database, never to the original database"
                    .to_owned()
            }
        };
        Some(format!(
            "all rows of {} in {backend}{note}",
            ByteSize(bytes)
        ))
    }

    fn line(&self) -> String {
        let place = self.place.as_deref().unwrap_or_default();
        let mut line = format!("{place}, created at {} UTC", self.label.made.shown());
        if let Some(inside) = &self.inside {
            line += &format!(
                "{BACKUP_MAKER}{}, has {} bridge(s), {} user(s) and {} queued stanza(s)",
                inside.cluster, inside.bridges, inside.users, inside.waiting
            );
        }
        if let Some(store) = self.store() {
            line += &format!("; store: {store}");
        }
        if let Some(kind) = self.kind() {
            line += &format!("; type: {kind}");
        }
        for warning in &self.warnings {
            line += &format!("; warning: {}", warning.problem);
        }
        line.extend(self.usable_accounts.as_ref().map(Usable::clause));
        line + "\n"
    }
}

/// Writes a line into the file that [`REPORT`] names, if it names one.
pub(super) fn write_report(line: &str) -> Result<(), Warning> {
    let Some(file) = std::env::var_os(REPORT).filter(|file| !file.is_empty()) else {
        return Ok(());
    };
    std::fs::write(&file, line).map_err(|error| Warning {
        problem: format!("{REPORT}: {}: {error}", file.display()),
        fix: "specify a file that this user can write".to_owned(),
    })
}

/// A foreign text without the characters that steer a terminal.
pub(super) fn printable(text: &str) -> String {
    text.replace(char::is_control, " ")
}
