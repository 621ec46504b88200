//! Writes archives for support: new files that only their owner may read.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use flate2::Compression;
use flate2::write::GzEncoder;
use xmpp_node_api::time::Timestamp;

/// Creates a new file of mode 0600.
///
/// # Errors
/// The file exists or cannot be created.
pub fn new_file(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    options.write(true).create_new(true).mode(0o600).open(path)
}

/// Writes pairs of file name and content as a gzip-compressed tar archive, and returns the writer.
///
/// # Errors
/// The archive cannot be written.
pub fn pack<'a, W: Write>(
    out: W,
    files: impl IntoIterator<Item = (String, &'a [u8])>,
) -> io::Result<W> {
    let mut archive = tar::Builder::new(GzEncoder::new(out, Compression::default()));
    for (name, content) in files {
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(content.len() as u64);
        header.set_mtime(Timestamp::now().unix_ms() / 1_000);
        archive.append_data(&mut header, name, content)?;
    }
    archive.into_inner()?.finish()
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn what_is_packed_is_read_again() {
        let files = [("top/status.json", "{}\n"), ("top/logs/a.log", "a line\n")];
        let given = files.map(|(name, content)| (name.to_owned(), content.as_bytes()));
        let packed = pack(Vec::new(), given).expect("written");
        let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(&packed[..]));
        let read = archive.entries().expect("an archive").map(|entry| {
            let mut entry = entry.expect("an entry");
            let name = entry.path().expect("a name").display().to_string();
            let mut content = String::new();
            entry.read_to_string(&mut content).expect("text");
            (name, content)
        });
        let read: Vec<_> = read.collect();
        let wanted = files.map(|(name, content)| (name.to_owned(), content.to_owned()));
        assert_eq!(read, wanted);
    }
}
