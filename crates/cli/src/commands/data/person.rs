//! `xmpp data export --person`: all that is stored about one user, for that person to read.
//!
//! | File | Contents |
//! |---|---|
//! | `account.json` | the account, its devices, rooms, invitations and reports of abuse |
//! | `data.xml` | what `--user` exports, without the password's keys |
//! | `room-messages.jsonl` | a line for each message in a room |
//! | `pubsub.jsonl` | a line for each item, affiliation and subscription |
//! | `files.jsonl`, `files/` | a line for each uploaded file, and its content |
//!
//! Of a removed user, only the room messages are left. Memory holds one page at a time.

use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use data_encoding::BASE64;
use serde_json::{Value, json};
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_migrate::{Label, Notes, RecordKind, Writer};
use xmpp_node_api::admin::transfer::{PepNode, Record, RecordData};
use xmpp_node_api::admin::{ErrorCode, ListedFile, MAX_PAGE, Search, UserDetails, call};
use xmpp_rules::pubsub;

use super::export::{failed, file, folder, publish, scratch_beside, scratch_in};
use super::report::{Found, kind_of, section};
use super::{call, find_user, with_progress};
use crate::{Answer, Failure, Output};

/// The bytes of a file's name that are kept. A number precedes them.
const MAX_NAME_BYTES: usize = 200;

struct Export<'a> {
    client: &'a AdminClient,
    /// The bare address of the user.
    user: String,
    folder: PathBuf,
    found: Found,
    left_out: Notes,
    done: &'a AtomicU64,
}

pub(super) async fn export(
    client: &AdminClient,
    (name, former): (&str, Option<u32>),
    target: &Path,
    temp_dir: Option<&Path>,
    output: Output,
) -> Result<Answer, Failure> {
    let details = find_user(client, name).await?.filter(|_| former.is_none());
    let is_piped = target == Path::new("-");
    let scratch = match is_piped {
        true => scratch_in(&temp_dir.map_or_else(std::env::temp_dir, Path::to_owned))?,
        false => scratch_beside(target)?,
    };

    let done = AtomicU64::new(0);
    let mut export = Export {
        client,
        user: details.as_ref().map_or(name, |it| &it.jid).to_owned(),
        folder: scratch.path().join("export"),
        found: Found::default(),
        left_out: Notes::default(),
        done: &done,
    };
    let line = |it| format!("Exporting: {it} entries");
    with_progress(output, &done, line, export.all(details.as_ref(), former)).await?;

    let Export {
        folder,
        found,
        left_out,
        ..
    } = export;
    let skipped = section("Skipped", &left_out);
    if is_piped {
        pack(&folder).map_err(failed)?;
        let _ = write!(io::stderr(), "{skipped}");
        return Ok(Answer::new(String::new()));
    }

    publish(&folder, target)?;
    let report = json!({ "found": found, "left_out": left_out });
    Answer::of(output, &report, || {
        let but = match skipped.is_empty() {
            true => "",
            false => " (except the skipped entries)",
        };
        let (found, target) = (found.text(), target.display());
        format!("{found}{skipped}Success: exported the person's data to {target}{but}\n")
    })
}

impl Export<'_> {
    async fn all(
        &mut self,
        details: Option<&UserDetails>,
        former: Option<u32>,
    ) -> Result<(), Failure> {
        folder(&self.folder).map_err(failed)?;
        let Some(details) = details else {
            self.room_messages(former).await?;
            return match self.done.load(Ordering::Relaxed) {
                0 => Err(Failure::refused(
                    format!("nothing is stored about a removed user {}", self.user),
                    "check the name",
                )),
                _ => Ok(()),
            };
        };

        self.account(details).await?;
        self.own_data().await?;
        self.room_messages(None).await?;
        self.pubsub().await?;
        self.files().await
    }

    async fn account(&self, details: &UserDetails) -> Result<(), Failure> {
        let mut rooms = Vec::new();
        let mut search = Search {
            member: Some(self.user.clone()),
            limit: Some(MAX_PAGE),
            ..Search::default()
        };
        loop {
            let page = call(self.client, &call::FindRooms(search.clone())).await?;
            rooms.extend(page.rooms.rooms.into_iter().map(|it| it.jid));
            search.after = page.next;
            if search.after.is_none() {
                break;
            }
        }

        let name = Some(self.user.clone());
        let invitations = call(self.client, &call::ListUserInvitations { name }).await?;
        // Reports about the user would tell who has made them.
        let mut reports = call(self.client, &call::ListSpamReports {}).await?;
        reports.retain(|it| it.reporter == self.user);

        let all = json!({
            "account": details,
            "rooms": rooms,
            "invitations": invitations.invitations,
            "reports": reports,
        });
        let mut out = self.create("account.json")?;
        writeln!(out, "{all:#}").map_err(failed)?;
        out.flush().map_err(failed)
    }

    async fn own_data(&mut self) -> Result<(), Failure> {
        let mut out = Writer::new(self.create("data.xml")?).map_err(failed)?;
        let mut request = call::Export {
            owner: self.user.clone(),
            after: None,
        };
        loop {
            let page = call(self.client, &request).await?;
            for mut record in page.records {
                if let RecordData::User(user) = &mut record.data {
                    user.scram_sha_1 = None;
                    user.scram_sha_256 = None;
                }
                let (kind, count) = kind_of(&record.data);
                self.count(kind, count);
                out.add(record).map_err(failed)?;
            }

            self.left_out.extend(&out.take_left_out());
            request.after = page.next;
            if request.after.is_none() {
                return out.finish().map(drop).map_err(failed);
            }
        }
    }

    async fn room_messages(&mut self, former: Option<u32>) -> Result<(), Failure> {
        let mut out = self.create("room-messages.jsonl")?;
        let mut request = call::ExportRoomMessages {
            former,
            name: self.user.clone(),
            after: None,
        };
        loop {
            let page = call(self.client, &request).await?;
            for Record { owner, data } in page.records {
                let RecordData::Archive(messages) = data else {
                    continue;
                };
                self.count("room messages", messages.len() as u64);
                for it in messages {
                    let line =
                        json!({ "room": owner, "id": it.id, "time": it.time, "stanza": it.stanza });
                    writeln!(out, "{line}").map_err(failed)?;
                }
            }

            request.after = page.next;
            if request.after.is_none() {
                return out.flush().map_err(failed);
            }
        }
    }

    async fn pubsub(&mut self) -> Result<(), Failure> {
        let mut out = self.create("pubsub.jsonl")?;
        for domain in call(self.client, &call::ListDomains {}).await? {
            let mut request = call::Export {
                owner: pubsub::address(&domain.name),
                after: None,
            };
            loop {
                let page = match call(self.client, &request).await {
                    // The service has no nodes.
                    Err(ClientError::Refused(it)) if it.code == ErrorCode::UnknownUser => break,
                    page => page?,
                };
                for Record { owner, data } in page.records {
                    if let RecordData::Node(node) = data {
                        for line in self.in_node(&owner, &node) {
                            writeln!(out, "{line}").map_err(failed)?;
                        }
                    }
                }

                request.after = page.next;
                if request.after.is_none() {
                    break;
                }
            }
        }
        out.flush().map_err(failed)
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

        self.count(RecordKind::PubsubItems, items);
        lines
    }

    async fn files(&mut self) -> Result<(), Failure> {
        folder(&self.folder.join("files")).map_err(failed)?;
        let mut out = self.create("files.jsonl")?;
        let mut request = call::ListFiles {
            name: self.user.clone(),
            after: None,
        };
        let mut number = 0;
        loop {
            let page = call(self.client, &request).await?;
            for listed in page.files {
                number += 1;
                let path = self.download(number, &listed).await?;
                let line = json!({ "path": path, "file": listed });
                writeln!(out, "{line}").map_err(failed)?;
            }

            request.after = page.next;
            if request.after.is_none() {
                return out.flush().map_err(failed);
            }
        }
    }

    /// Returns the path of the content, unless the cluster does not have it.
    async fn download(
        &mut self,
        number: u64,
        listed: &ListedFile,
    ) -> Result<Option<String>, Failure> {
        // The end has the extension.
        let start = listed.name.len().saturating_sub(MAX_NAME_BYTES);
        let name = &listed.name[listed.name.ceil_char_boundary(start)..];
        let path = format!("files/{number}-{}", name.replace('/', "_"));

        let mut out = self.create(&path)?;
        let mut request = call::ReadFile {
            url: listed.url.clone(),
            part: 0,
        };
        loop {
            let part = match call(self.client, &request).await {
                Err(ClientError::Refused(it)) if it.code == ErrorCode::NotFound => {
                    self.left_out.add("files without content", &listed.name);
                    std::fs::remove_file(self.folder.join(&path)).map_err(failed)?;
                    return Ok(None);
                }
                part => part?,
            };
            let content = BASE64.decode(part.content.expose().as_bytes());
            let content = content.map_err(|it| Failure::Local(format!("{path}: {it}")))?;
            out.write_all(&content).map_err(failed)?;

            request.part += 1;
            if part.last {
                self.count("files", 1);
                return out.flush().map(|()| Some(path)).map_err(failed);
            }
        }
    }

    fn create(&self, path: &str) -> Result<BufWriter<File>, Failure> {
        file(&self.folder.join(path)).map_err(failed)
    }

    fn count(&mut self, kind: impl Into<Label>, count: u64) {
        *self.found.0.entry(kind.into()).or_default() += count;
        self.done.fetch_add(count, Ordering::Relaxed);
    }
}

/// Writes a directory to standard output.
fn pack(folder: &Path) -> io::Result<()> {
    let mut archive = tar::Builder::new(BufWriter::new(io::stdout()));
    archive.append_dir_all(".", folder)?;
    archive.into_inner()?.flush()
}
