//! XML as Prosody stores it.

use crate::Error;
use crate::lua::Value;
use crate::xml::{Content, Element};

/// The element of a table that has `name`, `attr`, and its content as a sequence.
pub(super) fn element(table: &Value, parent: &str) -> Result<Element, Error> {
    let name = table.get("name").text()?;
    let attributes = table.get("attr");
    if name.is_empty() {
        return Err("a Lua table is not a valid Prosody stanza".into());
    }
    let namespace = if attributes.get("xmlns").is_true() {
        attributes.get("xmlns").text()?
    } else {
        parent
    };
    let mut element = Element::new(name, namespace);
    let mut fields = attributes.fields()?;
    // Lua writes them in any order, and the same source must give the same text.
    fields.sort_by_key(|it| it.0);
    for (at, (key, value)) in fields.into_iter().filter(|it| it.0 != "xmlns").enumerate() {
        let key = match key.split_once(['\u{1}', '|']) {
            Some(("http://www.w3.org/XML/1998/namespace", name)) => format!("xml:{name}"),
            Some((uri, name)) => {
                element
                    .attributes
                    .push((format!("xmlns:n{at}"), uri.to_owned()));
                format!("n{at}:{name}")
            }
            None => key.to_owned(),
        };
        let value = value
            .number()
            .map_or_else(|| value.text().map(str::to_owned), |it| Ok(it.to_string()))?;
        element.attributes.push((key, value));
    }
    for content in table.sequence() {
        element.content.push(match content {
            Value::Table(_) => Content::Element(self::element(content, namespace)?),
            _ => Content::Text(content.text()?.to_owned()),
        });
    }
    Ok(element)
}
