//! A suggested command must mean the same to a shell, whatever the names in it are.
//!
//! One test shows that shells read each [`word`] as its value. The other reads the programs, and
//! finds each value in a command that is not such a word.

use std::process::Command;

use anyhow::{Result, ensure};
use regex::Regex;
use xmpp_node_api::admin::{DirectoryConflict, DirectoryConflictKind};
use xmpp_node_api::shell::word;

use super::advice::sources_below;

/// The placeholders that need no quotes.
const PLAIN: [&str; 8] = [
    // Kubernetes admits only DNS names, and the doctor uses placeholders such as `<pod>`.
    "cluster",
    "namespace",
    "pod",
    "pods",
    // Several words, which are checked where they are built.
    "arguments",
    "fix",
    "option",
    "undo",
];

/// Texts that begin like a command, but are none.
const NO_COMMAND: [&str; 3] = ["xmpp in pod", "xmpp is enabled", "jsonpath="];

/// What shells treat specially, and some letters.
const CHARACTERS: &str = " \t\n!\"#$%&'()*,-./:;<=>?@[\\]^_`{|}~ab0é語\u{a0}\u{202e}";

#[test]
fn shells_split_advice_into_the_same_words() -> Result<()> {
    let characters: Vec<char> = CHARACTERS.chars().collect();
    let mut random = fastrand::Rng::with_seed(1);
    let mut names = vec!["eve;{touch,ran};x".to_owned(), r"o\27brien".to_owned()];
    names.extend((0..500).map(|_| {
        let length = random.usize(..12);
        let name = (0..length).map(|_| characters[random.usize(..characters.len())]);
        name.collect::<String>()
    }));

    let mut script = r"xmpp() { printf '%s\0' ".to_owned() + "\"$@\"; }\n";
    let mut expected = Vec::new();
    for pair in names.as_chunks::<2>().0 {
        let conflict = DirectoryConflict {
            user: pair[0].clone(),
            kind: DirectoryConflictKind::Renamed,
            new_name: Some(pair[1].clone()),
        };
        script += conflict.fix().split('`').nth(1).unwrap_or_default();
        script += &format!(" --to=user/{}\n", word(&pair[0]));
        expected.extend(["user", "rename", &pair[0], &pair[1]].map(str::to_owned));
        expected.push(format!("--to=user/{}", pair[0]));
    }

    let folder = tempfile::tempdir()?;
    for shell in ["sh", "bash"] {
        let mut command = Command::new(shell);
        let output = command
            .args(["-c", &script])
            .current_dir(&folder)
            .output()?;
        let words = String::from_utf8(output.stdout)?;
        assert_eq!(
            words.split_terminator('\0').collect::<Vec<_>>(),
            expected,
            "{shell}"
        );
        assert_eq!(folder.path().read_dir()?.count(), 0, "{shell}");
    }
    Ok(())
}

#[test]
fn each_value_in_a_suggested_command_is_a_word() -> Result<()> {
    let mut wrong = Vec::new();
    let scanner = Scanner::new()?;
    for (file, source) in sources_below(&["operator/src", "xmpp-node", "crates"])? {
        let found = scanner.unquoted(&source).into_iter();
        wrong.extend(found.map(|it| format!("{file}: {it}")));
    }
    ensure!(wrong.is_empty(), "use `shell::word`:\n{}", wrong.join("\n"));
    Ok(())
}

#[test]
fn a_value_without_quotes_is_found() -> Result<()> {
    let scanner = Scanner::new()?;
    for (source, count) in [
        (r#"f("{a}: run `xmpp x {b} {}`", word(c), b = word(&b))"#, 0),
        (r#"f("{}: run `xmpp x {b} {}`", word(c), g(d, e))"#, 2),
        (r#"f("on {a}: xmpp cluster join {b}; then {c}")"#, 1),
        (r#"plugin(&format!("erasure now {target}"))"#, 1),
    ] {
        assert_eq!(scanner.unquoted(source).len(), count, "{source}");
    }
    Ok(())
}

/// Finds commands in the string literals of Rust code.
struct Scanner {
    tokens: Regex,
    /// A command in backquotes, or one that begins the text or follows a colon.
    commands: Regex,
    /// The doctor's functions that take the arguments of `xmpp`.
    wrappers: Regex,
    placeholders: Regex,
}

impl Scanner {
    fn new() -> Result<Self> {
        let any = r"(?:\(umask|--|(?:xmpp|xmpp-node|kubectl|pki|helm|openssl|systemctl|journalctl|chown|chmod|callbridge) )";
        let bare = r"(?:^|: |\\n *)(?:xmpp|kubectl|journalctl|openssl) (?:--?\w|[a-z-]+ )";
        Ok(Self {
            tokens: Regex::new(
                r##"(?s)//[^\n]*|'(?:[^'\\]|\\.)'|r#".*?"#|\br"[^"]*"|"(?:[^"\\]|\\.)*"|[()\[\]{},]"##,
            )?,
            commands: Regex::new(&format!(r"`{any}[^`]*`|{bare}(?:[^`;\\]|\\\n)*"))?,
            wrappers: Regex::new(r"\b(?:plugin\(|command\(\s*\w+,)\s*&format!\(\s*$")?,
            placeholders: Regex::new(r"\{\{|\{(\w*)[^{}]*\}")?,
        })
    }

    /// Describes each placeholder in a command that does not get a word.
    fn unquoted(&self, source: &str) -> Vec<String> {
        let mut found = Vec::new();
        for literal in self.tokens.find_iter(source) {
            let text = literal.as_str().strip_prefix('"').unwrap_or_default();
            if !text.contains('{') || NO_COMMAND.iter().any(|it| text.contains(it)) {
                continue;
            }

            let before = source.floor_char_boundary(literal.start().saturating_sub(80));
            let is_wrapped = self.wrappers.is_match(&source[before..literal.start()]);
            let commands: Vec<_> = self.commands.find_iter(text).collect();
            let mut positions = 0..;
            for placeholder in self.placeholders.captures_iter(text) {
                let Some(name) = placeholder.get(1) else {
                    continue;
                };
                let position = match name.as_str() {
                    "" => positions.next(),
                    key => key.parse().ok(),
                };
                let is_in_command = commands.iter().any(|it| it.range().contains(&name.start()));
                let name = name.as_str();
                let is_constant = name.starts_with(char::is_uppercase);
                if !(is_in_command || is_wrapped) || is_constant || PLAIN.contains(&name) {
                    continue;
                }

                let arguments = self.arguments(&source[literal.end()..]);
                let is_word = match position {
                    Some(at) => arguments.get(at).is_some_and(|it| it.starts_with("word(")),
                    None => {
                        let assignment = format!("{name} = word(");
                        arguments.iter().any(|it| it.starts_with(&assignment))
                    }
                };
                if !is_word {
                    found.push(format!("{{{name}}} in \"{text}"));
                }
            }
        }
        found
    }

    /// The arguments of a macro, from the code after its format string.
    fn arguments<'a>(&self, code: &'a str) -> Vec<&'a str> {
        let mut arguments = Vec::new();
        let mut depth = 0;
        for token in self.tokens.find_iter(code) {
            match token.as_str() {
                "(" | "[" | "{" => depth += 1,
                ")" | "]" | "}" if depth == 0 => break,
                ")" | "]" | "}" => depth -= 1,
                "," if depth == 0 => arguments.push(code[token.end()..].trim_start()),
                _ => {}
            }
        }
        arguments
    }
}
