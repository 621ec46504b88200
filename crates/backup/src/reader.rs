//! Opens the file of a backup, and joins the files of a chain into the one backup that a node
//! restores.
//!
//! The rows of all files follow each other, the oldest first. They include the erasures, and a
//! store skips what it has already. The state is that of the newest file.
//!
//! Bounds: a few buffers in memory. The chunks of earlier states are in a temporary file.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::time::{Duration, Instant};

use aws_lc_rs::digest::{Context, SHA256};
use flate2::bufread::MultiGzDecoder;
use xmpp_node_api::backup::{Contents, MAX_LINE_BYTES};

use crate::age::{Header, Key, Kind};
use crate::chain::Link;
use crate::chunks::{Entry, Pool};
use crate::{BackupError, Head, PIECE_BYTES, array, line};

/// A frame with a batch that has no records. It keeps a node waiting while an earlier state is
/// read.
const EMPTY_FRAME: [u8; 7] = [3, 0, 0, 0, 0, 0, 0];
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);

/// A file of which all that needs no key has been read.
pub struct Locked {
    /// The part in clear.
    pub head: Head,
    header: Header,
    input: Box<dyn BufRead + Send>,
}

/// A file of which the first line has been decrypted.
pub struct Opened {
    /// The part in clear, which matches the sealed part.
    pub head: Head,
    /// The first line.
    pub contents: Contents,
    /// The first line as text, with the fields of later releases.
    pub line: Vec<u8>,
    content: Box<dyn BufRead + Send>,
}

impl Locked {
    /// Reads the beginning of a file.
    ///
    /// # Errors
    /// Here and in this whole module: an error of the input, or one that contains a
    /// [`BackupError`].
    pub fn read(mut input: Box<dyn BufRead + Send>) -> io::Result<Self> {
        let head = Head::read(&mut input)?;
        if let Some(chained) = &head.chained {
            input = buffered(chained.checked(input, &chained.sums.sealed));
        }
        let header = Header::read(&mut input)?;
        Ok(Self {
            head,
            header,
            input,
        })
    }

    /// How the file is sealed.
    pub fn kind(&self) -> Kind {
        self.header.kind()
    }

    /// Decrypts the first line.
    ///
    /// # Errors
    /// See [`Self::read`]; [`BackupError::Closed`] if the key does not fit.
    pub fn open(self, key: &Key) -> io::Result<Opened> {
        let head = self.head;
        let mut content = buffered(self.header.open(self.input, key)?);
        if head.is_compressed {
            content = buffered(MultiGzDecoder::new(content));
        }
        let mut next = || line(&mut content, MAX_LINE_BYTES as u64).map_err(explained);
        // The part in clear can be changed by anybody.
        if let Some(chained) = &head.chained
            && !serde_json::from_slice::<Link>(&next()?).is_ok_and(|it| it == chained.link)
        {
            return Err(BackupError::Damaged.into());
        }
        let line = next()?;
        match serde_json::from_slice::<Contents>(&line) {
            Ok(contents) if contents.label == head.label => Ok(Opened {
                head,
                contents,
                line,
                content,
            }),
            _ => Err(BackupError::Damaged.into()),
        }
    }
}

impl Opened {
    /// Reads the rest of the file. Only its end shows that it is complete.
    ///
    /// # Errors
    /// See [`Locked::read`].
    pub fn check(&mut self) -> io::Result<()> {
        let copied = io::copy(&mut self.content, &mut io::sink());
        copied.map(drop).map_err(explained)
    }

    /// Copies the frames with rows, and returns the bytes that end them.
    fn copy_rows(&mut self, out: &mut dyn Write) -> io::Result<Vec<u8>> {
        if self.contents.store.is_none() {
            return Ok(Vec::new());
        }
        loop {
            let length = array(&mut self.content)?;
            let bytes = u64::from(u32::from_le_bytes(length));
            if bytes == 0 {
                return Ok([&length[..], &array::<8>(&mut self.content)?].concat());
            }
            out.write_all(&length)?;
            if io::copy(&mut self.content.by_ref().take(bytes), out)? < bytes {
                return Err(BackupError::Cut.into());
            }
        }
    }
}

/// Reads the files of a chain, the oldest first.
#[derive(Default)]
pub struct Replay {
    pool: Option<Pool>,
    /// The checksum of the last file.
    last: Option<String>,
    /// When the last [`EMPTY_FRAME`] was written. It spans files, since many small ones take long
    /// to decrypt with a passphrase.
    pub(crate) written: Option<Instant>,
}

impl Replay {
    /// Writes the rows of a file that later files continue.
    ///
    /// # Errors
    /// See [`Locked::read`]; any error of `out`.
    pub fn rows(&mut self, mut file: Opened, out: &mut dyn Write) -> io::Result<()> {
        self.follow(&file)?;
        let mut copy = || {
            file.copy_rows(out)?;
            loop {
                let written = *self.written.get_or_insert_with(Instant::now);
                if file.contents.store.is_some() && written.elapsed() >= KEEPALIVE_INTERVAL {
                    out.write_all(&EMPTY_FRAME)?;
                    out.flush()?;
                    self.written = None;
                }
                match Entry::read(&mut file.content)? {
                    Entry::New(chunk) => self.keep(chunk)?,
                    Entry::Known(_) => {}
                    Entry::End(_) => return file.check(),
                }
            }
        };
        copy().map_err(explained)
    }

    /// Writes the rows and the state of a file, and returns the length of the state. What it has
    /// written is valid only if it succeeds. `is_continued` says whether another file will
    /// follow.
    ///
    /// # Errors
    /// See [`Locked::read`]; any error of `out`.
    pub fn whole(
        &mut self,
        mut file: Opened,
        is_continued: bool,
        out: &mut dyn Write,
    ) -> io::Result<u64> {
        self.follow(&file)?;
        let mut copy = || {
            let end = file.copy_rows(out)?;
            out.write_all(&end)?;
            if file.head.chained.is_none() {
                return io::copy(&mut file.content, out);
            }
            let mut digest = Context::new(&SHA256);
            let mut bytes = 0;
            let mut write = |chunk: &[u8]| {
                digest.update(chunk);
                bytes += chunk.len() as u64;
                out.write_all(chunk)
            };
            let expected = loop {
                match Entry::read(&mut file.content)? {
                    Entry::New(chunk) => {
                        write(&chunk)?;
                        if is_continued {
                            self.keep(chunk)?;
                        }
                    }
                    Entry::Known(numbers) => {
                        let pool = self.pool.as_ref().ok_or(BackupError::Damaged)?;
                        for number in numbers {
                            write(&pool.get(number)?)?;
                        }
                    }
                    Entry::End(expected) => break expected,
                }
            };
            if digest.finish().as_ref() != expected {
                return Err(BackupError::Damaged.into());
            }
            file.check().map(|()| bytes)
        };
        copy().map_err(explained)
    }

    /// Fails unless the file continues the last one.
    fn follow(&mut self, file: &Opened) -> io::Result<()> {
        let chained = file.head.chained.as_ref();
        let parent = chained.and_then(|it| it.link.parent.as_ref());
        if parent.map(|it| &it.sha256) != self.last.as_ref() {
            return Err(BackupError::Damaged.into());
        }
        self.last = chained.map(|it| it.checksum().to_owned());
        Ok(())
    }

    fn keep(&mut self, chunk: Vec<u8>) -> io::Result<()> {
        let pool = self.pool.take().map_or_else(Pool::new, Ok)?;
        self.pool.insert(pool).push(chunk)
    }
}

fn buffered(input: impl Read + Send + 'static) -> Box<dyn BufRead + Send> {
    Box::new(BufReader::with_capacity(PIECE_BYTES, input))
}

/// Turns the errors of gzip, and a content that ends early, into a [`BackupError`].
fn explained(error: io::Error) -> io::Error {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => BackupError::Cut.into(),
        io::ErrorKind::InvalidInput => BackupError::Damaged.into(),
        _ => error,
    }
}
