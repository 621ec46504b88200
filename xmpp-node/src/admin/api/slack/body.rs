//! Finds the JSON in the body of a request, and decodes its characters. `Content-Type` is not
//! consulted, since `curl --data` labels JSON as a form.

use percent_encoding::percent_decode;

use super::json::{self, Document};

/// The error is the offset of a fault in the JSON.
pub(super) fn read(body: &[u8], is_cut: bool) -> Result<Document, usize> {
    let body = characters(body);
    let parse = |text: &str| json::parse(text, is_cut);
    if body.trim_start().starts_with('{') {
        return parse(&body);
    }
    if let Some(part) = multipart_payload(&body) {
        return parse(part);
    }

    let later = || Some(body.split_once("&payload=")?.1);
    let Some(rest) = body.trim_start().strip_prefix("payload=").or_else(later) else {
        return parse(&body);
    };
    match rest.split_once('&') {
        None => parse(&form_value(rest)),
        // If the field ends within the JSON, a script has not encoded it.
        Some((field, _)) => json::parse(&form_value(field), false).or_else(|_| parse(rest)),
    }
}

fn multipart_payload(body: &str) -> Option<&str> {
    let boundary = body.lines().next().filter(|it| it.starts_with("--"))?;
    body.split(boundary).find_map(|part| {
        let (headers, content) = part.split_once("\r\n\r\n")?;
        let headers = headers.replace('"', "");
        headers.contains(" name=payload").then_some(content)
    })
}

fn form_value(encoded: &str) -> String {
    let spaced = encoded.replace('+', " ");
    characters(&percent_decode(spaced.as_bytes()).collect::<Vec<u8>>())
}

/// UTF-16 after its byte order mark, or else UTF-8 in which invalid bytes are Windows-1252.
fn characters(bytes: &[u8]) -> String {
    let utf16 = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = bytes.as_chunks().0.iter().copied().map(unit).collect();
        String::from_utf16_lossy(&units)
    };
    let bytes = match bytes {
        [0xff, 0xfe, rest @ ..] => return utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => return utf16(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => rest,
    };

    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(chunk.invalid().iter().map(|&byte| {
            let special = WINDOWS_1252.chars().nth(usize::from(byte & 0x7f));
            special.unwrap_or_else(|| char::from(byte))
        }));
    }
    text
}

/// The characters from 0x80 to 0x9f. The others are those of Latin-1.
const WINDOWS_1252: &str = "€?‚ƒ„…†‡ˆ‰Š‹Œ?Ž??‘’“”•–—˜™š›œ?žŸ";
