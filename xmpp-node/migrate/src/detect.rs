//! Recognises the format of a file or a folder by its content, and lets its reader read it.
//!
//! Standard input, gzip and tar are first unpacked into a temporary folder that only its owner can
//! open.

use std::fs::{File, Permissions};
use std::io::{self, BufRead as _, Read};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use flate2::read::MultiGzDecoder;
use memchr::memmem;

use crate::ejabberd::{self, Rows};
use crate::input::{BYTE_ORDER_MARK, Input, TRUNCATED};
use crate::pie::Documents;
use crate::piece::Collector;
use crate::tables::{Visit, mysql, postgresql, sqlite};
use crate::{Error, Remark, prosody, sorter};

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
    reader.take(1024).read_to_end(&mut start).map(|_| start)
}

fn is_gzip(start: &[u8]) -> bool {
    start.starts_with(b"\x1f\x8b")
}

fn is_tar(start: &[u8]) -> bool {
    start.get(257..262) == Some(b"ustar")
}

fn packed(reader: &mut dyn Read, name: &str, out: &mut Collector) -> Result<&'static str, Error> {
    let temporary = tempfile::Builder::new()
        .permissions(Permissions::from_mode(0o700))
        .tempdir()
        .map_err(sorter::failed)?;
    let path = temporary.path().join("source");
    let unpacked = unpack(reader, &path).map_err(|it| {
        Error::from(format!(
            "cannot unpack the file into {}: {it}",
            tempfile::env::temp_dir().display()
        ))
    });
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

fn unpack(reader: &mut dyn Read, path: &Path) -> io::Result<()> {
    let first = start(reader)?;
    let whole = first.as_slice().chain(reader);
    let mut plain: Box<dyn Read> = if is_gzip(&first) {
        Box::new(MultiGzDecoder::new(whole))
    } else {
        Box::new(whole)
    };
    let first = start(&mut plain)?;
    let mut whole = first.as_slice().chain(plain);
    if !is_tar(&first) {
        return io::copy(&mut whole, &mut File::create(path)?).map(drop);
    }
    // The library writes nothing outside the folder, also not through links.
    tar::Archive::new(&mut whole).unpack(path)?;
    // An archive ends with two empty blocks, of which the library reads one.
    if io::copy(&mut whole, &mut io::sink())? < 512 {
        Err(io::Error::other(TRUNCATED))
    } else {
        Ok(())
    }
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
    let header = &start[..start.len().min(1024)];
    let has = |text: &str| memmem::find(header, text.as_bytes()).is_some();
    match start.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&start).trim_ascii_start() {
        [] => Err("the file is empty".into()),
        [b'<', ..] => {
            let folder = path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or_else(|| Path::new("."));
            Documents::new(folder, out).read(path).map(|()| PIE)
        }
        [b'{' | b'%', ..] if has("{tables,") => Input::with(path, |it| ejabberd::read_dump(it, out)).map(|()| "ejabberd's dump"),
        text if prosody::begins_groups(text) => Input::with(path, |it| prosody::read_groups(it, out)).map(|()| "Prosody's file of groups"),
        text if text.starts_with(b"SQLite format 3\0") => database(out, |visit| sqlite::read(path, visit)),
        text if text.starts_with(b"PGDMP") => Err("the custom format of pg_dump is not supported: convert it to plain text with `pg_restore --file=FILE`".into()),
        _ if has("-- PostgreSQL database dump") => database(out, |visit| Input::with(path, |it| postgresql::read(it, visit))),
        _ if has("-- MySQL dump") || has("-- MariaDB dump") => database(out, |visit| Input::with(path, |it| mysql::read(it, visit))),
        _ if has("mnesia_log") || has("backup_log") => Err("binary Mnesia backups are not supported: use the file that `ejabberdctl dump` writes".into()),
        _ => Err(format!("this file has no known format; the supported formats are {KNOWN}").into()),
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
