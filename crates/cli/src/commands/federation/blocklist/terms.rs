//! Lists in braces: Prosody's `s2s_blacklist = { ... }`, and the terms of `ejabberd.cfg`. Only
//! constants are read, and nothing is run.

use super::{List, entry, means_blocked};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Token<'a> {
    Word(&'a str),
    /// A string, without its quotes.
    Text(&'a str),
    Sign(char),
}

use Token::{Sign, Text, Word};

pub(super) fn read(text: &str) -> Result<List, String> {
    let (tokens, lines) = tokens(text)?;
    let mut list = List::default();
    let mut rest = &tokens[..];
    // The line of the brace that is open.
    let mut open = None;
    while !rest.is_empty() {
        let line = lines[tokens.len() - rest.len()];
        let invalid = |rule: &str| format!("line {line} {rule}");

        let (name, is_blocked, after) = match rest {
            [Sign(',' | ';'), after @ ..] => (None, true, after),
            [Sign('{'), Word(_) | Sign('{'), ..] if open.is_none() => {
                let end = rest.iter().position(|it| *it == Sign('.'));
                let end = end.ok_or_else(|| invalid(NOT_UNDERSTOOD))?;
                let (name, is_blocked) = erlang(&rest[..end]).map_err(|it| invalid(&it))?;
                (name, is_blocked, &rest[end + 1..])
            }
            [Word("local" | "return"), after @ ..] if open.is_none() => (None, true, after),
            [Word(name), Sign('='), after @ ..] if open.is_none() => {
                check_name(name).map_err(|it| invalid(&it))?;
                (None, true, after)
            }
            [Sign('{'), after @ ..] if open.is_none() => {
                open = Some(line);
                (None, true, after)
            }
            [Sign('}'), after @ ..] if open.is_some() => {
                open = None;
                (None, true, after)
            }
            [
                Sign('['),
                Text(name),
                Sign(']'),
                Sign('='),
                Word(value @ ("true" | "false")),
                after @ ..,
            ] => (Some(*name), *value == "true", after),
            [Text(name), after @ ..] => (Some(*name), true, after),
            _ => return Err(invalid(NOT_UNDERSTOOD)),
        };
        rest = after;

        match name.map(entry).transpose().map_err(|it| invalid(&it))? {
            Some(domain) if is_blocked => list.domains.push(domain),
            Some(domain) => list
                .skipped
                .push(format!("line {line}: {domain} is allowed")),
            None => {}
        }
    }
    match open {
        Some(line) => Err(format!("line {line} opens a list that is not closed")),
        None => Ok(list),
    }
}

/// The domain that a term of `ejabberd.cfg` names, if any, and whether it is blocked.
#[rustfmt::skip]
fn erlang<'a>(term: &[Token<'a>]) -> Result<(Option<&'a str>, bool), String> {
    let is_content = |it: &Token<'_>| !matches!(it, Sign('{' | '}' | ',' | '<' | '>'));
    match term.iter().copied().filter(is_content).collect::<Vec<_>>()[..] {
        [Word("acl"), Word(acl), Word("server"), Text(name)] => check_name(acl).map(|()| (Some(name), true)),
        [Word("s2s_host"), Text(name), Word(rule @ ("allow" | "deny"))] => Ok((Some(name), rule == "deny")),
        [Word("s2s_default_policy"), Word("allow")] => Ok((None, true)),
        _ => Err(NOT_UNDERSTOOD.to_owned()),
    }
}

fn check_name(name: &str) -> Result<(), String> {
    match means_blocked(name) {
        Some(true) => Ok(()),
        _ => Err(format!(
            "sets {name}, which is not named as a block list, such as s2s_blacklist"
        )),
    }
}

/// The tokens of a text, and the line of each.
fn tokens(text: &str) -> Result<(Vec<Token<'_>>, Vec<usize>), String> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let mut tokens = Vec::new();
    let mut lines = Vec::new();
    for (line, number) in text.lines().zip(1..) {
        let mut rest = line.trim_start();
        while let Some(first) = rest.chars().next()
            && !["--", "%", "#"].iter().any(|it| rest.starts_with(it))
        {
            let after_first = &rest[first.len_utf8()..];
            let (token, after) = match first {
                '"' | '\'' => {
                    let unclosed = || format!("line {number} lacks a closing quote");
                    let (text, after) = after_first.split_once(first).ok_or_else(unclosed)?;
                    (Text(text), after)
                }
                _ if is_word(first) => {
                    let after = rest.trim_start_matches(is_word);
                    (Word(&rest[..rest.len() - after.len()]), after)
                }
                _ => (Sign(first), after_first),
            };
            tokens.push(token);
            lines.push(number);
            rest = after.trim_start();
        }
    }
    Ok((tokens, lines))
}

const NOT_UNDERSTOOD: &str = "must be a part of a block list, such as s2s_blacklist = { \"example.test\" } or {acl, blocked, \
    {server, \"example.test\"}}";
