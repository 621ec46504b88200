//! Writes all that a cluster stores about one user, for that person to read. The command line and
//! the administration pages differ only in their [`Cluster`] and their [`Folder`].
//!
//! | File | Contents |
//! |---|---|
//! | `account.json` | the account, its devices, rooms, invitations and reports of abuse |
//! | `data.xml` | what an export of the user has, without the password's keys |
//! | `room-messages.jsonl` | a line for each message in a room |
//! | `direct-messages.jsonl` | a line for each message that only the archive of its recipient has |
//! | `pubsub.jsonl` | a line for each item, affiliation and subscription |
//! | `files.jsonl`, `files/` | a line for each uploaded file, and its content |
//!
//! Of a removed user, only the messages are left. Memory holds one page at a time, and the list of
//! files.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};

use data_encoding::BASE64;
use serde_json::{Value, json};
use xmpp_node_api::admin::transfer::{Exported, PepNode, Record, RecordData};
use xmpp_node_api::admin::{Call, ErrorCode, ListedFile, MAX_PAGE, Search, UserDetails, call};

use crate::{Label, Notes, RecordKind, Writer};

/// The bytes of a file's name that are kept. A number precedes them.
const MAX_NAME_BYTES: usize = 200;

/// The source of an export.
pub trait Cluster {
    /// Why a request has failed.
    type Error;

    /// Makes a request of the admin API.
    fn ask<C: Call + Clone>(
        &self,
        call: &C,
    ) -> impl Future<Output = Result<C::Response, Self::Error>>;

    /// The code with which the node has refused a request, if it has.
    fn refusal(error: &Self::Error) -> Option<ErrorCode>;
}

/// Takes the files of an export, one after the other. What is written goes to the last one.
pub trait Folder: Write {
    /// Begins the file with this relative path.
    ///
    /// # Errors
    /// It cannot be created, or the previous one cannot be completed.
    fn begin(&mut self, path: &str) -> io::Result<()>;
}

/// Why an export is incomplete.
#[derive(Debug)]
pub enum Error<E> {
    /// A request has failed.
    Cluster(E),
    /// The folder cannot be written.
    Folder(io::Error),
}

impl<E> From<io::Error> for Error<E> {
    fn from(error: io::Error) -> Self {
        Self::Folder(error)
    }
}

/// Whose data is exported.
#[derive(Debug, Clone, Copy)]
pub enum Person<'a> {
    /// A user who exists.
    Present(&'a UserDetails),
    /// The name of a removed user, and `former` as the requests take it.
    Removed(&'a str, Option<u32>),
}

/// What an export has, and what it lacks.
#[derive(Debug)]
pub struct Report<'a> {
    /// The number of entries of each kind.
    pub found: BTreeMap<Label, u64>,
    /// The entries that were skipped.
    pub left_out: Notes,
    done: &'a AtomicU64,
}

/// Writes an export, and counts its entries in `done`.
///
/// # Errors
/// See [`Error`].
pub async fn export<'a, C: Cluster>(
    cluster: &C,
    person: Person<'_>,
    folder: &mut impl Folder,
    done: &'a AtomicU64,
) -> Result<Report<'a>, Error<C::Error>> {
    let (user, former) = match person {
        Person::Present(details) => (details.jid.as_str(), None),
        Person::Removed(name, former) => (name, former),
    };
    let mut export = Export {
        cluster,
        user: user.to_owned(),
        folder,
        report: Report {
            found: BTreeMap::new(),
            left_out: Notes::default(),
            done,
        },
    };

    export.messages(former).await?;
    if let Person::Present(details) = person {
        export.account(details).await?;
        export.own_data().await?;
        export.pubsub().await?;
        export.files().await?;
    }
    export.folder.flush()?;
    Ok(export.report)
}

struct Export<'a, 'r, C, F> {
    cluster: &'a C,
    /// The bare address of the user.
    user: String,
    folder: &'a mut F,
    report: Report<'r>,
}

type Done<C, T = ()> = Result<T, Error<<C as Cluster>::Error>>;

impl Report<'_> {
    fn count(&mut self, kind: impl Into<Label>, count: u64) {
        *self.found.entry(kind.into()).or_default() += count;
        self.done.fetch_add(count, Ordering::Relaxed);
    }
}

impl<C: Cluster, F: Folder> Export<'_, '_, C, F> {
    async fn ask<R: Call + Clone>(&self, call: &R) -> Done<C, R::Response> {
        self.cluster.ask(call).await.map_err(Error::Cluster)
    }

    /// `None` if the node refuses the request with this code.
    async fn ask_unless<R: Call + Clone>(
        &self,
        call: &R,
        code: ErrorCode,
    ) -> Done<C, Option<R::Response>> {
        match self.cluster.ask(call).await {
            Err(error) if C::refusal(&error) == Some(code) => Ok(None),
            answer => answer.map(Some).map_err(Error::Cluster),
        }
    }

    async fn account(&mut self, details: &UserDetails) -> Done<C> {
        let mut rooms = Vec::new();
        let mut search = Search {
            member: Some(self.user.clone()),
            limit: Some(MAX_PAGE),
            ..Search::default()
        };
        loop {
            let page = self.ask(&call::FindRooms(search.clone())).await?;
            rooms.extend(page.rooms.rooms.into_iter().map(|it| it.jid));
            search.after = page.next;
            if search.after.is_none() {
                break;
            }
        }

        let name = Some(self.user.clone());
        let invitations = self.ask(&call::ListUserInvitations { name }).await?;
        // Reports about the user would tell who has made them.
        let mut reports = self.ask(&call::ListSpamReports {}).await?;
        reports.retain(|it| it.reporter == self.user);

        let all = json!({
            "account": details,
            "rooms": rooms,
            "invitations": invitations.invitations,
            "reports": reports,
        });
        self.folder.begin("account.json")?;
        Ok(writeln!(self.folder, "{all:#}")?)
    }

    async fn own_data(&mut self) -> Done<C> {
        self.folder.begin("data.xml")?;
        let mut out = Writer::new(&mut *self.folder)?;
        let mut request = call::Export {
            owner: self.user.clone(),
            after: None,
        };
        loop {
            let page = self.cluster.ask(&request).await.map_err(Error::Cluster)?;
            for mut record in page.records {
                if let RecordData::User(user) = &mut record.data {
                    user.scram_sha_1 = None;
                    user.scram_sha_256 = None;
                }
                let (kind, count) = RecordKind::of(&record.data);
                self.report.count(kind, count);
                out.add(record)?;
            }

            self.report.left_out.extend(&out.take_left_out());
            request.after = page.next;
            if request.after.is_none() {
                return Ok(out.finish().map(drop)?);
            }
        }
    }

    async fn messages(&mut self, former: Option<u32>) -> Done<C> {
        self.folder.begin("room-messages.jsonl")?;
        let mut request = call::ExportRoomMessages {
            name: self.user.clone(),
            former,
            after: None,
        };
        loop {
            let page = self.ask(&request).await?;
            request.after = self.write_messages(*page, "room", "room messages")?;
            if request.after.is_none() {
                break;
            }
        }

        const DIRECT: &str = "messages in the archives of others";
        self.folder.begin("direct-messages.jsonl")?;
        let mut request = call::ExportDirectMessages {
            name: self.user.clone(),
            former,
            after: None,
        };
        while let Some(page) = self.ask_unless(&request, ErrorCode::UnknownRequest).await? {
            request.after = self.write_messages(*page, "to", DIRECT)?;
            if request.after.is_none() {
                return Ok(());
            }
        }
        let label = Label::from(DIRECT).with_reason("the node's release cannot find them");
        self.report.left_out.add(label, &self.user);
        Ok(())
    }

    /// Returns the position of the next page. The field `place` gets the owner of each record.
    fn write_messages(
        &mut self,
        page: Exported,
        place: &str,
        kind: &str,
    ) -> io::Result<Option<String>> {
        for Record { owner, data } in page.records {
            let RecordData::Archive(messages) = data else {
                continue;
            };
            self.report.count(kind, messages.len() as u64);
            for it in messages {
                let line =
                    json!({ place: owner, "id": it.id, "time": it.time, "stanza": it.stanza });
                writeln!(self.folder, "{line}")?;
            }
        }
        Ok(page.next)
    }

    async fn pubsub(&mut self) -> Done<C> {
        self.folder.begin("pubsub.jsonl")?;
        for domain in self.ask(&call::ListDomains {}).await? {
            let mut request = call::Export {
                owner: xmpp_rules::pubsub::address(&domain.name),
                after: None,
            };
            // A service without nodes is unknown.
            while let Some(page) = self.ask_unless(&request, ErrorCode::UnknownUser).await? {
                for Record { owner, data } in page.records {
                    if let RecordData::Node(node) = data {
                        for line in self.in_node(&owner, &node) {
                            writeln!(self.folder, "{line}")?;
                        }
                    }
                }

                request.after = page.next;
                if request.after.is_none() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// What the user has in a record of a node.
    fn in_node(&mut self, service: &str, node: &PepNode) -> Vec<Value> {
        let is_own = |jid: &String| jid.split('/').next() == Some(self.user.as_str());
        let own = node.items.iter();
        let own = own.filter(|it| it.publisher.as_ref().is_some_and(is_own));
        let mut lines: Vec<Value> = own
            .map(|it| json!({ "service": service, "node": node.name, "item": it }))
            .collect();
        let items = lines.len() as u64;

        let roles = node.roles.clone().unwrap_or_default();
        for (role, jids) in [
            ("owner", &roles.owners),
            ("publisher", &roles.publishers),
            ("member", &node.members),
            ("outcast", &node.outcasts),
            ("subscriber", &node.subscribers),
        ] {
            if jids.iter().any(is_own) {
                lines.push(json!({ "service": service, "node": node.name, "role": role }));
            }
        }

        self.report.count(RecordKind::PubsubItems, items);
        lines
    }

    async fn files(&mut self) -> Done<C> {
        let mut lines = Vec::new();
        let mut request = call::ListFiles {
            name: self.user.clone(),
            after: None,
        };
        loop {
            let page = self.ask(&request).await?;
            for listed in page.files {
                let path = self.download(lines.len() + 1, &listed).await?;
                lines.push(json!({ "path": path, "file": listed }).to_string() + "\n");
            }

            request.after = page.next;
            if request.after.is_none() {
                self.folder.begin("files.jsonl")?;
                return Ok(self.folder.write_all(lines.concat().as_bytes())?);
            }
        }
    }

    /// Returns the path of the content, unless the cluster does not have all of it.
    async fn download(&mut self, number: usize, listed: &ListedFile) -> Done<C, Option<String>> {
        // The end has the extension.
        let start = listed.name.len().saturating_sub(MAX_NAME_BYTES);
        let name = &listed.name[listed.name.ceil_char_boundary(start)..];
        let path = format!("files/{number}-{}", name.replace('/', "_"));

        let mut request = call::ReadFile {
            url: listed.url.clone(),
            part: 0,
        };
        while let Some(part) = self.ask_unless(&request, ErrorCode::NotFound).await? {
            if request.part == 0 {
                self.folder.begin(&path)?;
            }
            let content = BASE64.decode(part.content.expose().as_bytes());
            self.folder.write_all(&content.map_err(io::Error::other)?)?;

            request.part += 1;
            if part.last {
                self.report.count("files", 1);
                return Ok(Some(path));
            }
        }
        self.report
            .left_out
            .add("files without content", &listed.name);
        Ok(None)
    }
}
