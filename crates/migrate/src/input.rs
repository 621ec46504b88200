//! A file that is read byte by byte, and knows its line. One element, table or row may have
//! [`MAX_UNIT_BYTES`], and [`MAX_DEPTH`] levels.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

use encoding_rs::{Encoding, UTF_8};

use crate::Error;

const MAX_UNIT_BYTES: u64 = 16 << 20;
const MAX_UNIT_MEMORY_BYTES: usize = 64 << 20;
pub(crate) const MAX_DEPTH: usize = 200;

pub(crate) const TRUNCATED: &str = "unexpected end of file: the file is truncated";
pub(crate) const TOO_DEEP: &str = "the data is nested more than 200 levels deep";
pub(crate) const NOT_UTF8: &str = "a string is not UTF-8";

pub(crate) struct Input<R = BufReader<File>> {
    reader: R,
    line: u64,
    offset: u64,
    unit_start: u64,
    /// The memory that the values of this unit take, besides their texts.
    allocated: usize,
}

impl Input {
    /// Lets `read` read a file, and adds the place to its error.
    pub(crate) fn with<T>(
        path: &Path,
        read: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let mut input = Self::open(path).map_err(|it| it.at(path.display()))?;
        read(&mut input).map_err(|it| {
            it.at(format_args!(
                "{}, line {}, byte {}",
                path.display(),
                input.line,
                input.offset
            ))
        })
    }

    fn open(path: &Path) -> Result<Self, Error> {
        // A named pipe would never end.
        if !path.metadata()?.is_file() {
            return Err("not a regular file".into());
        }
        let mut input = Self::new(BufReader::with_capacity(64 << 10, File::open(path)?));
        let mark = mark_length(input.fill_buf()?)?;
        input.consume(mark);
        Ok(input)
    }
}

/// The length of the byte order mark at the start of a file, which must be in UTF-8.
pub(crate) fn mark_length(start: &[u8]) -> Result<usize, Error> {
    match Encoding::for_bom(start) {
        Some((encoding, length)) if encoding == UTF_8 => Ok(length),
        None if !start.iter().take(2).any(|byte| *byte == 0) => Ok(0),
        _ => Err("the file is UTF-16 or binary, but must be UTF-8".into()),
    }
}

impl<R: BufRead> Input<R> {
    pub(crate) const fn new(reader: R) -> Self {
        Self {
            reader,
            line: 1,
            offset: 0,
            unit_start: 0,
            allocated: 0,
        }
    }

    /// Tells that what was read so far is no longer in memory.
    pub(crate) const fn begin_unit(&mut self) {
        (self.unit_start, self.allocated) = (self.offset, 0);
    }

    /// Counts memory for a value of this unit. Tiny values take many times the bytes that they have
    /// in the file.
    pub(crate) fn allocate(&mut self, bytes: usize) -> Result<(), Error> {
        self.allocated += bytes;
        match self.allocated {
            ..=MAX_UNIT_MEMORY_BYTES => Ok(()),
            _ => Err("a single element, table or row needs more than 64 MiB of memory".into()),
        }
    }

    pub(crate) fn peek(&mut self) -> Result<Option<u8>, Error> {
        Ok(self.fill_buf()?.first().copied())
    }

    pub(crate) fn byte(&mut self) -> Result<u8, Error> {
        let byte = self.peek()?.ok_or(TRUNCATED)?;
        self.consume(1);
        Ok(byte)
    }

    /// Takes the next byte if it is this one.
    pub(crate) fn eat(&mut self, byte: u8) -> Result<bool, Error> {
        let is_next = self.peek()? == Some(byte);
        self.consume(is_next.into());
        Ok(is_next)
    }

    pub(crate) fn expect(&mut self, text: &str) -> Result<(), Error> {
        for byte in text.bytes() {
            if self.byte()? != byte {
                return Err(format!("`{text}` is expected here").into());
            }
        }
        Ok(())
    }

    /// Appends the next bytes to `out` as long as they fit.
    pub(crate) fn copy_while(
        &mut self,
        out: &mut Vec<u8>,
        fits: impl Fn(u8) -> bool,
    ) -> Result<(), Error> {
        loop {
            let buffer = self.fill_buf()?;
            let end = buffer.iter().position(|it| !fits(*it));
            let length = end.unwrap_or(buffer.len());
            out.extend_from_slice(&buffer[..length]);
            self.consume(length);
            if end.is_some() || length == 0 {
                return Ok(());
            }
        }
    }

    pub(crate) fn word(&mut self, fits: impl Fn(u8) -> bool) -> Result<String, Error> {
        let mut bytes = Vec::new();
        self.copy_while(&mut bytes, fits)?;
        utf8(bytes)
    }

    /// Skips white space, and returns the byte after it.
    pub(crate) fn skip_space(&mut self) -> Result<Option<u8>, Error> {
        loop {
            let buffer = self.fill_buf()?;
            match buffer
                .iter()
                .take_while(|it| it.is_ascii_whitespace())
                .count()
            {
                0 => return Ok(buffer.first().copied()),
                length => self.consume(length),
            }
        }
    }

    /// Up to `max` further digits of a number that begins with the value `first`.
    pub(crate) fn digits(&mut self, first: u32, radix: u32, max: usize) -> Result<u32, Error> {
        let mut value = first;
        for _ in 0..max {
            let Some(digit) = self.peek()?.and_then(|it| char::from(it).to_digit(radix)) else {
                break;
            };
            value = value * radix + digit;
            self.consume(1);
        }
        Ok(value)
    }

    /// The next line without its end, as a unit; `None` after the last one.
    pub(crate) fn next_line(&mut self) -> Result<Option<Vec<u8>>, Error> {
        self.begin_unit();
        // The end of the line before is taken only now, so that an error names the right line.
        if self.offset > 0 {
            self.eat(b'\n')?;
        }
        let mut line = Vec::new();
        let has_more = self.peek()?.is_some();
        self.copy_while(&mut line, |it| it != b'\n')?;
        line.pop_if(|it| *it == b'\r');
        Ok(has_more
            .then_some(line)
            .inspect(|_| self.offset = self.offset.max(1)))
    }
}

impl<R: BufRead> Read for Input<R> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(out)?;
        self.consume(length);
        Ok(length)
    }
}

impl<R: BufRead> BufRead for Input<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.offset - self.unit_start > MAX_UNIT_BYTES {
            return Err(io::Error::other(
                "a single element, table or row is larger than 16 MiB",
            ));
        }
        self.reader.fill_buf()
    }

    fn consume(&mut self, length: usize) {
        if length > 0 {
            let taken = self
                .reader
                .fill_buf()
                .ok()
                .and_then(|it| it.get(..length))
                .unwrap_or_default();
            self.line += memchr::memchr_iter(b'\n', taken).count() as u64;
            self.offset += length as u64;
            self.reader.consume(length);
        }
    }
}

pub(crate) fn utf8(bytes: Vec<u8>) -> Result<String, Error> {
    String::from_utf8(bytes).map_err(|_| NOT_UTF8.into())
}

/// The real path of a file that must be in `folder`, also after links are followed.
pub(crate) fn resolve_within(folder: &Path, path: &Path) -> Result<PathBuf, Error> {
    let real = path
        .canonicalize()
        .map_err(|it| format!("{}: {it}", path.display()))?;
    match real.starts_with(folder.canonicalize()?) {
        true => Ok(real),
        false => Err(format!(
            "{} points outside the directory {}",
            path.display(),
            folder.display()
        )
        .into()),
    }
}
