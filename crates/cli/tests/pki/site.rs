//! A directory with authorities of openssl, in which the tests run `pki` and `xmpp`.

use std::path::Path;
use std::process::{Command, Output};

use tempfile::TempDir;

/// A directory in which openssl is two authorities, `root` and `sub`, and has signed the request of
/// `pki csr xmpp`.
pub(super) struct Site(TempDir);

impl Site {
    pub(super) fn new() -> Self {
        let site = Self(tempfile::tempdir().expect("a temporary directory"));
        site.write(
            "ca.ext",
            "basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign,cRLSign\n",
        );
        site.root("root", "Root");
        site.request("sub", "Sub", EC);
        site.sign("sub", "root", "-extfile ca.ext");
        let words = "CN:example.test subjectAltName:xmpp1.example.test,192.0.2.1 C:NO O:Example emailAddress:x@example.test";
        let (code, said) = site.pki(&format!("csr xmpp {words}"));
        assert_eq!(code, 0, "{said}");
        site.sign("xmpp", "sub", "-copy_extensions copy");
        site.join("bundle.pem", &["sub.crt", "root.crt"]);
        site
    }

    pub(super) fn path(&self) -> &Path {
        self.0.path()
    }

    pub(super) fn write(&self, file: &str, content: &str) {
        std::fs::write(self.path().join(file), content).expect("the directory is ours");
    }

    /// `file` becomes these files, one after the other.
    pub(super) fn join(&self, file: &str, parts: &[&str]) {
        let read =
            |part: &&str| std::fs::read_to_string(self.path().join(part)).expect("made before");
        self.write(file, &parts.iter().map(read).collect::<String>());
    }

    pub(super) fn openssl(&self, line: &str) -> String {
        let mut command = Command::new("openssl");
        let output = command.args(line.split(' ')).current_dir(self.path());
        let output = output.output().expect("openssl is there");
        let said = text(&output);
        assert!(output.status.success(), "openssl {line}: {said}");
        said
    }

    /// A root: `<name>.crt` and `<name>.key`.
    pub(super) fn root(&self, name: &str, subject: &str) {
        let end = "-addext keyUsage=critical,keyCertSign";
        let files = format!("-keyout {name}.key -out {name}.crt");
        self.openssl(&format!(
            "req -x509 {EC} -noenc -subj /CN={subject} -days 30 {end} {files}"
        ));
    }

    pub(super) fn request(&self, name: &str, subject: &str, kind: &str) {
        let files = format!("-keyout {name}.key -out {name}.csr");
        self.openssl(&format!(
            "req -new {kind} -noenc -subj /CN={subject} {files}"
        ));
    }

    /// `<name>.crt` from `<name>.csr`.
    pub(super) fn sign(&self, name: &str, by: &str, more: &str) {
        let ca = format!("-CA {by}.crt -CAkey {by}.key -CAcreateserial");
        let files = format!("-in {name}.csr -out {name}.crt");
        self.openssl(&format!("x509 -req {files} {ca} -days 10 {more}"));
    }

    /// Signs a certificate that has expired. In OpenSSL 3.0 only `ca` takes dates, and 3.5 refuses
    /// negative `-days`.
    pub(super) fn sign_expired(&self, by: &str, files: &str) {
        self.write("index", "");
        self.write(
            "ca.cnf",
            "[own]\ndatabase=index\nserial=serial\npolicy=names\ncopy_extensions=copy\n[names]\ncommonName=supplied\n",
        );
        let ca = "ca -config ca.cnf -name own -batch -notext -rand_serial -md sha256 -outdir .";
        let dates = "-startdate 20200101000000Z -enddate 20200102000000Z";
        self.openssl(&format!(
            "{ca} {dates} -cert {by}.crt -keyfile {by}.key {files}"
        ));
    }

    /// Exit code, and what was said.
    pub(super) fn pki(&self, line: &str) -> (i32, String) {
        let output = Command::new(env!("CARGO_BIN_EXE_pki"))
            .args(line.split(' '))
            .env("XMPP_NODE", self.path())
            .output()
            .expect("the binary was built");
        (output.status.code().expect("it exits"), text(&output))
    }

    /// What `xmpp` says when a shell runs it in `here`. The node's directory is `node`.
    pub(super) fn xmpp(&self, here: &Path, command: &str, arguments: &[&str]) -> String {
        let output = Command::new(env!("CARGO_BIN_EXE_xmpp"))
            .arg(command)
            .args(arguments)
            .env("XMPP_NODE", self.path().join("node"))
            .env("PWD", here)
            .current_dir(here)
            .output();
        text(&output.expect("the binary was built"))
    }

    /// `pki verify` finds exactly this.
    pub(super) fn finds(&self, line: &str, fault: &str) {
        let (code, said) = self.pki(&format!("verify {line}"));
        assert_eq!(code, 1, "{line}: {said}");
        assert!(
            said.contains(fault) && said.contains("Fix: "),
            "{line}: wanted {fault}, got {said}"
        );
    }
}

const EC: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256";

pub(super) fn text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}
