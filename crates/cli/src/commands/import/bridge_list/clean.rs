//! Removes what terminals and copying add to a text: escape sequences, carriage returns, control
//! characters, unusual blanks, and a byte order mark.

use zeroize::Zeroizing;

/// The lines of the text, without surrounding blanks.
pub(super) fn lines(text: &str) -> Vec<Zeroizing<String>> {
    // Old Macs end lines by a carriage return alone.
    let labelled = |text: &&str| text.contains(':');
    let end = match text.contains('\n') || text.split('\r').filter(labelled).count() < 2 {
        true => '\n',
        false => '\r',
    };
    text.split(end).map(line).collect()
}

fn line(text: &str) -> Zeroizing<String> {
    // After a carriage return, a terminal overwrites the line.
    let text = text.trim_end_matches('\r');
    let text = text.rsplit('\r').next().unwrap_or_default();
    let mut clean = Zeroizing::new(String::with_capacity(text.len()));
    let mut rest = text.chars();
    while let Some(c) = rest.next() {
        match c {
            ESCAPE => skip_sequence(&mut rest),
            '\t' => clean.push('\t'),
            '\u{a0}' | '\u{2007}' | '\u{202f}' | '\u{3000}' => clean.push(' '),
            '\u{feff}' | '\u{200b}'..='\u{200f}' | '\u{2060}' => {}
            c if c.is_control() => {}
            c => clean.push(c),
        }
    }
    // Mail programs quote lines by this sign.
    Zeroizing::new(
        clean
            .trim_start_matches(['>', ' ', '\t'])
            .trim_end()
            .to_owned(),
    )
}

/// Skips the rest of an escape sequence (ECMA-48): `CSI ... final`, `OSC ... BEL` or `OSC ... ESC
/// \`, or one character.
fn skip_sequence(rest: &mut std::str::Chars<'_>) {
    match rest.next() {
        Some('[') => {
            rest.find(|c| ('@'..='~').contains(c));
        }
        Some(']') => {
            let mut before = ' ';
            rest.find(|c| {
                let ends = *c == '\u{7}' || (before == ESCAPE && *c == '\\');
                before = *c;
                ends
            });
        }
        Some('(' | ')') => {
            rest.next();
        }
        _ => {}
    }
}

const ESCAPE: char = '\u{1b}';

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_of_old_macs_are_lines() {
        let found = lines("Callbridge : cb1\rDomain : a.test\r");
        let found: Vec<&str> = found.iter().map(|line| line.as_str()).collect();
        assert_eq!(found, ["Callbridge : cb1", "Domain : a.test", ""]);
    }

    #[test]
    fn what_a_terminal_adds_is_taken_off() {
        for (text, expected) in [
            ("Secret     : abc\r", "Secret     : abc"),
            ("\u{1b}[1;32mState\u{1b}[0m: FOLLOWER", "State: FOLLOWER"),
            ("\u{1b}]0;title\u{7}Domain : a.test", "Domain : a.test"),
            ("\u{1b}]0;title\u{1b}\\Domain : a.test", "Domain : a.test"),
            ("\u{feff}Callbridge\u{a0}: cb1  ", "Callbridge : cb1"),
            ("  5 %\r 50 %\rDomain : a.test\r", "Domain : a.test"),
            ("a\u{0}b\tc\u{200b}", "ab\tc"),
            ("\u{1b}[", ""),
            ("\u{1b}", ""),
            ("> > Domain : a.test", "Domain : a.test"),
        ] {
            let found = lines(text);
            assert_eq!(found.len(), 1);
            assert_eq!(*found[0], expected, "{text:?}");
        }
    }
}
