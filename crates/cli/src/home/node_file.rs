//! `node.toml` is edited key by key, so that the other keys and all comments of an administrator
//! stay.
//!
//! An edit that makes a complete configuration invalid is refused.

use toml_edit::{Document, DocumentMut, Item, Table, Value};
use xmpp_node_api::config::{Config, validate_name};

use super::Home;
use crate::Failure;

/// The file's name.
pub(crate) const NAME: &str = "node.toml";

/// The document of the file.
#[derive(Debug)]
pub(crate) struct NodeFile {
    home: Home,
    document: DocumentMut,
}

impl NodeFile {
    /// Reads the file; `None` if it is missing.
    pub(crate) fn open(home: &Home) -> Result<Option<Self>, Failure> {
        let Some(text) = home.read(NAME)? else {
            return Ok(None);
        };
        let path = home.path(NAME);
        let document = text.parse().map_err(|error: toml_edit::TomlError| {
            let reason = error.message().replace('\n', ", ");
            Failure::Local(format!("{}: is not valid TOML: {reason}", path.display()))
        })?;
        Ok(Some(Self {
            home: home.clone(),
            document,
        }))
    }

    /// Reads the file, or creates a document with the name of the host as the node's name.
    pub(crate) fn open_or_new(home: &Home) -> Result<Self, Failure> {
        match Self::open(home)? {
            Some(file) => Ok(file),
            None => Self::empty(home, &host_name()?),
        }
    }

    /// Creates a document with the node's name alone.
    pub(crate) fn empty(home: &Home, name: &str) -> Result<Self, Failure> {
        let document = TEMPLATE.parse::<DocumentMut>();
        let document = document.map_err(|error| Failure::Local(error.to_string()))?;
        let mut file = Self {
            home: home.clone(),
            document,
        };
        file.set("node", "name", name);
        Ok(file)
    }

    /// The value of a key, if it is a string.
    pub(crate) fn text(&self, section: &str, key: &str) -> Option<&str> {
        self.document.get(section)?.get(key)?.as_str()
    }

    /// Whether a key is set.
    pub(crate) fn has(&self, section: &str, key: &str) -> bool {
        self.document
            .get(section)
            .is_some_and(|table| table.get(key).is_some())
    }

    /// The strings of a list; empty if the key is missing.
    pub(crate) fn texts(&self, section: &str, key: &str) -> Vec<String> {
        let value = self.document.get(section).and_then(|table| table.get(key));
        let list = value.and_then(Item::as_array).into_iter().flatten();
        list.filter_map(|entry| entry.as_str().map(str::to_owned))
            .collect()
    }

    /// Sets a value and keeps the comment beside it.
    pub(crate) fn set(&mut self, section: &str, key: &str, value: impl Into<Value>) {
        let table = self.document.entry(section);
        let table = table.or_insert_with(|| Item::Table(Table::new()));
        let mut value = value.into();
        if let Some(old) = table.get(key).and_then(Item::as_value) {
            *value.decor_mut() = old.decor().clone();
        }
        table[key] = Item::Value(value);
    }

    /// Removes a key if it exists. Comments above it stay, also commented-out keys.
    pub(crate) fn unset(&mut self, section: &str, key: &str) {
        if let Some(without) = self.without(section, key) {
            self.document = without;
        } else if let Some(table) = self
            .document
            .get_mut(section)
            .and_then(Item::as_table_like_mut)
        {
            table.remove(key);
        }
    }

    /// The document without the lines of a key that has lines of its own.
    fn without(&self, section: &str, key: &str) -> Option<DocumentMut> {
        let text = self.document.to_string();
        let placed = Document::parse(text.as_str()).ok()?;
        let (name, value) = placed.get(section)?.as_table()?.get_key_value(key)?;
        let start = name.span()?.start;
        let end = value.span()?.end;
        let start = text[..start].rfind('\n').map_or(0, |at| at + 1);
        let end = text[end..].find('\n').map_or(text.len(), |at| end + at + 1);
        format!("{}{}", &text[..start], &text[end..]).parse().ok()
    }

    /// Writes the file.
    pub(crate) fn save(&self) -> Result<(), Failure> {
        self.check()?;
        self.home.write(NAME, &self.document.to_string())
    }

    /// Refuses an invalid configuration. An incomplete one is not checked yet.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        if let Ok(config) = toml::from_str::<Config>(&self.document.to_string())
            && let Some(error) = config.validation_errors().first()
        {
            return Err(Failure::Usage(format!(
                "{}: {error}; nothing was changed",
                self.home.path(NAME).display()
            )));
        }
        Ok(())
    }
}

/// The file of a new node.
const TEMPLATE: &str = "\
# The node's configuration. `xmpp domain`, `xmpp listen`, `xmpp certs` and `xmpp cluster trust` edit this file, and preserve
# other keys and comments. `xmpp-node --config node.toml --check` validates the file.

[node]
# Unique in the cluster. Cannot be changed.
name = \"\"
# Log, snapshots and identity.
dir = \"state\"

[xmpp]

# Port and certificate for bridges.
[component]

# Ports for clients.
[clients]

# Port and certificate for other nodes.
[peer]

[admin]
# Local access only, through the Unix socket.
listen = \"off\"
socket = \"admin.sock\"

[metrics]
# Plain HTTP, so it is not exposed to other hosts.
listen = \"127.0.0.1:9090\"
";

/// The first label of the host's name, which differs between the hosts of a cluster.
fn host_name() -> Result<String, Failure> {
    let host = rustix::system::uname()
        .nodename()
        .to_string_lossy()
        .to_lowercase();
    let name = host.split('.').next().unwrap_or_default();
    match validate_name(name) {
        None => Ok(name.to_owned()),
        Some(rule) => Err(Failure::Usage(format!(
            "the host name {host} cannot be used as the node name, because a node name {rule}; set a name with `xmpp domain <domain> --name <name>`"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn home() -> (tempfile::TempDir, Home) {
        let dir = tempfile::tempdir().expect("a directory");
        let home = Home::new(dir.path().join("xmpp"));
        (dir, home)
    }

    #[test]
    fn what_an_administrator_wrote_stays() {
        let (_dir, home) = home();
        let text = "# mine\n[xmpp]\ndomain = \"a.test\" # ours\n\n[limits]\nmax_depth = 9 # few\n";
        home.write(NAME, text).expect("written");
        let mut file = NodeFile::open(&home).expect("TOML").expect("there");
        file.set("xmpp", "domain", "b.test");
        file.set("peer", "listen", "127.0.0.1:7222");
        file.unset("peer", "ca");
        file.save().expect("written");
        let written = home.read(NAME).expect("readable").expect("there");
        let wanted = text.replace("a.test", "b.test") + "\n[peer]\nlisten = \"127.0.0.1:7222\"\n";
        assert_eq!(written, wanted);
    }

    #[test]
    fn what_is_taken_out_leaves_the_comments_above_it() {
        let (_dir, home) = home();
        let text = "[component]\n# client_ca = \"bridges.pem\"\nchain = [\n  1, # one\n] # long\nkey = \"k\"\n# last\ncertificate = \"c\"\n";
        home.write(NAME, text).expect("written");
        let mut file = NodeFile::open(&home).expect("TOML").expect("there");
        file.unset("component", "chain");
        file.unset("component", "certificate");
        file.unset("component", "certificate");
        file.unset("absent", "certificate");
        let left = "[component]\n# client_ca = \"bridges.pem\"\nkey = \"k\"\n# last\n";
        assert_eq!(file.document.to_string(), left);
    }

    #[test]
    fn a_new_file_names_the_node_and_is_private() {
        use std::os::unix::fs::PermissionsExt as _;
        let (_dir, home) = home();
        let file = NodeFile::empty(&home, "xmpp1").expect("the template is TOML");
        assert_eq!(file.text("node", "name"), Some("xmpp1"));
        file.save().expect("written");
        let mode = |path| std::fs::metadata(path).expect("there").permissions().mode() & 0o777;
        assert_eq!(mode(home.path(NAME)), 0o600);
        assert_eq!(mode(home.dir().to_owned()), 0o700);
        assert_eq!(home.state().expect("readable"), home.path("state"));
        assert_eq!(home.socket(), home.path("admin.sock"));
    }

    #[test]
    fn what_would_make_a_good_file_bad_is_not_written() {
        let (_dir, home) = home();
        let mut file = NodeFile::empty(&home, "xmpp1").expect("the template is TOML");
        for (section, key, value) in [
            ("xmpp", "domain", "example.test"),
            ("component", "certificate", "c"),
            ("component", "key", "k"),
            ("peer", "advertise", "xmpp1:7222"),
            ("peer", "certificate", "c"),
            ("peer", "key", "k"),
            ("peer", "ca", "c"),
        ] {
            file.set(section, key, value);
        }
        file.save().expect("it is good");
        file.set("peer", "listen", "[::]:5223");
        let failure = file.save().expect_err("the components' port is taken");
        assert_eq!(failure.exit_code(), 2);
        let written = home.read(NAME).expect("readable").expect("there");
        assert!(!written.contains("[::]:5223"), "{written}");
    }

    #[test]
    fn a_file_that_is_no_toml_is_named() {
        let (_dir, home) = home();
        home.write(NAME, "[xmpp\n").expect("written");
        let text = NodeFile::open(&home).expect_err("no TOML");
        let text = text.print(crate::Output::Text);
        assert!(text.contains("node.toml: is not valid TOML"), "{text}");
    }
}
