//! Turns what a node sends into the file of a backup.
//!
//! The rows of the store are frames, each with its length in front, and pass unchanged. A length of
//! 0 and a log index end them.
//!
//! Bounds: the first line, and the buffers of gzip and age.

use std::io::{self, BufWriter, Seek, SeekFrom, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use xmpp_node_api::backup::{Contents, MAX_LINE_BYTES};

use crate::age::{Lock, Sealer, seal};
use crate::chain::{Hashing, Known, Link, Parent, Sums, recipients};
use crate::chunks::Encoder;
use crate::{CHECKSUM, COMPRESSED_SINCE, PIECE_BYTES, SUMS, SUMS_BYTES, write_head};

/// Higher levels take twice the time to save a few percent.
const LEVEL: Compression = Compression::new(2);

/// Changes the first line of a backup before it is sealed.
pub type Amend = fn(Vec<u8>) -> io::Result<Vec<u8>>;

/// Takes the bytes of a node. Without [`Self::finish`], the file is incomplete.
pub struct Writer<'a, W: Write> {
    lock: &'a Lock,
    amend: Amend,
    parent: Option<(Parent, Known)>,
    line: Vec<u8>,
    /// The file, until the first line is complete. The label comes from that line.
    out: Option<W>,
    body: Option<Body<W>>,
}

/// A backup whose content is complete.
#[derive(Debug)]
pub struct Written {
    /// The backup's first line.
    pub contents: Contents,
    /// The backup's link, if it is part of a chain. Then it needs [`Self::add_checksums`].
    pub link: Option<Link>,
    /// The end of the label, and its offset.
    sums: Option<(u64, Vec<u8>)>,
}

struct Body<W: Write> {
    contents: Contents,
    link: Option<Link>,
    covered: Vec<u8>,
    sink: BufWriter<Sink<W>>,
    rows: Rows,
    state: Option<Encoder>,
}

enum Sink<W: Write> {
    Plain(Box<Sealer<Hashing<W>>>),
    Compressed(Box<GzEncoder<Sealer<Hashing<W>>>>),
}

/// Finds the end of the rows.
#[derive(Default)]
struct Rows {
    /// The part of a length that has arrived.
    length: Vec<u8>,
    /// The bytes until the next length, or until the state.
    left: usize,
    is_last: bool,
}

impl<'a, W: Write> Writer<'a, W> {
    /// `parent` is the backup after which the node was asked to continue, with the chunks of its
    /// chain. The node decides whether it does.
    pub const fn new(out: W, lock: &'a Lock, parent: Option<(Parent, Known)>) -> Self {
        Self {
            lock,
            amend: Ok,
            parent,
            line: Vec::new(),
            out: Some(out),
            body: None,
        }
    }

    /// Lets `amend` change the first line.
    #[must_use]
    pub fn amending(self, amend: Amend) -> Self {
        Self { amend, ..self }
    }

    /// Ends the file, and returns it.
    ///
    /// # Errors
    /// Any error of the file, and if the first line is incomplete.
    pub fn finish(self) -> io::Result<(Written, W)> {
        let mut body = self.body.ok_or_else(invalid)?;
        let index = body.state.map(|it| it.finish(&mut body.sink)).transpose()?;
        let sink = body.sink.into_inner();
        let sealed = match sink.map_err(io::IntoInnerError::into_error)? {
            Sink::Plain(sealer) => sealer.finish()?,
            Sink::Compressed(encoder) => encoder.finish()?.finish()?,
        };
        let sum = sealed.sum();
        let mut rest = Hashing::new(sealed.out, &body.covered);
        let mut end = None;
        if let Some(index) = index {
            rest.write_all(&index)?;
            let sums = Sums {
                sealed: sum,
                index: rest.sum(),
            };
            let text = [SUMS, &serde_json::to_vec(&sums)?, b"}"].concat();
            debug_assert!(text.len() <= SUMS_BYTES);
            end = Some((body.covered.len() as u64, text));
        } else if body.contents.label.level >= COMPRESSED_SINCE {
            let text = [CHECKSUM, &serde_json::to_vec(&sum)?, b"}"].concat();
            end = Some((body.covered.len() as u64, text));
        }
        rest.flush()?;
        let written = Written {
            contents: body.contents,
            link: body.link,
            sums: end,
        };
        Ok((written, rest.out))
    }

    fn begin(&mut self, mut out: W) -> io::Result<Body<W>> {
        let line = (self.amend)(std::mem::take(&mut self.line))?;
        let contents: Contents = serde_json::from_slice(&line).map_err(|_| invalid())?;
        let (parent, known) = match contents.increment.as_ref().is_some_and(|it| it.continues) {
            true => Some(self.parent.take().ok_or_else(invalid)?).unzip(),
            false => (None, None),
        };
        let link = contents.increment.as_ref().map(|it| Link {
            position: it.position.clone(),
            recipients: recipients(self.lock),
            parent,
        });
        let covered = write_head(&mut out, &contents.label, link.as_ref())?;
        let sealer = seal(Hashing::new(out, &covered), self.lock)?;
        let sink = match contents.label.level < COMPRESSED_SINCE {
            true => Sink::Plain(Box::new(sealer)),
            false => Sink::Compressed(Box::new(GzEncoder::new(sealer, LEVEL))),
        };
        let mut sink = BufWriter::with_capacity(PIECE_BYTES, sink);
        if let Some(link) = &link {
            writeln!(sink, "{}", serde_json::to_string(link)?)?;
        }
        sink.write_all(&line)?;
        let secret = contents.sealing_key.expose();
        Ok(Body {
            state: link
                .is_some()
                .then(|| Encoder::new(known.unwrap_or_default(), secret)),
            rows: Rows {
                is_last: contents.store.is_none(),
                ..Rows::default()
            },
            contents,
            link,
            covered,
            sink,
        })
    }
}

impl<W: Write> Write for Writer<'_, W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(body) = &mut self.body {
            let (rows, state) = bytes.split_at(body.rows.take(bytes));
            body.sink.write_all(rows)?;
            match &mut body.state {
                Some(encoder) => encoder.push(state, &mut body.sink)?,
                None => body.sink.write_all(state)?,
            }
            return Ok(bytes.len());
        }
        let end = bytes.iter().position(|it| *it == b'\n');
        let taken = end.map_or(bytes.len(), |at| at + 1);
        self.line.extend_from_slice(&bytes[..taken]);
        if self.line.len() > MAX_LINE_BYTES {
            return Err(invalid());
        }
        if let Some(out) = self.out.take_if(|_| end.is_some()) {
            self.body = Some(self.begin(out)?);
        }
        Ok(taken)
    }

    /// Does nothing, since age writes only whole chunks.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl<W: Write> std::fmt::Debug for Writer<'_, W> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Writer")
    }
}

impl Written {
    /// Writes the checksums into the label.
    ///
    /// # Errors
    /// Any error of `file`.
    pub fn add_checksums(&self, file: &mut (impl Write + Seek)) -> io::Result<()> {
        let Some((offset, text)) = &self.sums else {
            return Ok(());
        };
        file.seek(SeekFrom::Start(*offset))?;
        file.write_all(text)
    }
}

impl<W: Write> Write for Sink<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(out) => out.write(bytes),
            Self::Compressed(out) => out.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Rows {
    /// How many of the next bytes precede the state.
    fn take(&mut self, bytes: &[u8]) -> usize {
        let mut taken = 0;
        loop {
            let skipped = self.left.min(bytes.len() - taken);
            (self.left, taken) = (self.left - skipped, taken + skipped);
            if self.is_last || taken == bytes.len() {
                return taken;
            }
            self.length.push(bytes[taken]);
            taken += 1;
            if let Ok(length) = <[u8; 4]>::try_from(&self.length[..]) {
                self.length.clear();
                (self.left, self.is_last) = match u32::from_le_bytes(length) {
                    0 => (size_of::<u64>(), true),
                    length => (length as usize, false),
                };
            }
        }
    }
}

fn invalid() -> io::Error {
    io::Error::other(
        "the node sent an invalid backup: use an `xmpp` command from the same release as the node",
    )
}
