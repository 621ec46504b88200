//! Reads a `.env` file as Docker Compose does, so that the cluster gets the values that Jitsi's
//! containers get.
//!
//! | Value | Read as |
//! |---|---|
//! | without quotes | up to the end of the line or to ` #`; `$NAME` and `${NAME}` are replaced |
//! | in `"` | with `\n` and the like, and with `$NAME`; it may have several lines |
//! | in `'` | as it is, but for `\'` |
//!
//! Compose lets the variables of its shell win over the file. That shell is on another host, so
//! here the file wins, and the environment only supplies what the file refers to and does not
//! define. No message shows a value or a part of one.
//!
//! The crate dotenvy has other rules for blanks, backslashes and defaults, which would change
//! passwords.

use xmpp_files::text::lines;

use crate::environment::{Location, Origin, Variable, Variables};

/// Looks a variable of the environment up.
pub type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Reads a file. Of two variables with one name, the later one counts.
///
/// # Errors
/// The first line that Compose would refuse too, and why.
pub fn parse(text: &str, environment: Environment<'_>) -> Result<Variables, String> {
    let text = lines(text).collect::<Vec<_>>().join("\n");
    let mut variables = Variables::new();
    let mut rest = text.as_str();
    let mut line = 1;
    let mut counted = 0;
    loop {
        rest = rest.trim_start();
        if rest.starts_with('#') {
            rest = rest.split_once('\n').map_or("", |(_, next)| next);
            continue;
        }
        if rest.is_empty() {
            return Ok(variables);
        }
        let at = text.len() - rest.len();
        line += text[counted..at].matches('\n').count();
        counted = at;
        let (name, template, next) = statement(rest).map_err(|it| format!("line {line}: {it}"))?;
        let mut expansion = Expansion {
            variables: &variables,
            environment,
            origin: Origin::Literal,
        };
        let value = expansion.expand(&template, 0);
        let value = value.map_err(|fault| format!("line {line}: {name} {fault}"))?;
        let origin = expansion.origin;
        variables.insert(
            name.to_owned(),
            Variable {
                place: Location::Line(line),
                value,
                origin,
            },
        );
        if variables.len() > MAX_VARIABLES {
            return Err(format!(
                "line {line}: there are more than {MAX_VARIABLES} variables"
            ));
        }
        rest = next;
    }
}

/// Splits off one assignment: its name, its value with `$$` for each literal `$`, and the text
/// after it.
fn statement(text: &str) -> Result<(&str, String, &str), String> {
    let exported = text
        .strip_prefix("export")
        .filter(|it| it.starts_with(is_blank));
    let text = exported.unwrap_or(text);
    let (name, rest) = text.split_at(text.find(['=', ':', '\n']).unwrap_or(text.len()));
    let name = name.trim();
    if name.is_empty()
        || !name
            .chars()
            .all(|it| it.is_alphanumeric() || "_.-[]".contains(it))
    {
        return Err("is neither NAME=value nor a comment (a line that begins with #)".to_owned());
    }
    let Some(rest) = rest.strip_prefix(['=', ':']) else {
        // A name alone takes its value from the environment.
        let template = if name_length(name) == name.len() {
            format!("${name}")
        } else {
            String::new()
        };
        return Ok((name, template, rest));
    };
    let rest = rest.trim_start_matches(is_blank);
    let Some(quote) = rest.chars().next().filter(|it| matches!(it, '"' | '\'')) else {
        let (value, next) = rest.split_once('\n').unwrap_or((rest, ""));
        let value = value.split_once(" #").map_or(value, |(value, _)| value);
        return Ok((name, value.trim_end().to_owned(), next));
    };
    let (value, next) = quoted(&rest[1..], quote)
        .ok_or_else(|| format!("the value of {name} has no closing {quote}"))?;
    Ok((name, value, next))
}

/// Reads up to the closing quote, and returns the value and the text after it.
fn quoted(text: &str, quote: char) -> Option<(String, &str)> {
    let mut value = String::new();
    let mut rest = text.chars();
    loop {
        match rest.next()? {
            end if end == quote => break,
            '\\' => match (quote, rest.next()?) {
                (_, same) if same == quote => value.push(quote),
                ('"', '$') => value.push_str("$$"),
                ('"', '0') if let Some(code) = octal(rest.as_str()) => {
                    value.push(code);
                    rest.nth(2);
                }
                ('"', letter)
                    if let Some((_, meant)) = ESCAPES.iter().find(|(it, _)| *it == letter) =>
                {
                    value.push(*meant)
                }
                (_, other) => value.extend(['\\', other]),
            },
            other => value.push(other),
        }
    }
    let value = if quote == '"' {
        value
    } else {
        value.replace('$', "$$")
    };
    Some((value, rest.as_str()))
}

fn octal(text: &str) -> Option<char> {
    let digits = text.get(..3).filter(|it| !it.starts_with('+'))?;
    u8::from_str_radix(digits, 8).ok().map(char::from)
}

/// Replaces the variables in one value.
struct Expansion<'a> {
    variables: &'a Variables,
    environment: Environment<'a>,
    origin: Origin,
}

impl Expansion<'_> {
    fn expand(&mut self, template: &str, depth: usize) -> Result<String, &'static str> {
        let mut value = String::new();
        let mut rest = template;
        while let Some((before, after)) = rest.split_once('$') {
            value.push_str(before);
            rest = if let Some(inner) = after.strip_prefix('{') {
                let end = closing_brace(inner)
                    .filter(|_| depth < MAX_DEPTH)
                    .ok_or(MALFORMED)?;
                value += &self.braced(&inner[..end], depth + 1)?;
                &inner[end + 1..]
            } else if let length @ 1.. = name_length(after) {
                value += &self.braced(&after[..length], depth)?;
                &after[length..]
            } else {
                value.push('$');
                after.strip_prefix('$').unwrap_or(after)
            };
            if value.len() > MAX_VALUE_BYTES {
                return Err("is longer than 64 KiB");
            }
        }
        Ok(value + rest)
    }

    /// The value of `NAME`, `NAME:-default`, `NAME:+other` or `NAME:?message`, each also without
    /// the colon.
    fn braced(&mut self, inner: &str, depth: usize) -> Result<String, &'static str> {
        let (name, rule) = inner.split_at(name_length(inner));
        if name.is_empty() {
            return Err(MALFORMED);
        }
        let found = match self.variables.get(name) {
            Some(variable) => Some((variable.value.clone(), variable.origin)),
            None => (self.environment)(name).map(|value| (value, Origin::Environment)),
        };
        if rule.is_empty() {
            let (value, origin) = found.unwrap_or((String::new(), Origin::Undefined));
            self.origin = self.origin.max(origin);
            return Ok(value);
        }
        self.origin = self.origin.max(
            found
                .as_ref()
                .map_or(Origin::Literal, |(_, origin)| *origin),
        );
        let found = found
            .map(|(value, _)| value)
            .filter(|it| !(rule.starts_with(':') && it.is_empty()));
        match (
            rule.strip_prefix(':').unwrap_or(rule).split_at_checked(1),
            found,
        ) {
            (Some(("-" | "?", _)), Some(value)) => Ok(value),
            (Some(("-", other)), None) | (Some(("+", other)), Some(_)) => self.expand(other, depth),
            (Some(("+", _)), None) => Ok(String::new()),
            // Compose has found it in its shell. That matters only if Prosody reads this variable.
            (Some(("?", _)), None) => {
                self.origin = Origin::Undefined;
                Ok(String::new())
            }
            _ => Err(MALFORMED),
        }
    }
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut open = 1_usize;
    text.bytes().position(|byte| {
        open = open + usize::from(byte == b'{') - usize::from(byte == b'}');
        open == 0
    })
}

/// The bytes of the variable's name with which a text begins; 0 if there is none.
pub(crate) fn name_length(text: &str) -> usize {
    match text.starts_with(|it: char| it.is_ascii_digit()) {
        true => 0,
        false => text
            .bytes()
            .take_while(|it| it.is_ascii_alphanumeric() || *it == b'_')
            .count(),
    }
}

fn is_blank(it: char) -> bool {
    it.is_whitespace() && it != '\n'
}

const MALFORMED: &str =
    "has a malformed ${...}; write $$ for a dollar sign, or put the value in single quotes";
const ESCAPES: [(char, char); 8] = [
    ('a', '\x07'),
    ('b', '\x08'),
    ('f', '\x0c'),
    ('n', '\n'),
    ('r', '\r'),
    ('t', '\t'),
    ('v', '\x0b'),
    ('\\', '\\'),
];
/// Values that refer to each other could otherwise double with each line.
const MAX_VALUE_BYTES: usize = 64 << 10;
/// docker-jitsi-meet has about 600.
const MAX_VARIABLES: usize = 4096;
/// Defaults within defaults.
const MAX_DEPTH: usize = 16;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read(text: &str) -> Result<Variables, String> {
        parse(text, &|name| {
            (name == "SHELL_ONLY").then(|| "outer".to_owned())
        })
    }

    /// The values are those that Docker Compose 5.5.1 gave.
    #[test]
    fn values_are_those_of_compose() {
        for (line, value) in [
            ("X=plain # comment", "plain"),
            ("X=a#b", "a#b"),
            ("X= #comment", "#comment"),
            ("X=a\t#tab", "a\t#tab"),
            ("export X = spaced   ", "spaced"),
            ("X: yaml", "yaml"),
            ("X=a \"b\" 'c'", "a \"b\" 'c'"),
            (r"X=a\nb\$A", r"a\nb\one"),
            (
                r#"X="x\ty\nz \" \\ \$A $A ${A} \q $$A" # c"#,
                "x\ty\nz \" \\ $A one one \\q $A",
            ),
            (r#"X="\0101 \' \c""#, r"A \' \c"),
            (r#"X="a\\""#, r"a\"),
            (r"X='raw $A \' \n \\ x'", r"raw $A ' \n \\ x"),
            ("X=\"two\r\nlines\"", "two\nlines"),
            (
                "X=${NO:-d${A}e}|${A:+set}|${NO-x}|${EMPTY-x}|${EMPTY:-x}|$$|$|$1",
                "donee|set|x||x|$|$|$1",
            ),
            ("X=${NO:-{a}b}c", "{a}bc"),
            ("X=first\nX=${X}2", "first2"),
        ] {
            let variables = read(&format!(
                "\u{feff}# it's a file\r\nA=one\r\n\r\nEMPTY=\r\n{line}\r\n"
            ))
            .expect(line);
            assert_eq!(
                (&*variables["X"].value, variables["X"].origin),
                (value, Origin::Literal),
                "{line}"
            );
        }
    }

    #[test]
    fn a_value_knows_its_line_and_whether_the_file_alone_decides_it() {
        let variables = read("A=\"a\nb\"\n\nB=$SHELL_ONLY\nC=x$LATER\nLATER=$C\nBARE\nD=${N:?why}")
            .expect("read");
        for (name, line, origin) in [
            ("B", 4, Origin::Environment),
            ("C", 5, Origin::Undefined),
            ("LATER", 6, Origin::Undefined),
            ("BARE", 7, Origin::Undefined),
            ("D", 8, Origin::Undefined),
        ] {
            let found = &variables[name];
            assert_eq!(
                (&found.place, found.origin),
                (&Location::Line(line), origin)
            );
        }
    }

    #[test]
    fn a_fault_names_its_line_and_no_value() {
        let doubling = format!("X=hunter2\n{}", "X=$X$X\n".repeat(40));
        let nested = format!("X={}hunter2{}", "${N:-".repeat(99), "}".repeat(99));
        for line in [
            "X=\"hunter2",
            "X=hunter2${",
            "X=${hunter2 x}",
            "X=${1}",
            "X hunter2=1",
            "=hunter2",
            &doubling,
            &nested,
        ] {
            let fault = read(&format!("\n{line}\n")).err().expect(line);
            assert!(
                fault.starts_with("line ") && !fault.contains("hunter2"),
                "{fault}"
            );
        }
    }

    proptest! {
        #[test]
        fn no_text_causes_a_panic(text in r#"(X=|[$\{\}:?+"'\\\n #0Aé-]){0,24}"#) {
            let _ = read(&text);
        }
    }
}
