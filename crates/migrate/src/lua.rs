//! Reads the values that Prosody writes as Lua: constants and tables, and nothing that computes.
//!
//! The libraries for Lua either run it or hold the syntax tree of a whole file, and an archive is
//! one file.

use std::io::BufRead;

use crate::Error;
use crate::input::{Input, MAX_DEPTH, NOT_UTF8, TOO_DEEP, TRUNCATED};

const CODE: &str = "the file is not in Prosody's data format (Lua code is never executed)";

#[derive(Debug, PartialEq)]
pub(crate) enum Value {
    Nil,
    Bool(bool),
    Number(f64),
    Bytes(Vec<u8>),
    /// Keys and values in the order of the text. The key of an element of the sequence is `Nil`.
    Table(Vec<(Self, Self)>),
}

impl Value {
    pub(crate) fn entries(&self) -> &[(Self, Self)] {
        if let Self::Table(entries) = self {
            entries
        } else {
            &[]
        }
    }

    /// The entries whose keys are texts.
    pub(crate) fn fields(&self) -> Result<Vec<(&str, &Self)>, Error> {
        let named = self
            .entries()
            .iter()
            .filter(|it| matches!(it.0, Self::Bytes(_)));
        named.map(|(key, value)| Ok((key.text()?, value))).collect()
    }

    /// The values whose keys are their places.
    pub(crate) fn sequence(&self) -> impl Iterator<Item = &Self> {
        self.entries()
            .iter()
            .filter(|it| matches!(it.0, Self::Nil | Self::Number(_)))
            .map(|it| &it.1)
    }

    pub(crate) fn get(&self, key: &str) -> &Self {
        self.entries()
            .iter()
            .find(|it| it.0.bytes() == key.as_bytes())
            .map_or(&Self::Nil, |it| &it.1)
    }

    /// The value of the key `false`, where Prosody keeps what is no entry of a list.
    pub(crate) fn extra(&self) -> &Self {
        self.entries()
            .iter()
            .find(|it| it.0 == Self::Bool(false))
            .map_or(&Self::Nil, |it| &it.1)
    }

    pub(crate) const fn is_true(&self) -> bool {
        !matches!(self, Self::Nil | Self::Bool(false))
    }

    pub(crate) fn bytes(&self) -> &[u8] {
        if let Self::Bytes(bytes) = self {
            bytes
        } else {
            &[]
        }
    }

    /// Empty if it is no string.
    pub(crate) fn text(&self) -> Result<&str, Error> {
        str::from_utf8(self.bytes()).map_err(|_| NOT_UTF8.into())
    }

    /// A text that is only displayed, with U+FFFD for bytes that are not UTF-8.
    pub(crate) fn lossy(&self) -> String {
        String::from_utf8_lossy(self.bytes()).into_owned()
    }

    pub(crate) const fn number(&self) -> Option<f64> {
        if let Self::Number(it) = self {
            Some(*it)
        } else {
            None
        }
    }
}

/// The value of a file `.dat`: `return VALUE;`
pub(crate) fn returned(input: &mut Input<impl BufRead>) -> Result<Value, Error> {
    space(input)?.ok_or("the file is empty, probably because it was truncated")?;
    keyword(input, "return")?;
    let value = value(input, 0)?;
    space(input)?;
    input.eat(b';')?;
    space(input)?.map_or(Ok(value), |_| Err(CODE.into()))
}

/// The next value of a file `.list`: `item(VALUE);`
pub(crate) fn item(input: &mut Input<impl BufRead>) -> Result<Option<Value>, Error> {
    input.begin_unit();
    if space(input)?.is_none() {
        return Ok(None);
    }
    keyword(input, "item")?;
    symbol(input, b'(')?;
    let value = value(input, 0)?;
    symbol(input, b')')?;
    input.eat(b';')?;
    Ok(Some(value))
}

/// After an error in a file `.list`, skips to the next line that may begin an item. The other lines
/// of an item are indented.
pub(crate) fn skip_item(input: &mut Input<impl BufRead>) -> Result<(), Error> {
    loop {
        input.begin_unit();
        input.copy_while(&mut Vec::new(), |it| it != b'\n')?;
        if !input.eat(b'\n')? || input.peek()? == Some(b'i') {
            return Ok(());
        }
    }
}

/// Skips white space and comments.
fn space(input: &mut Input<impl BufRead>) -> Result<Option<u8>, Error> {
    loop {
        let next = input.skip_space()?;
        if next != Some(b'-') || !input.fill_buf()?.starts_with(b"--") {
            return Ok(next);
        }
        input.copy_while(&mut Vec::new(), |it| it != b'\n')?;
    }
}

fn name(input: &mut Input<impl BufRead>) -> Result<String, Error> {
    let name = input.word(|it| it.is_ascii_alphanumeric() || it == b'_')?;
    input.peek()?.map(|_| name).ok_or_else(|| TRUNCATED.into())
}

fn keyword(input: &mut Input<impl BufRead>, wanted: &str) -> Result<(), Error> {
    if name(input)? == wanted {
        Ok(())
    } else {
        Err(CODE.into())
    }
}

fn symbol(input: &mut Input<impl BufRead>, wanted: u8) -> Result<(), Error> {
    space(input)?;
    if input.byte()? == wanted {
        Ok(())
    } else {
        Err(CODE.into())
    }
}

fn constant(name: &str) -> Option<Value> {
    match name {
        "true" | "false" => Some(Value::Bool(name == "true")),
        "nil" => Some(Value::Nil),
        _ => None,
    }
}

fn value(input: &mut Input<impl BufRead>, depth: usize) -> Result<Value, Error> {
    match space(input)?.ok_or(TRUNCATED)? {
        b'{' if depth >= MAX_DEPTH => Err(TOO_DEEP.into()),
        b'{' => table(input, depth + 1),
        b'"' | b'\'' => string(input),
        b'-' | b'0'..=b'9' => {
            let number = input.word(|it| it.is_ascii_digit() || b"+-.eE".contains(&it))?;
            number.parse().map(Value::Number).map_err(|_| CODE.into())
        }
        // Infinity is written as (1/0).
        b'(' => match input.word(|it| b"(-01/)".contains(&it))?.as_str() {
            "(1/0)" | "(-1/0)" | "(0/0)" => Ok(Value::Number(f64::INFINITY)),
            _ => Err(CODE.into()),
        },
        _ => constant(&name(input)?).ok_or_else(|| CODE.into()),
    }
}

fn table(input: &mut Input<impl BufRead>, depth: usize) -> Result<Value, Error> {
    input.byte()?;
    let mut entries = Vec::new();
    loop {
        input.allocate(2 * size_of::<Value>())?;
        entries.push(match space(input)?.ok_or(TRUNCATED)? {
            b'}' => return input.byte().map(|_| Value::Table(entries)),
            b'[' => {
                input.byte()?;
                let key = value(input, depth)?;
                symbol(input, b']')?;
                symbol(input, b'=')?;
                (key, value(input, depth)?)
            }
            b'a'..=b'z' | b'A'..=b'Z' | b'_' => {
                let name = name(input)?;
                match constant(&name) {
                    Some(value) => (Value::Nil, value),
                    None => (
                        Value::Bytes(name.into()),
                        symbol(input, b'=').and_then(|()| value(input, depth))?,
                    ),
                }
            }
            _ => (Value::Nil, value(input, depth)?),
        });
        match space(input)?.ok_or(TRUNCATED)? {
            b';' | b',' => input.consume(1),
            b'}' => {}
            _ => return Err(CODE.into()),
        }
    }
}

fn string(input: &mut Input<impl BufRead>) -> Result<Value, Error> {
    let quote = input.byte()?;
    let mut bytes = Vec::new();
    loop {
        input.copy_while(&mut bytes, |it| it != quote && it != b'\\')?;
        if input.byte()? == quote {
            return Ok(Value::Bytes(bytes));
        }
        let code = match input.byte()? {
            first @ b'0'..=b'9' => input.digits((first - b'0').into(), 10, 2)?,
            b'x' => input.digits(0, 16, 2)?,
            plain @ (b'\\' | b'"' | b'\'' | b'\n') => plain.into(),
            letter => b"abtnvfr"
                .iter()
                .position(|it| *it == letter)
                .map_or(u32::MAX, |it| it as u32 + 7),
        };
        bytes.push(
            code.try_into()
                .map_err(|_| "a string contains an invalid Lua escape sequence")?,
        );
    }
}
