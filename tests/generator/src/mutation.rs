//! Changes a stanza at any of its elements, in ways that a stream still accepts.

use std::ops::Range;

use crate::GRAMMAR;
use crate::choices::Choices;
use crate::grammar::copies;

/// The positions of an element in a text.
struct ElementSpans {
    whole: Range<usize>,
    after_name: usize,
    content: Range<usize>,
}

/// One mutation of a stanza. The result is the stanza itself unless `accepts` agrees.
pub(crate) fn mutate(
    stanza: &str,
    choices: &mut Choices<'_>,
    accepts: &dyn Fn(&str) -> bool,
) -> String {
    let (text, elements) = outline(stanza);
    let target = choices.pick(&elements);
    let around: Vec<_> = elements
        .iter()
        .filter(|it| it.whole.contains(&target.whole.start))
        .collect();
    let ancestor = choices.pick(&around).after_name;
    let replace =
        |range: Range<usize>, new: &str| [&text[..range.start], new, &text[range.end..]].concat();
    let child = |new: &str| replace(target.content.end..target.content.end, new);
    let attribute = |new: &str| replace(target.after_name..target.after_name, new);
    let declared = |mut text: String, namespace: &str| {
        text.insert_str(ancestor, &format!(" xmlns:q='{namespace}'"));
        text
    };
    let attributes = &text[target.after_name..target.content.start];
    let quotes: Vec<_> = attributes
        .match_indices('\'')
        .map(|it| target.after_name + it.0)
        .collect();
    let (values, _) = quotes.as_chunks::<2>();
    let value = values.get(choices.below(values.len()));
    let value = value.map_or_else(|| target.content.clone(), |it| it[0] + 1..it[1]);
    let mutated = match choices.below(16) {
        0 | 1 => child(&GRAMMAR.generate("odd_child", choices)),
        2 => attribute(&GRAMMAR.generate("odd_attribute", choices)),
        3 | 4 => replace(value, &GRAMMAR.generate("odd_value", choices)),
        5 => replace(
            target.content.clone(),
            &GRAMMAR.generate("odd_value", choices),
        ),
        6 => replace(
            text[..value.start].rfind(' ').unwrap_or_default()..value.end + 1,
            "",
        ),
        7 => replace(
            target.whole.clone(),
            &text[target.whole.clone()].repeat(*choices.pick(&[0, 2, 20])),
        ),
        8 => declared(child("<q:x/>"), "urn:q"),
        9 => declared(attribute(" q:a='1'"), "urn:q"),
        10 => {
            let own = around.iter().rev().find_map(|it| {
                text[it.after_name..it.content.start]
                    .split_once("xmlns='")?
                    .1
                    .split('\'')
                    .next()
            });
            let mut prefixed = replace(target.content.end + 2..target.content.end + 2, "q:");
            prefixed.insert_str(
                ancestor,
                &format!(" xmlns:q='{}'", own.unwrap_or("jabber:client")),
            );
            let shift = if ancestor < target.whole.start {
                prefixed.len() - text.len() - 2
            } else {
                0
            };
            prefixed.insert_str(target.whole.start + 1 + shift, "q:");
            prefixed
        }
        11 => largest(300, accepts, |count| {
            child(&("<d>".repeat(count) + &"</d>".repeat(count)))
        }),
        12 => largest(200, accepts, |count| {
            let tag = |count| format!("<n{}>", copies(" xmlns:n§='n'", count));
            child(&(tag(50).repeat(count / 50) + &tag(count % 50) + &"</n>".repeat(count / 50 + 1)))
        }),
        13 => {
            let each = *choices.pick(&[" a§=''", " xmlns:a§='a'"]);
            largest(100, accepts, |count| attribute(&copies(each, count)))
        }
        14 => {
            let each = *choices.pick(&["a", "\"", "\t", "ä"]);
            largest(1 << 18, accepts, |count| {
                replace(value.clone(), &each.repeat(count))
            })
        }
        _ => {
            let each = *choices.pick(&[">", "'", "<e/>       "]);
            largest(1 << 18, accepts, |count| child(&each.repeat(count)))
        }
    };
    if accepts(&mutated) {
        mutated
    } else {
        stanza.to_owned()
    }
}

/// The text for the highest count below `end` that is accepted, so that it lies exactly at a limit.
fn largest(
    mut end: usize,
    accepts: &dyn Fn(&str) -> bool,
    make: impl Fn(usize) -> String,
) -> String {
    let mut good = 0;
    while good + 1 < end {
        let middle = good.midpoint(end);
        if accepts(&make(middle)) {
            good = middle
        } else {
            end = middle
        }
    }
    make(good)
}

/// The stanza with an end tag for each element, and its elements. No template has `>` in a value or
/// `<` in a CDATA section.
fn outline(stanza: &str) -> (String, Vec<ElementSpans>) {
    let mut text = String::new();
    let mut elements = Vec::<ElementSpans>::new();
    let mut open = Vec::new();
    for piece in stanza.split('<').skip(1) {
        let (tag, after) = piece.split_once('>').unwrap_or((piece, ""));
        let name = tag.trim_matches('/').split(' ').next().unwrap_or_default();
        let start = text.len();
        if !tag.starts_with('/') {
            text.extend(["<", tag.trim_end_matches('/'), ">"]);
        }
        if !tag.starts_with(['/', '!']) {
            open.push(elements.len());
            elements.push(ElementSpans {
                whole: start..start,
                after_name: start + 1 + name.len(),
                content: text.len()..text.len(),
            });
        }
        if let Some(at) = open.pop_if(|_| tag.starts_with('/') || tag.ends_with('/')) {
            elements[at].content.end = text.len();
            text.extend(["</", name, ">"]);
            elements[at].whole.end = text.len();
        }
        text += after;
    }
    (text, elements)
}
