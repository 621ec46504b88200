//! Reads terms of Erlang as ejabberd prints them, one at a time.
//!
//! The libraries for them read the binary format, or need the whole text in memory and as UTF-8. A
//! dump is large, and is Latin-1.

use std::io::BufRead;

use crate::Error;
use crate::input::{Input, MAX_DEPTH, NOT_UTF8, TOO_DEEP, TRUNCATED, utf8};

const UNKNOWN: &str = "invalid or unsupported Erlang term";

#[derive(Debug, PartialEq)]
pub(crate) enum Term {
    /// An atom, or a number as its digits.
    Atom(String),
    /// A binary or a string.
    Bytes(Vec<u8>),
    /// A tuple, a list, or the keys and values of a map.
    Sequence(Vec<Self>),
}

static NOTHING: Term = Term::Sequence(Vec::new());

impl Term {
    /// The term in a column of a database.
    pub(crate) fn parse(text: &[u8]) -> Result<Self, Error> {
        term(&mut Input::new(text), 0)
            .map_err(|_| "a column does not contain a complete Erlang term".into())
    }

    pub(crate) fn items(&self) -> &[Self] {
        if let Self::Sequence(items) = self {
            items
        } else {
            &[]
        }
    }

    /// An empty sequence if there is no such element.
    pub(crate) fn at(&self, index: usize) -> &Self {
        self.items().get(index).unwrap_or(&NOTHING)
    }

    /// The value of a key in a list of pairs.
    pub(crate) fn get(&self, key: &str) -> &Self {
        self.items()
            .iter()
            .find(|it| it.at(0).is(key))
            .map_or(&NOTHING, |it| it.at(1))
    }

    pub(crate) fn is(&self, atom: &str) -> bool {
        matches!(self, Self::Atom(it) if it == atom)
    }

    /// Empty for a sequence.
    pub(crate) fn text(&self) -> Result<&str, Error> {
        match self {
            Self::Atom(text) => Ok(text),
            Self::Bytes(bytes) => str::from_utf8(bytes).map_err(|_| NOT_UTF8.into()),
            Self::Sequence(_) => Ok(""),
        }
    }

    /// A text that is only displayed, with U+FFFD for bytes that are not UTF-8.
    pub(crate) fn lossy(&self) -> String {
        match self {
            Self::Atom(text) => text.clone(),
            Self::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            Self::Sequence(_) => String::new(),
        }
    }

    pub(crate) fn texts(&self) -> Result<Vec<String>, Error> {
        self.items()
            .iter()
            .map(|it| it.text().map(str::to_owned))
            .collect()
    }

    pub(crate) fn number(&self) -> Option<u64> {
        self.text().ok()?.parse().ok()
    }
}

/// The next term of a file, in which each ends with a full stop.
pub(crate) fn next(input: &mut Input<impl BufRead>) -> Result<Option<Term>, Error> {
    input.begin_unit();
    if space(input)?.is_none() {
        return Ok(None);
    }
    let term = term(input, 0)?;
    space(input)?;
    input.expect(".").map(|()| Some(term))
}

/// Skips white space and comments.
fn space(input: &mut Input<impl BufRead>) -> Result<Option<u8>, Error> {
    loop {
        match input.skip_space()? {
            Some(b'%') => input.copy_while(&mut Vec::new(), |it| it != b'\n')?,
            next => return Ok(next),
        }
    }
}

fn term(input: &mut Input<impl BufRead>, depth: usize) -> Result<Term, Error> {
    if depth >= 2 * MAX_DEPTH {
        return Err(TOO_DEEP.into());
    }
    match space(input)?.ok_or(TRUNCATED)? {
        b'{' => sequence(input, "{", b'}', depth),
        b'[' => sequence(input, "[", b']', depth),
        b'#' => sequence(input, "#{", b'}', depth),
        b'<' => binary(input),
        b'"' => quoted(input, Vec::new()).map(Term::Bytes),
        b'\'' => quoted(input, Vec::new()).and_then(utf8).map(Term::Atom),
        b'-' | b'0'..=b'9' => input
            .word(|it| it.is_ascii_digit() || b"+-.e".contains(&it))
            .map(Term::Atom),
        b'a'..=b'z' => input
            .word(|it| it.is_ascii_alphanumeric() || b"_@".contains(&it))
            .map(Term::Atom),
        _ => Err(UNKNOWN.into()),
    }
}

fn sequence(
    input: &mut Input<impl BufRead>,
    start: &str,
    end: u8,
    depth: usize,
) -> Result<Term, Error> {
    input.expect(start)?;
    let mut items = Vec::new();
    if space(input)? == Some(end) {
        return input.byte().map(|_| Term::Sequence(items));
    }
    loop {
        input.allocate(size_of::<Term>())?;
        items.push(term(input, depth + 1)?);
        space(input)?;
        match input.byte()? {
            b',' | b'|' => {}
            b'=' => input.expect(">")?,
            next if next == end => return Ok(Term::Sequence(items)),
            _ => return Err(UNKNOWN.into()),
        }
    }
}

fn binary(input: &mut Input<impl BufRead>) -> Result<Term, Error> {
    input.expect("<<")?;
    let mut bytes = Vec::new();
    loop {
        match space(input)?.ok_or(TRUNCATED)? {
            b'>' => return input.expect(">>").map(|()| Term::Bytes(bytes)),
            b',' => input.consume(1),
            b'/' => input.expect("/utf8")?,
            b'"' => bytes = quoted(input, bytes)?,
            b'0'..=b'9' => bytes.push(input.digits(0, 10, 3)?.try_into().map_err(|_| UNKNOWN)?),
            _ => return Err(UNKNOWN.into()),
        }
    }
}

/// Appends what is between quotes to `bytes`.
fn quoted(input: &mut Input<impl BufRead>, mut bytes: Vec<u8>) -> Result<Vec<u8>, Error> {
    let quote = input.byte()?;
    loop {
        input.copy_while(&mut bytes, |it| it != quote && it != b'\\')?;
        if input.byte()? == quote {
            return Ok(bytes);
        }
        match input.byte()? {
            first @ b'0'..=b'7' => bytes.push(
                input
                    .digits((first - b'0').into(), 8, 2)?
                    .try_into()
                    .map_err(|_| UNKNOWN)?,
            ),
            b'x' if input.eat(b'{')? => {
                let it = char::from_u32(input.digits(0, 16, 6)?).ok_or(UNKNOWN)?;
                bytes.extend_from_slice(it.encode_utf8(&mut [0; 4]).as_bytes());
                input.expect("}")?;
            }
            b'x' => bytes.push(input.digits(0, 16, 2)? as u8),
            b'e' => bytes.push(27),
            b'd' => bytes.push(127),
            b's' => bytes.push(b' '),
            other => bytes.push(
                b"btnvfr"
                    .iter()
                    .position(|it| *it == other)
                    .map_or(other, |it| it as u8 + 8),
            ),
        }
    }
}
