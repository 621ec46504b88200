//! `xmpp data export --person`: writes the export of one [`person`] to a directory.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::json;
use xmpp_admin::connection::{AdminClient, ClientError};
use xmpp_migrate::person::{self, Cluster, Folder, Person};
use xmpp_node_api::admin::{Call, ErrorCode};

use super::export::{failed, file, folder, publish, scratch_beside, scratch_in};
use super::report::{Found, section};
use super::{call, find_user, with_progress};
use crate::{Answer, Failure, Output};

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
    let mut directory = Directory::create(scratch.path().join("export")).map_err(failed)?;
    let who = (details.as_ref()).map_or(Person::Removed(name, former), Person::Present);
    let source = Source(client);
    let export = person::export(&source, who, &mut directory, &done);
    let line = |it| format!("Exporting: {it} entries");
    let report = match with_progress(output, &done, line, export).await {
        Ok(report) => report,
        Err(person::Error::Cluster(error)) => return Err(error.into()),
        Err(person::Error::Folder(error)) => return Err(failed(error)),
    };
    if details.is_none() && done.load(Ordering::Relaxed) == 0 {
        let text = format!("nothing is stored about a removed user {name}");
        return Err(Failure::refused(text, "check the name"));
    }

    let (folder, found, left_out) = (directory.path, Found(report.found), report.left_out);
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

struct Source<'a>(&'a AdminClient);

impl Cluster for Source<'_> {
    type Error = ClientError;

    async fn ask<C: Call + Clone>(&self, request: &C) -> Result<C::Response, ClientError> {
        call(self.0, request).await
    }

    fn refusal(error: &ClientError) -> Option<ErrorCode> {
        match error {
            ClientError::Refused(it) => Some(it.code),
            ClientError::Unreachable { .. } | ClientError::Malformed { .. } => None,
        }
    }
}

struct Directory {
    path: PathBuf,
    open: Option<BufWriter<File>>,
}

impl Directory {
    fn create(path: PathBuf) -> io::Result<Self> {
        folder(&path)?;
        folder(&path.join("files"))?;
        Ok(Self { path, open: None })
    }
}

impl Folder for Directory {
    fn begin(&mut self, path: &str) -> io::Result<()> {
        self.flush()?;
        self.open = Some(file(&self.path.join(path))?);
        Ok(())
    }
}

impl Write for Directory {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.open.as_mut().map_or(Ok(0), |it| it.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.open.as_mut().map_or(Ok(()), Write::flush)
    }
}

/// Writes a directory to standard output.
fn pack(folder: &Path) -> io::Result<()> {
    let mut archive = tar::Builder::new(BufWriter::new(io::stdout()));
    archive.append_dir_all(".", folder)?;
    archive.into_inner()?.flush()
}
