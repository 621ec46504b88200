//! The texts of errors from level 6 on.
//!
//! An error is a result of `apply`, so the texts of lower levels cannot change. Some are also keys
//! in import reports.

use crate::router::Level;

/// The text to send at this level, for a text of level 5.
pub(in crate::modules) fn shown(level: Level, text: &'static str) -> &'static str {
    if level < Level::PEP_WORDING {
        return text;
    }
    let entry = TEXTS.iter().find(|(released, _)| *released == text);
    entry.map_or(text, |(_, current)| current)
}

const TEXTS: &[(&str, &str)] = &[
    (
        "the server has no space at present; tell its administrator",
        "the server's storage is full; contact its administrator",
    ),
    (
        "the account stores as much as it may; delete nodes or items",
        "the account's storage limit is reached; delete nodes or items",
    ),
    (
        "an account may have 2000 bookmarks; remove some",
        "the maximum is 2000 bookmarks per account; remove some",
    ),
    (
        "the list of bookmarks must declare no prefix",
        "the bookmark list must not declare a namespace prefix",
    ),
    (
        "this node shows the items of urn:xmpp:bookmarks:1; remove them there",
        "this node mirrors urn:xmpp:bookmarks:1; remove the items from that node instead",
    ),
    (
        "the bookmarks of an account may have 32768 XML tags and attributes; remove some extensions",
        "the bookmarks exceed the maximum of 32768 XML tags and attributes; remove some extensions",
    ),
    (
        "the options have a field that the node's form lacks",
        "the options contain an unsupported field",
    ),
    (
        "bookmarks need the access model whitelist, and persistent items",
        "bookmarks require the whitelist access model and persistent items",
    ),
    (
        "a field has more than 32 values, or one of more than 1023 bytes",
        "a field has more than 32 values, or a value longer than 1023 bytes",
    ),
    (
        "pubsub#max_items must be max, or a number from 1 on",
        "pubsub#max_items must be a positive number or max",
    ),
    (
        "the node has other settings; configure it first",
        "the publish options do not match the node's configuration; reconfigure the node first",
    ),
    (
        "the id of an item may have 1023 bytes",
        "the item ID is longer than 1023 bytes",
    ),
    (
        "an item of this node may have 16 KiB",
        "the maximum item size for this node is 16 KiB",
    ),
    (
        "the name of a node may have 1023 bytes",
        "the node name is longer than 1023 bytes",
    ),
    (
        "publish one item with one element at a time",
        "a publish request must contain exactly one item with one payload element",
    ),
    (
        "the most items must be a number",
        "max_items must be a number",
    ),
    (
        "the account is the only owner, and others can be member, outcast or none",
        "the owner cannot be changed; other affiliations must be member, outcast or none",
    ),
    (
        "a vCard may have 128 KiB beside its photo",
        "the maximum vCard size is 128 KiB, excluding the photo",
    ),
];
