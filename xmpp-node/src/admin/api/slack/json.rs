//! Reads JSON as scripts write it, which `serde_json` refuses: raw control characters, unknown
//! escapes, half surrogate pairs, single quotes, unquoted keys and trailing commas. It also reads
//! the beginning of a document that is too large. Numbers become strings.

use serde_json::{Map, Value};

/// A document, or its beginning.
pub(super) struct Document {
    pub(super) value: Value,
    pub(super) is_cut: bool,
}

/// Reads a text that has lost its end if `is_cut`. The error is the offset of the fault.
pub(super) fn parse(text: &str, is_cut: bool) -> Result<Document, usize> {
    let mut reader = Reader {
        rest: text,
        values: 0,
        is_cut,
    };

    match reader.value(0) {
        Some(value) if reader.rest.trim().is_empty() => Ok(Document {
            value,
            is_cut: reader.is_cut,
        }),
        _ => Err(text.len() - reader.rest.len()),
    }
}

struct Reader<'a> {
    rest: &'a str,
    values: usize,
    is_cut: bool,
}

impl<'a> Reader<'a> {
    fn value(&mut self, depth: usize) -> Option<Value> {
        self.values += 1;
        if self.values > MAX_VALUES {
            self.rest = "";
            self.is_cut = true;
        }

        if depth > MAX_DEPTH {
            None
        } else if self.take('{') {
            self.object(depth + 1)
        } else if self.take('[') {
            self.array(depth + 1)
        } else if self.rest.starts_with(QUOTES) {
            self.string().map(Value::String)
        } else {
            match self.word() {
                "null" => Some(Value::Null),
                word @ ("true" | "false") => Some(Value::Bool(word == "true")),
                word if word.parse::<f64>().is_ok() => Some(word.into()),
                _ => self.is_at_cut().then_some(Value::Null),
            }
        }
    }

    fn object(&mut self, depth: usize) -> Option<Value> {
        let mut fields = Map::new();
        while !self.take_unless_cut('}') {
            let key = match self.rest.starts_with(QUOTES) {
                true => self.string()?,
                false => self.word().to_owned(),
            };
            self.take_unless_cut(':').then_some(())?;
            fields.insert(key, self.value(depth)?);
            self.separator('}')?;
        }
        Some(Value::Object(fields))
    }

    fn array(&mut self, depth: usize) -> Option<Value> {
        let mut items = Vec::new();
        while !self.take_unless_cut(']') {
            items.push(self.value(depth)?);
            self.separator(']')?;
        }
        Some(Value::Array(items))
    }

    fn string(&mut self) -> Option<String> {
        let quote = self.character()?;
        let mut text = String::new();
        loop {
            if self.rest.starts_with('\\') {
                let units = std::iter::from_fn(|| self.escape());
                text.extend(char::decode_utf16(units).map(|it| it.unwrap_or('\u{fffd}')));
            }

            // The backslash of an unknown escape stays, as in `C:\Users`.
            match self.character() {
                Some(it) if it == quote => return Some(text),
                Some(it) => text.push(it),
                None => return self.is_cut.then_some(text),
            }
        }
    }

    /// Takes an escape sequence, and returns its unit of UTF-16.
    fn escape(&mut self) -> Option<u16> {
        let (letter, mut rest) = self.rest.strip_prefix('\\')?.split_at_checked(1)?;
        let unit = match letter {
            "u" => {
                let (digits, after) = rest.split_at_checked(4)?;
                rest = after;
                u16::from_str_radix(digits, 16).ok()?
            }
            "b" => 0x08,
            "t" => 0x09,
            "n" => 0x0a,
            "f" => 0x0c,
            "r" => 0x0d,
            "\"" | "'" | "\\" | "/" => letter.encode_utf16().next()?,
            _ => return None,
        };

        self.rest = rest;
        Some(unit)
    }

    fn word(&mut self) -> &'a str {
        let is_end = |it: char| !it.is_ascii_alphanumeric() && !"_+-.".contains(it);
        let end = self.rest.find(is_end).unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        word
    }

    fn character(&mut self) -> Option<char> {
        let mut characters = self.rest.chars();
        let first = characters.next();
        self.rest = characters.as_str();
        first
    }

    fn separator(&mut self, end: char) -> Option<()> {
        (self.take_unless_cut(',') || self.rest.starts_with(end)).then_some(())
    }

    /// Skips white space, and takes this character if it follows.
    fn take(&mut self, wanted: char) -> bool {
        let rest = self.rest.trim_start();
        self.rest = rest.strip_prefix(wanted).unwrap_or(rest);
        self.rest.len() < rest.len()
    }

    /// Like [`Self::take`], but at the cut every character counts as present.
    fn take_unless_cut(&mut self, wanted: char) -> bool {
        self.take(wanted) || self.is_at_cut()
    }

    const fn is_at_cut(&self) -> bool {
        self.is_cut && self.rest.is_empty()
    }
}

const QUOTES: [char; 2] = ['"', '\''];
/// Bounds the stack, also of those who walk the document.
const MAX_DEPTH: usize = 128;
/// Bounds the memory, since a value can need a hundred times the bytes of its text.
const MAX_VALUES: usize = 40_000;
