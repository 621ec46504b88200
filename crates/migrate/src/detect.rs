//! Recognises the format of a file or a folder by its content, and lets its reader read it.
//!
//! Standard input, gzip and tar are first unpacked into a [`Scratch`] folder.

use std::fs::File;
use std::io::{self, BufRead as _, Read};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use flate2::read::MultiGzDecoder;
use memchr::memmem;

use crate::ejabberd::{self, Rows};
use crate::input::{Input, TRUNCATED, mark_length};
use crate::pie::Documents;
use crate::piece::Collector;
use crate::scratch::{Scratch, WhileSpaceLasts};
use crate::tables::{Visit, mysql, postgresql, sqlite};
use crate::{Error, Remark, prosody, sorter};

/// This much of a source is read to recognise its format.
const START_BYTES: u64 = 64 << 10;
/// More than tar adds to fill its last record.
const MAX_PADDING_BYTES: u64 = 16 << 20;
const PIE: &str = "XEP-0227";
const KNOWN: &str = "XEP-0227, a Prosody data directory or groups file, an ejabberd dump, and an ejabberd database (SQLite file, \
 or plain-text output of pg_dump or mysqldump)";

/// Reads a source, and returns the name of its format.
pub(crate) fn read(path: &Path, out: &mut Collector) -> Result<&'static str, Error> {
    if path == Path::new("-") {
        return packed(&mut io::stdin().lock(), "standard input", out);
    }
    let name = path.display().to_string();
    let mut read = || {
        if path.is_dir() {
            out.written = out.written.max(written(path));
            return folder(path, out);
        }
        let mut opened = File::open(path)?;
        let earlier = out.written.take();
        let format = match path.is_file()
            && !start(&mut File::open(path)?).is_ok_and(|it| is_gzip(&it) || is_tar(&it))
        {
            true => file(path, out),
            false => packed(&mut opened, &name, out),
        };

        // The times in an archive survive copying, so they take precedence over that of its file.
        out.written = earlier.max(out.written.or_else(|| written(path)));
        format
    };
    read().map_err(|it| it.at(&name))
}

/// When a file, or the newest file in a folder, was written. The times of folders do not count,
/// because unpacking changes them.
fn written(path: &Path) -> Option<SystemTime> {
    let mut newest = None;
    let mut pending = vec![path.canonicalize().ok()?];
    while let Some(path) = pending.pop() {
        let Ok(about) = path.symlink_metadata() else {
            continue;
        };
        if about.is_file() {
            newest = newest.max(about.modified().ok());
        }
        if about.is_dir() {
            let entries = path.read_dir().into_iter().flatten().flatten();
            pending.extend(entries.map(|it| it.path()));
        }
    }
    newest
}

fn start(reader: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    reader
        .take(START_BYTES)
        .read_to_end(&mut start)
        .map(|_| start)
}

fn is_gzip(start: &[u8]) -> bool {
    start.starts_with(b"\x1f\x8b")
}

fn is_tar(start: &[u8]) -> bool {
    start.get(257..262) == Some(b"ustar")
}

fn packed(reader: &mut dyn Read, name: &str, out: &mut Collector) -> Result<&'static str, Error> {
    let temporary = Scratch::new(&tempfile::env::temp_dir()).map_err(sorter::failed)?;
    let path = temporary.path().join("source");
    let unpacked = unpack(reader, &path);
    let read = unpacked.and_then(|()| {
        if path.is_dir() {
            out.written = out.written.max(written(&path));
            folder(&path, out)
        } else {
            file(&path, out)
        }
    });
    // People know the source by its own name.
    let renamed = |text: String| text.replace(&path.display().to_string(), name);
    read.map_err(|it| {
        Error {
            place: it.place.map(renamed),
            cause: renamed(it.cause),
            is_fatal: it.is_fatal,
        }
        .at(name)
    })
}

fn unpack(reader: &mut dyn Read, path: &Path) -> Result<(), Error> {
    let first = start(reader).map_err(not_unpacked)?;
    let whole = first.as_slice().chain(reader);
    let mut plain: Box<dyn Read> = if is_gzip(&first) {
        Box::new(MultiGzDecoder::new(whole))
    } else {
        Box::new(whole)
    };

    let first = start(&mut plain).map_err(not_unpacked)?;
    let mut whole = WhileSpaceLasts::new(first.as_slice().chain(plain));
    if is_tar(&first) {
        return untar(&mut whole, path).map_err(not_unpacked);
    }

    // The wrong stream may have no end.
    Format::of(&first)?;
    let copied = File::create(path).and_then(|mut copy| io::copy(&mut whole, &mut copy));
    copied.map(drop).map_err(not_unpacked)
}

fn untar(archive: &mut dyn Read, path: &Path) -> io::Result<()> {
    // The library writes nothing outside the folder, also not through links.
    tar::Archive::new(&mut *archive).unpack(path)?;
    // An archive ends with two empty blocks, of which the library reads one. What follows them may
    // have no end, and reading it verifies the checksum of gzip.
    match io::copy(&mut archive.take(MAX_PADDING_BYTES), &mut io::sink())? {
        ..512 => Err(io::Error::other(TRUNCATED)),
        _ => Ok(()),
    }
}

fn not_unpacked(error: io::Error) -> Error {
    // The archive's library hides the cause of a failure behind the name of the entry.
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |it| it.source());
    let causes: Vec<String> = causes.map(ToString::to_string).collect();
    Error::from(format!(
        "cannot unpack the file into {} (--temp-dir): {}",
        tempfile::env::temp_dir().display(),
        causes.join(": ")
    ))
}

fn folder(path: &Path, out: &mut Collector) -> Result<&'static str, Error> {
    if prosody::is_data_folder(path) {
        return prosody::read(path, out).map(|()| "Prosody's data folder");
    }
    let mut entries = path
        .read_dir()?
        .map(|it| Ok(it?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    entries.sort();
    let (documents, others): (Vec<_>, Vec<_>) = entries
        .into_iter()
        .partition(|it| it.extension().is_some_and(|it| it == "xml"));
    if !documents.is_empty() {
        for other in &others {
            out.note(Remark::UnreferencedFile, &name_of(other));
        }
        return Documents::new(path, out).read_all(documents).map(|()| PIE);
    }
    // Jitsi has Prosody's data in a folder `data`, and an archive has the folders that lead to what
    // was packed.
    let is_real = |it: &&PathBuf| !it.is_symlink();
    match (
        others
            .iter()
            .filter(is_real)
            .find(|it| it.ends_with("data") && it.is_dir()),
        others.as_slice(),
    ) {
        (Some(only), _) => folder(only, out),
        (None, [only]) if is_real(&only) && only.is_dir() => folder(only, out),
        (None, [only]) if is_real(&only) => file(only, out),
        _ if others.iter().any(|it| it.ends_with("schema.DAT")) => Err(
            "Mnesia database files are not supported: use the file that `ejabberdctl dump` writes"
                .into(),
        ),
        _ => Err(
            format!("this directory has no known format; the supported formats are {KNOWN}").into(),
        ),
    }
}

fn name_of(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

fn file(path: &Path, out: &mut Collector) -> Result<&'static str, Error> {
    let start = Input::with(path, |it| Ok(it.fill_buf()?.to_vec()))?;
    match Format::of(&start)? {
        Format::Pie => {
            let folder = path.parent().filter(|it| !it.as_os_str().is_empty());
            let folder = folder.unwrap_or_else(|| Path::new("."));
            Documents::new(folder, out).read(path).map(|()| PIE)
        }
        Format::EjabberdDump => {
            Input::with(path, |it| ejabberd::read_dump(it, out)).map(|()| "ejabberd's dump")
        }
        Format::ProsodyGroups => Input::with(path, |it| prosody::read_groups(it, out))
            .map(|()| "Prosody's file of groups"),
        Format::Sqlite => database(out, |visit| sqlite::read(path, visit)),
        Format::Postgresql => database(out, |visit| {
            Input::with(path, |it| postgresql::read(it, visit))
        }),
        Format::Mysql => database(out, |visit| Input::with(path, |it| mysql::read(it, visit))),
    }
}

/// What a single file contains.
enum Format {
    Pie,
    EjabberdDump,
    ProsodyGroups,
    Sqlite,
    Postgresql,
    Mysql,
}

impl Format {
    /// Recognises a format by the first [`START_BYTES`].
    fn of(start: &[u8]) -> Result<Self, Error> {
        let contains = |bytes, text: &str| memmem::find(bytes, text.as_bytes()).is_some();
        let has = |text: &str| contains(&start[..start.len().min(1024)], text);
        // The reader of XML names the root of a short document.
        let may_be_export = (start.len() as u64) < START_BYTES
            || contains(start, "server-data")
            || contains(start, "host");

        match start[mark_length(start)?..].trim_ascii_start() {
            [] => Err("the file is empty".into()),
            [b'<', ..] if may_be_export => Ok(Self::Pie),
            [b'{' | b'%', ..] if has("{tables,") => Ok(Self::EjabberdDump),
            text if prosody::begins_groups(text) => Ok(Self::ProsodyGroups),
            text if text.starts_with(b"SQLite format 3\0") => Ok(Self::Sqlite),
            text if text.starts_with(b"PGDMP") => Err("the custom format of pg_dump is not supported: convert it to plain text with `pg_restore --file=FILE`".into()),
            _ if has("-- PostgreSQL database dump") => Ok(Self::Postgresql),
            _ if has("-- MySQL dump") || has("-- MariaDB dump") => Ok(Self::Mysql),
            _ if has("mnesia_log") || has("backup_log") => Err("binary Mnesia backups are not supported: use the file that `ejabberdctl dump` writes".into()),
            _ => Err(format!("this file has no known format; the supported formats are {KNOWN}").into()),
        }
    }
}

fn database(
    out: &mut Collector,
    read: impl FnOnce(Visit<'_>) -> Result<(), Error>,
) -> Result<&'static str, Error> {
    let mut rows = Rows::new(out)?;
    read(&mut |row| rows.row(row))?;
    rows.finish().map(|()| "ejabberd's SQL database")
}
