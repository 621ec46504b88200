//! Finds the JSON in the body of a request, and decodes its characters. `Content-Type` is not
//! consulted, since `curl --data` labels JSON as a form.

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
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

/// The encoding of the byte order mark, or else UTF-8 in which invalid bytes are Windows-1252. One
/// character that a script has cut in half must not garble all the others.
fn characters(bytes: &[u8]) -> String {
    if Encoding::for_bom(bytes).is_some() {
        return UTF_8.decode(bytes).0.into_owned();
    }

    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text += chunk.valid();
        text += &WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0;
    }
    text
}
