//! The commands that `xmpp` executes in a ready member. Local files travel through its standard
//! input and output.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, IsTerminal as _, Seek as _};
use std::os::unix::fs::FileTypeExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use clap::Args;
use xmpp_admin::interrupt::OnInterrupt;
use xmpp_admin::progress::say;

use super::access::Access;
use super::failure::Failure;
use super::kubectl::{Input, Kubectl, run};
use crate::crd::{UserSource, XmppCluster, XmppClusterSpec};

/// A directory on the member's volume. The rest of its file system is read-only.
const TEMP_DIR: &str = "/var/lib/xmpp";

/// The rest of the command line, which only `xmpp` parses.
#[derive(Args, Debug)]
#[command(disable_help_flag = true)]
pub(super) struct Passed {
    /// The subcommand and its arguments; --help lists them.
    #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
    pub(super) arguments: Vec<String>,
}

#[derive(Args, Debug)]
pub(super) struct Import {
    /// A local Prosody data directory, ejabberd dump, or XEP-0227 file or directory; `-` for
    /// standard input.
    source: PathBuf,
    /// Report what would be imported, without changing anything.
    #[arg(long)]
    dry_run: bool,
    /// Import only this domain. Can be repeated.
    #[arg(long)]
    domain: Vec<String>,
    /// Domain of the users in an ejabberd database that has no `server_host` column.
    #[arg(long, value_name = "DOMAIN")]
    database_domain: Option<String>,
    /// Import a user or room under a new name. Can be repeated.
    #[arg(long, value_name = "OLD@DOMAIN=NEW")]
    rename: Vec<String>,
    /// Import as much as possible. Data is skipped if its domain is missing, its service is
    /// disabled, or there is not enough space.
    #[arg(long)]
    force: bool,
    /// Confirm that the source is complete, even if it lacks many of the users, rooms or contacts
    /// that it had in an earlier import. Also confirm changes that give access back, such as
    /// lifting a ban, enabling a user or restoring a replaced password.
    #[arg(long)]
    yes: bool,
    /// Confirm only that the source is current, which allows changes that give access back. An
    /// incomplete source still needs a confirmation. Use this for scheduled imports.
    #[arg(long)]
    current: bool,
    /// Keep what the source had in an earlier import and now lacks. Use this for a partial export.
    #[arg(long)]
    keep_missing: bool,
}

/// A cluster, and the ways to reach it.
pub(super) struct Remote<'a> {
    pub(super) access: &'a Access,
    pub(super) kubectl: Kubectl<'a>,
    pub(super) resource: XmppCluster,
}

impl Remote<'_> {
    /// Runs `xmpp` in a ready member, and returns its exit code.
    pub(super) async fn xmpp(
        &self,
        arguments: &[String],
        input: Input,
        output: Stdio,
    ) -> Result<u8, Failure> {
        let pod = self.access.ready_pod(&self.resource).await?;
        let mut command = self.kubectl.xmpp(&pod, arguments, input);
        command.stdout(output);
        run(command).await
    }

    /// Like [`Self::xmpp`], for a command that may change the cluster.
    async fn change(&self, arguments: &[String], input: Input) -> Result<u8, Failure> {
        // With a terminal in the pod, Ctrl-C reaches `xmpp` instead, which tells this itself.
        let _notice = OnInterrupt::tell(
            "the command may go on in its pod, and a request that it has sent is carried out to its \
             end\nFix: check the result before you repeat it; the members' logs have the outcome",
        );
        self.xmpp(arguments, input, Stdio::inherit()).await
    }

    pub(super) async fn pass(
        &self,
        noun: &str,
        Passed { mut arguments }: Passed,
    ) -> Result<u8, Failure> {
        arguments.insert(0, noun.to_owned());
        check_rename(&self.resource.spec, &mut arguments)?;
        let input = match take_file(&mut arguments) {
            Some(file) => open(&file)?,
            None if !io::stdin().is_terminal() => Input::Stream(Stdio::inherit()),
            None if io::stdout().is_terminal() => Input::Terminal,
            // Without a terminal in the pod, a typed password would be echoed.
            None => Input::None,
        };
        if let Some(note) = managed(&self.resource.spec, &arguments)
            .filter(|_| self.kubectl.output == super::Output::Text)
        {
            say(format_args!("Note: {note}\n"));
        }
        self.change(&arguments, input).await
    }

    pub(super) async fn import(&self, import: Import) -> Result<u8, Failure> {
        let source = &import.source;
        let input = if source.is_dir() {
            Input::Stream(pack(source).map_err(|it| unusable(source, &it))?.into())
        } else {
            open(source)?
        };
        let mut arguments = words(&["data", "import", "-", "--temp-dir", TEMP_DIR]);
        arguments.extend(import.dry_run.then(|| "--dry-run".to_owned()));
        arguments.extend(import.force.then(|| "--force".to_owned()));
        arguments.extend(import.yes.then(|| "--yes".to_owned()));
        arguments.extend(import.current.then(|| "--current".to_owned()));
        arguments.extend(import.keep_missing.then(|| "--keep-missing".to_owned()));
        arguments.extend(import.rename.iter().map(|it| format!("--rename={it}")));
        arguments.extend(import.domain.iter().map(|it| format!("--domain={it}")));
        arguments.extend(
            import
                .database_domain
                .map(|it| format!("--database-domain={it}")),
        );
        self.change(&arguments, input).await
    }
}

pub(super) fn words(words: &[&str]) -> Vec<String> {
    words.iter().copied().map(str::to_owned).collect()
}

/// A local file as the input of a command; `-` is the plugin's own input.
pub(super) fn open(path: &Path) -> Result<Input, Failure> {
    if path == Path::new("-") {
        return Ok(Input::Stream(Stdio::inherit()));
    }
    let file = if path.is_dir() {
        Err(io::ErrorKind::IsADirectory.into())
    } else {
        File::open(path)
    };
    Ok(Input::Stream(
        file.map_err(|it| unusable(path, &it))?.into(),
    ))
}

pub(super) fn unusable(path: &Path, error: &io::Error) -> Failure {
    Failure::usage(
        format!("{}: {error}", path.display()),
        "check the path and its permissions on this machine",
    )
}

/// Packs a directory into an unnamed file, so that a read error cannot lead to a partial import.
fn pack(directory: &Path) -> io::Result<File> {
    let directory = directory.canonicalize()?;
    let mut archive = tar::Builder::new(tempfile::tempfile()?);
    archive.sparse(false);
    let name = PathBuf::from(directory.file_name().unwrap_or_default());
    let mut pending = vec![(directory, name)];
    let mut followed = BTreeSet::new();
    while let Some((path, name)) = pending.pop() {
        // Prosody may have the socket of its admin shell here.
        if path.symlink_metadata()?.file_type().is_socket() {
            continue;
        }
        // A link that is broken, unreadable or part of a loop stays a link. The import reports it
        // if it matters.
        let is_directory =
            path.is_dir() && (!path.is_symlink() || followed.insert(path.canonicalize()?));
        archive.follow_symlinks(is_directory || path.is_file() && File::open(&path).is_ok());
        archive.append_path_with_name(&path, &name)?;
        if is_directory {
            for entry in path.read_dir()? {
                let entry = entry?;
                pending.push((entry.path(), name.join(entry.file_name())));
            }
        }
    }
    let mut file = archive.into_inner()?;
    file.rewind()?;
    Ok(file)
}

/// Replaces the argument that names an input file with `-`, and returns the file.
fn take_file(arguments: &mut [String]) -> Option<PathBuf> {
    let is_import = arguments.starts_with(&words(&["user", "import"]));
    let option = if arguments.starts_with(&words(&["federation"])) {
        "--file"
    } else {
        "--password-file"
    };
    let mut is_next = false;
    for argument in arguments.iter_mut().skip(2) {
        if let Some(file) = argument
            .strip_prefix(&format!("{option}="))
            .map(PathBuf::from)
        {
            *argument = format!("{option}=-");
            return Some(file);
        }
        if is_next || (is_import && !argument.starts_with("--") && argument != "-h") {
            return Some(std::mem::replace(argument, "-".to_owned()).into());
        }
        is_next = argument == option;
    }
    None
}

/// Refuses to rename a user that a Secret may list, unless `--force` is given. The plugin does not
/// read these Secrets.
fn check_rename(spec: &XmppClusterSpec, arguments: &mut Vec<String>) -> Result<(), Failure> {
    if !arguments.starts_with(&words(&["user", "rename"])) {
        return Ok(());
    }
    let is_forced = arguments.extract_if(.., |it| it == "--force").count() > 0;
    let name = arguments[2..].iter().find(|it| !it.starts_with('-'));
    let Some(name) = name.filter(|_| !is_forced) else {
        return Ok(());
    };
    let domain = name.split_once('@').map_or(&*spec.domain, |(_, it)| it);
    let mut sources = spec.user_sources().into_iter();
    match sources.find(|it| {
        it.domain
            .unwrap_or(&spec.domain)
            .eq_ignore_ascii_case(domain)
    }) {
        Some(UserSource { field, secret, .. }) => Err(Failure::refused(
            format!(
                "rename user {name}: the operator manages the users in Secret {secret} ({field}), and would create {name} again"
            ),
            format!(
                "if that Secret does not list {name}, add --force; otherwise see \"Users from a Secret\" in docs/how-to/rename.md"
            ),
        )),
        None => Ok(()),
    }
}

/// Why the operator may undo a command.
fn managed(spec: &XmppClusterSpec, arguments: &[String]) -> Option<&'static str> {
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["user", "remove" | "delete", ..] if spec.manages_users() => Some(
            "if a usersFrom Secret lists this user, the operator creates the user again. Delete the key from that Secret instead.",
        ),
        ["user", "reset-password", ..] if spec.manages_users() => Some(
            "if a usersFrom Secret lists this user, the operator replaces the chosen password when that entry changes, and after a restore.",
        ),
        ["federation", "unblock", ..]
            if spec
                .federation
                .as_ref()
                .is_some_and(|it| !it.blocked.is_empty()) =>
        {
            Some(
                "if spec.federation.blocked lists this domain, the operator blocks it again. Delete the entry instead.",
            )
        }
        ["group", "set" | "remove", ..] if !spec.groups.is_empty() => Some(
            "the operator restores whatever spec.groups lists. To remove that, edit the manifest.",
        ),
        ["room", "service"] | ["room", "service", "list" | "show", ..] => None,
        ["room", "serve" | "service" | "enable" | "disable", ..] => Some(
            "the operator reverts changes to room services that the XmppCluster defines. Edit spec.rooms or spec.roomServices instead.",
        ),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_local_file_becomes_standard_input() {
        for (line, sent, file) in [
            (
                "user add a --password-file p",
                "user add a --password-file -",
                Some("p"),
            ),
            (
                "room set --password-file=p a",
                "room set --password-file=- a",
                Some("p"),
            ),
            (
                "user import --replace p",
                "user import --replace -",
                Some("p"),
            ),
            (
                "federation block --file p",
                "federation block --file -",
                Some("p"),
            ),
            ("user import -h", "user import -h", None),
            ("user show import", "user show import", None),
        ] {
            let mut arguments: Vec<_> = line.split(' ').map(str::to_owned).collect();
            assert_eq!(take_file(&mut arguments), file.map(PathBuf::from));
            assert_eq!(arguments.join(" "), sent);
        }
    }

    #[test]
    fn a_user_that_a_secret_may_list_is_only_renamed_by_force() {
        let clients =
            serde_json::json!({"enabled": true, "usersFrom": {"secretRef": {"name": "staff"}}});
        let spec = serde_json::json!({"domain": "a.test", "clients": clients});
        let spec = serde_json::from_value(spec).expect("a spec");
        for (line, sent) in [
            ("user rename --yes ann amy", None),
            ("user rename ann@A.test amy", None),
            ("user rename ann amy --force", Some("user rename ann amy")),
            (
                "user rename ann@b.test amy",
                Some("user rename ann@b.test amy"),
            ),
            ("user rename --help", Some("user rename --help")),
        ] {
            let mut arguments: Vec<_> = line.split(' ').map(str::to_owned).collect();
            let checked = check_rename(&spec, &mut arguments).map(|()| arguments.join(" "));
            assert_eq!(checked.ok().as_deref(), sent, "{line}");
        }
    }

    #[test]
    fn a_directory_is_packed_with_the_links_that_cannot_be_followed() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        let inside = |name| directory.path().join(name);
        std::fs::write(inside("ann.dat"), "x")?;
        std::os::unix::net::UnixListener::bind(inside("socket"))?;
        for (target, name) in [
            ("ann.dat", "amy.dat"),
            ("missing", "bob.dat"),
            (".", "loop"),
        ] {
            std::os::unix::fs::symlink(target, inside(name))?;
        }
        let mut found = BTreeSet::new();
        for entry in tar::Archive::new(pack(directory.path())?).entries()? {
            let entry = entry?;
            let name: PathBuf = entry.path()?.iter().skip(1).collect();
            let link = if entry.header().entry_type().is_symlink() {
                "@"
            } else {
                ""
            };
            found.insert(format!("{}{link}", name.display()));
        }
        let expected =
            " amy.dat ann.dat bob.dat@ loop loop/amy.dat loop/ann.dat loop/bob.dat@ loop/loop@";
        assert_eq!(Vec::from_iter(found).join(" "), expected);
        assert!(pack(&inside("missing")).is_err());
        Ok(())
    }
}
