//! Encodes a section of a snapshot directly into its destination, and decodes it directly from its
//! source.
//!
//! ```text
//! section = length u64, then values in postcard
//! ```
//! The reader cannot lend its bytes, so a stored type must deserialize as a string or byte buffer,
//! not as `&str` or `&[u8]`.
//!
//! Bounds: [`BUFFER_BYTES`] of memory and the longest single string, however large the section is.

use std::io::{self, BufReader, BufWriter, Read, Take, Write};

use postcard::{de_flavors, ser_flavors};
use serde::de::DeserializeOwned;
use serde::ser::SerializeSeq as _;
use serde::{Serialize, Serializer};

use super::malformed;

/// Reads the values of one section.
pub(in crate::router) struct SectionReader<'a> {
    input: BufReader<Take<&'a mut dyn Read>>,
    /// The last string.
    text: Vec<u8>,
    /// postcard's errors cannot carry that of the source.
    error: Option<io::Error>,
}

impl<'a> SectionReader<'a> {
    pub(in crate::router) fn open(input: &'a mut dyn Read) -> io::Result<Self> {
        let mut length = [0; 8];
        input.read_exact(&mut length)?;
        let length = u64::from_le_bytes(length);
        let capacity = length.min(BUFFER_BYTES as u64) as usize;
        Ok(Self {
            input: BufReader::with_capacity(capacity, Read::take(input, length)),
            text: Vec::new(),
            error: None,
        })
    }

    /// The number of unread bytes.
    pub(in crate::router) fn remaining(&self) -> u64 {
        self.input.get_ref().limit() + self.input.buffer().len() as u64
    }

    /// Reads the next value.
    pub(in crate::router) fn value<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let value = T::deserialize(&mut postcard::Deserializer::from_flavor(&mut *self));
        value.map_err(|_| match self.error.take() {
            Some(error) if error.kind() != io::ErrorKind::UnexpectedEof => error,
            _ => malformed(UNREADABLE),
        })
    }

    /// Reads a value that must end the section.
    pub(in crate::router) fn last_value<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let value = self.value()?;
        match self.remaining() {
            0 => Ok(value),
            _ => Err(malformed(UNREADABLE)),
        }
    }

    fn failed(&mut self, error: io::Error) -> postcard::Error {
        self.error = Some(error);
        postcard::Error::DeserializeUnexpectedEnd
    }
}

impl<'de, 'a: 'de> de_flavors::Flavor<'de> for &'de mut SectionReader<'a> {
    type Remainder = ();
    type Source = ();

    #[inline]
    fn pop(&mut self) -> postcard::Result<u8> {
        let mut byte = [0];
        match self.input.read_exact(&mut byte) {
            Ok(()) => Ok(byte[0]),
            Err(error) => Err(self.failed(error)),
        }
    }

    fn size_hint(&self) -> Option<usize> {
        usize::try_from(self.remaining()).ok()
    }

    fn try_take_n(&mut self, _: usize) -> postcard::Result<&'de [u8]> {
        Err(postcard::Error::WontImplement)
    }

    fn try_take_n_temp<'b>(&'b mut self, length: usize) -> postcard::Result<&'b [u8]>
    where
        'de: 'b,
    {
        self.text.clear();
        // The buffer grows with the bytes that arrive, not with the length that was announced.
        while self.text.len() < length {
            let start = self.text.len();
            self.text.resize(length.min(start + BUFFER_BYTES), 0);
            if let Err(error) = self.input.read_exact(&mut self.text[start..]) {
                return Err(self.failed(error));
            }
        }
        Ok(&self.text)
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}

/// Writes a value as one section. The length comes first, so the value is serialized twice.
pub(in crate::router) fn write_section(
    out: &mut dyn Write,
    value: &impl Serialize,
) -> io::Result<()> {
    let length = postcard::serialize_with_flavor(value, ser_flavors::Size::default());
    let length: usize = length.map_err(io::Error::other)?;
    out.write_all(&(length as u64).to_le_bytes())?;
    let mut writer = Writer {
        out: BufWriter::with_capacity(length.min(BUFFER_BYTES), out),
        error: None,
    };
    match postcard::serialize_with_flavor(value, &mut writer) {
        Ok(()) => writer.out.flush(),
        Err(error) => Err(writer.error.unwrap_or_else(|| io::Error::other(error))),
    }
}

struct Writer<'a> {
    out: BufWriter<&'a mut dyn Write>,
    /// postcard's errors cannot carry that of the destination.
    error: Option<io::Error>,
}

impl ser_flavors::Flavor for &mut Writer<'_> {
    type Output = ();

    #[inline]
    fn try_extend(&mut self, bytes: &[u8]) -> postcard::Result<()> {
        self.out.write_all(bytes).map_err(|error| {
            self.error = Some(error);
            postcard::Error::SerializeBufferFull
        })
    }

    #[inline]
    fn try_push(&mut self, byte: u8) -> postcard::Result<()> {
        self.try_extend(&[byte])
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}

/// Serializes like a vector of this length, but holds only one element at a time. The function
/// returns the elements.
pub(crate) struct Sequence<F>(pub(crate) usize, pub(crate) F);

impl<F: Fn() -> I, I: Iterator<Item: Serialize>> Serialize for Sequence<F> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut sequence = serializer.serialize_seq(Some(self.0))?;
        self.1().try_for_each(|it| sequence.serialize_element(&it))?;
        sequence.end()
    }
}

const BUFFER_BYTES: usize = 64 << 10;
pub(super) const UNREADABLE: &str = "unreadable snapshot";

#[cfg(test)]
mod tests {
    use super::*;

    /// Fails after so many bytes, and remembers the largest transfer.
    #[derive(Default)]
    struct Disk {
        bytes: Vec<u8>,
        capacity: usize,
        largest: usize,
    }

    impl Write for Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.largest = self.largest.max(bytes.len());
            if self.bytes.len() + bytes.len() > self.capacity {
                Err(io::ErrorKind::StorageFull.into())
            } else {
                self.bytes.write(bytes)
            }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    impl Read for Disk {
        fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
            Err(io::ErrorKind::PermissionDenied.into())
        }
    }

    fn texts() -> Vec<String> {
        (0..3000).map(|it| "é".repeat(it % 300)).collect()
    }

    fn disk(capacity: usize) -> Disk {
        Disk {
            capacity,
            ..Disk::default()
        }
    }

    #[test]
    fn a_large_section_is_written_in_pieces_and_read_again() {
        let texts = texts();
        let mut disk = disk(usize::MAX);
        write_section(&mut disk, &Sequence(texts.len(), || texts.iter())).expect("it fits");
        assert!(disk.largest <= BUFFER_BYTES && disk.bytes.len() > 10 * BUFFER_BYTES);
        assert_eq!(disk.bytes[8..], postcard::to_stdvec(&texts).expect("valid"));
        let long = "x".repeat(3 * BUFFER_BYTES + 1);
        write_section(&mut disk, &long).expect("it fits");
        let mut input = &disk.bytes[..];
        let first = SectionReader::open(&mut input).and_then(|mut it| it.last_value());
        assert_eq!(first.ok(), Some(texts));
        let second = SectionReader::open(&mut input).and_then(|mut it| it.last_value());
        assert_eq!(second.ok(), Some(long));
    }

    #[test]
    fn errors_of_the_disk_are_reported_as_they_are() {
        let mut disk = disk(3 * BUFFER_BYTES);
        let error = write_section(&mut disk, &texts()).expect_err("the disk is full");
        assert_eq!(error.kind(), io::ErrorKind::StorageFull);
        let mut input = disk.bytes.as_slice().chain(Disk::default());
        let read =
            SectionReader::open(&mut input).and_then(|mut it| it.last_value::<Vec<String>>());
        assert_eq!(
            read.expect_err("unreadable").kind(),
            io::ErrorKind::PermissionDenied
        );
    }
}
