//! Lists that consist of rows: plain text, CSV with or without a header, hosts files, and the
//! entries of a list from YAML or Lua.
//!
//! Each line decides anew which of these forms it has, and a stray quote must not swallow the next
//! rows. The crate `csv` allows neither.

use std::net::IpAddr;

use super::{List, entry, is_comment, is_date};

/// The columns that a header names.
struct Header {
    delimiter: char,
    columns: usize,
    domain: usize,
    severity: Option<usize>,
}

pub(super) fn read(text: &str) -> Result<List, String> {
    let mut list = List::default();
    let mut header = None;
    let mut heading = None;
    let mut rest = text;
    let mut number = 1;
    while !rest.is_empty() {
        let whole = rest.split('\n').next().unwrap_or_default();
        let line = whole.trim();
        let mut length = whole.len();
        let is_blank = line.chars().all(|c| c == ' ' || DELIMITERS.contains(&c));

        // Files that were joined repeat their header.
        let may_head = list.domains.is_empty() || heading == Some(line);
        let read = if may_head && let Some(found) = Header::of(whole) {
            (header, heading) = (Some(found).filter(|it| it.columns > 1), Some(line));
            Ok(None)
        } else if let Some(header) = header.as_ref().filter(|it| it.has_row(whole) && !is_blank) {
            let cells;
            (cells, length) = record(rest, header.delimiter);
            header.row(&cells, &mut list)
        } else if is_blank || is_comment(line) || line == "..." || line.starts_with("sep=") {
            Ok(None)
        } else {
            row(line, &mut list)
        };
        let skipped = read.map_err(|rule| format!("line {number} {rule}"))?;
        list.skipped
            .extend(skipped.map(|why| format!("line {number}: {why}")));

        number += rest[..length].split('\n').count();
        rest = rest.get(length + 1..).unwrap_or_default();
    }
    Ok(list)
}

impl Header {
    fn of(line: &str) -> Option<Self> {
        let delimiter = DELIMITERS.into_iter().find(|it| line.contains(*it));
        let delimiter = delimiter.unwrap_or(',');
        let (cells, _) = record(line, delimiter);
        // Mastodon begins each name with `#`.
        let is_marked = cells.len() > 1 && cells.iter().all(|it| it.starts_with('#'));
        let is_remark = is_comment(line.trim()) && !is_marked && !has_empty_start(line, delimiter);

        let name = |cell: &String| {
            let name = cell.trim_start_matches('#').split('#').next();
            unquoted(name.unwrap_or_default()).to_lowercase()
        };
        let names: Vec<String> = cells.iter().map(name).collect();
        let begins_table = matches!(&names[..], [first, second, ..] if first == "domain" && entry(second).is_err());
        if !begins_table && (is_remark || cells.iter().any(|it| entry(it).is_ok())) {
            return None;
        }

        let column = |known: &[&str]| {
            let mut known = known.iter();
            known.find_map(|known| names.iter().position(|it| it == known))
        };
        Some(Self {
            delimiter,
            columns: names.len(),
            domain: column(&DOMAIN_COLUMNS)?,
            severity: column(&["severity", "action", "policy", "status"]),
        })
    }

    fn has_row(&self, line: &str) -> bool {
        !is_comment(line.trim()) || (self.domain > 0 && has_empty_start(line, self.delimiter))
    }

    /// Adds the domains of a row, or returns why it blocks nothing.
    fn row(&self, cells: &[String], list: &mut List) -> Result<Option<String>, String> {
        let mut surplus = cells.iter().skip(self.columns);
        if surplus.any(|it| is_like_domain(it)) {
            return Err("has a domain outside the columns of the header".to_owned());
        }

        let cell = cells.get(self.domain).filter(|it| !it.is_empty());
        let cell = cell.ok_or_else(|| format!("has no domain in column {}", self.domain + 1))?;
        match self.severity.and_then(|it| cells.get(it)) {
            Some(severity) if is_harmless(severity) || severity.eq_ignore_ascii_case("none") => {
                Ok(Some(format!("{} is marked {severity}", entry(cell)?)))
            }
            _ if words(cell).all(is_date) => {
                Err(format!("has no domain in column {}", self.domain + 1))
            }
            _ => row(cell, list),
        }
    }
}

/// Adds the domains of a line that has no header, or returns why an entry blocks nothing.
fn row(line: &str, list: &mut List) -> Result<Option<String>, String> {
    let line = match without_comment(line).split_once([' ', '\t']) {
        Some(("-" | "*" | "\u{2022}", item)) => item.trim(),
        Some((address, names)) if is_address(address) => return hosts(names, &mut list.domains),
        _ => without_comment(line),
    };

    let mut cells = line.split(DELIMITERS).map(unquoted);
    let first = cells.next().unwrap_or_default();
    let start = words(first).next().ok_or("has no domain in column 1")?;
    if words(line).all(is_date) {
        return Ok(Some(format!("{start} is a date or a number")));
    }

    let found = words(first).filter(|it| !is_date(it)).map(entry);
    let mut found = found.collect::<Result<Vec<_>, _>>()?;

    // A further cell is a domain or a remark. Quotes keep a remark together.
    let is_quoted = |it: &char| line.replace(' ', "").contains(&format!("{it}\""));
    let cells = match DELIMITERS.into_iter().find(is_quoted) {
        Some(it) if line.split(it).next().map(unquoted) == Some(first) => {
            record(line, it).0.split_off(1)
        }
        _ => cells.map(str::to_owned).collect(),
    };
    let cells = cells.iter().map(|it| unquoted(it));
    let cells: Vec<&str> = cells.filter(|it| !it.is_empty()).collect();

    // The second cell tells a row of a table from a list of domains.
    let second = cells.first().copied().unwrap_or_default();
    let (further, remarks) = match words(second).next().is_some_and(is_like_domain) {
        true => (cells, Vec::new()),
        false => (Vec::new(), cells),
    };
    if !further.iter().flat_map(|it| words(it)).all(is_like_domain) {
        return Err(AMBIGUOUS.to_owned());
    }
    for word in further.into_iter().flat_map(words) {
        found.push(entry(word)?);
    }

    let name = found.first().cloned().map_or_else(|| entry(start), Ok)?;
    if let Some(severity) = remarks.iter().find(|it| is_harmless(it)) {
        return Ok(Some(format!("{name} is marked {severity}")));
    }

    let later = found.iter().skip(usize::from(!is_date(start)));
    list.later_columns.extend(later.cloned());
    list.domains.append(&mut found);

    let is_like_entry = |it: &&str| it.contains('@') || it.contains("://") || is_address(it);
    let mut in_remarks = remarks.into_iter().flat_map(words);
    let mentioned = in_remarks.find(|it| is_like_domain(it));
    let mentioned = mentioned.or_else(|| Some(second).filter(is_like_entry));
    Ok(mentioned.map(|it| format!("{it} is part of a remark")))
}

/// The names after an address in a hosts file.
fn hosts(names: &str, domains: &mut Vec<String>) -> Result<Option<String>, String> {
    let is_builtin = |name: &&str| {
        BUILTIN_HOSTS.contains(name) || (name.starts_with("ip6-") && !name.contains('.'))
    };
    let names = names.split(" ; ").next().unwrap_or_default();
    let names = words(names).filter(|it| !is_builtin(it));
    let (dotted, local): (Vec<&str>, Vec<&str>) = names.partition(|it| it.contains('.'));

    for name in dotted {
        domains.push(entry(name)?);
    }
    Ok((!local.is_empty()).then(|| format!("{} is a host name without a dot", local.join(" "))))
}

/// The cells of the record of CSV (RFC 4180) with which a text begins, and its length without the
/// end of the line.
fn record(text: &str, delimiter: char) -> (Vec<String>, usize) {
    let mut cells = Vec::new();
    let mut rest = text;
    loop {
        let (cell, after) = quoted(rest.trim_start_matches(' '), delimiter).unwrap_or_else(|| {
            let (cell, after) = rest.split_at(rest.find([delimiter, '\n']).unwrap_or(rest.len()));
            (cell.to_owned(), after)
        });
        cells.push(cell.trim().to_owned());
        match after.strip_prefix(delimiter) {
            Some(next) => rest = next,
            None => return (cells, text.len() - after.len()),
        }
    }
}

/// A cell in quotes and the text after it. A stray quote is ordinary text, so that it cannot
/// swallow the next rows.
fn quoted(text: &str, delimiter: char) -> Option<(String, &str)> {
    let mut cell = String::new();
    let mut rest = text.strip_prefix('"')?;
    loop {
        let (part, after) = rest.split_once('"')?;
        cell += part;
        let Some(after) = after.strip_prefix('"') else {
            let after = after.trim_start_matches(' ');
            let is_closed = after.is_empty() || after.starts_with([delimiter, '\n']);
            return is_closed.then_some((cell, after));
        };
        cell.push('"');
        rest = after;
    }
}

/// Whether a line begins with an empty cell. A semicolon and a space begin a comment instead.
fn has_empty_start(line: &str, delimiter: char) -> bool {
    let rest = line.strip_prefix(delimiter);
    rest.is_some_and(|it| !it.starts_with(' '))
}

fn without_comment(line: &str) -> &str {
    let follows_entry = |at: &usize| line[..*at].ends_with([' ', '\t', ',', ';', '"', '\'']);
    let marks = line.match_indices("--").chain(line.match_indices("//"));
    let starts = marks.map(|(at, _)| at).filter(follows_entry);
    let end = starts.chain(line.find('#')).min();
    line[..end.unwrap_or(line.len())].trim()
}

fn words(cell: &str) -> impl Iterator<Item = &str> {
    let words = cell.split(|c: char| c.is_whitespace() || DELIMITERS.contains(&c));
    words.map(unquoted).filter(|it| !it.is_empty())
}

fn unquoted(text: &str) -> &str {
    text.trim().trim_matches(['"', '\''])
}

/// Whether a word is meant as a domain, even if it is mistyped. Dates, numbers, abbreviations, URLs
/// and addresses are not.
fn is_like_domain(word: &str) -> bool {
    let top = word.trim_end_matches('.').rsplit_once('.');
    !word.contains(['@', '/', ' '])
        && !is_date(word)
        && top.is_some_and(|(_, top)| top.starts_with(char::is_alphabetic) && top.len() > 1)
}

fn is_address(word: &str) -> bool {
    let without_zone = word.split('%').next().unwrap_or_default();
    without_zone.parse::<IpAddr>().is_ok()
}

/// Whether a severity says that the domain is listed, but not blocked.
fn is_harmless(severity: &str) -> bool {
    ["noop", "allow", "allowed", "accept", "unblock", "unblocked"]
        .iter()
        .any(|it| it.eq_ignore_ascii_case(severity))
}

const DELIMITERS: [char; 4] = ['\t', ',', ';', '|'];
/// The names of the column with the domain. If a header has several, the first in this order
/// counts.
const DOMAIN_COLUMNS: [&str; 10] = [
    "domain",
    "domains",
    "domain name",
    "domain_name",
    "blocked domain",
    "server",
    "servers",
    "host",
    "hostname",
    "instance",
];
const BUILTIN_HOSTS: [&str; 9] = [
    "localhost",
    "localhost4",
    "localhost6",
    "localhost.localdomain",
    "localhost4.localdomain4",
    "localhost6.localdomain6",
    "local",
    "broadcasthost",
    "0.0.0.0",
];
const AMBIGUOUS: &str = "has several domains and other text: begin a comment with #, or add a header that names the column \
    `domain`";
