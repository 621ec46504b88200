//! The settings that result from the options of `xmpp jitsi setup --domain`.

use std::io::IsTerminal as _;
use std::path::Path;

use xmpp_admin::connection::ClientError;
use xmpp_node_api::admin::{Jitsi, JitsiAccount, JitsiLogin, JitsiProgram, Secret};

use super::Setup;
use crate::confirm::current_settings;
use crate::target::Target;
use crate::{Failure, prompt};

impl Setup {
    /// The installation that the options change, if there is one.
    pub(super) async fn current(&self, target: &Target) -> Result<Option<Jitsi>, Failure> {
        if self.domain.is_none() || self.replace {
            return Ok(None);
        }
        let client = target.client()?.with_current_reads(!self.dry_run);
        match current_settings(&client, self.domain.as_deref()).await {
            Err(Failure::Client(ClientError::Unreachable { .. })) if self.dry_run => Ok(None),
            settings => Ok(settings?.jitsi),
        }
    }

    /// The `current` settings, or the defaults, with the named changes.
    pub(super) fn named(&self, current: Option<Jitsi>) -> Result<Jitsi, Failure> {
        let mut jitsi = current.unwrap_or_default();
        jitsi.domain = self.domain.clone().unwrap_or_default();
        jitsi.login = self.login(jitsi.login)?;
        self.remove_cleared(&mut jitsi);
        jitsi.guests = (jitsi.guests || self.guests) && !self.no_guests;
        if jitsi.guests && jitsi.login == JitsiLogin::Anonymous {
            let text = "--guests needs --passwords, a directory or token keys; without these, anyone can already log in";
            return Err(Failure::Usage(text.to_owned()));
        }
        for (program, name, file) in [
            (
                JitsiProgram::Jicofo,
                "jicofo",
                self.jicofo_password_file.as_deref(),
            ),
            (JitsiProgram::Jvb, "jvb", self.jvb_password_file.as_deref()),
        ] {
            match jitsi.accounts.iter_mut().find(|it| it.program == program) {
                Some(_) if file.is_none() => {}
                Some(account) => account.password = password(file, name)?,
                None => jitsi.accounts.push(JitsiAccount {
                    program,
                    user: None,
                    password: password(file, name)?,
                }),
            }
        }
        Ok(jitsi)
    }

    fn remove_cleared(&self, jitsi: &mut Jitsi) {
        let clears = |part: &str| self.clear.iter().any(|it| it == part);
        if clears("admins") {
            jitsi.admins.clear();
        }
        if clears("accounts") {
            jitsi.accounts.retain(is_required);
        }
        if let JitsiLogin::Tokens { allow_empty, .. } = &mut jitsi.login {
            *allow_empty &= !clears("empty-token");
        }
    }

    fn login(&self, current: JitsiLogin) -> Result<JitsiLogin, Failure> {
        let (tokens, directory, allow_empty) = match &current {
            JitsiLogin::Tokens {
                tokens,
                allow_empty,
            } => (Some(tokens), None, *allow_empty),
            JitsiLogin::Directory(directory) => (None, Some(directory), false),
            JitsiLogin::Anonymous | JitsiLogin::Passwords => (None, None, false),
        };
        match (self.tokens.read(tokens)?, self.directory.read(directory)?) {
            (Some(_), Some(_)) => Err(Failure::Usage(
                "token login and directory login cannot be combined".to_owned(),
            )),
            (Some(tokens), None) => Ok(JitsiLogin::Tokens {
                tokens,
                allow_empty,
            }),
            (None, Some(directory)) => Ok(JitsiLogin::Directory(directory)),
            (None, None) if self.passwords => Ok(JitsiLogin::Passwords),
            (None, None) => Ok(current),
        }
    }
}

/// Whether every installation has this account.
pub(super) const fn is_required(account: &JitsiAccount) -> bool {
    matches!(account.program, JitsiProgram::Jicofo | JitsiProgram::Jvb)
}

fn password(file: Option<&Path>, program: &str) -> Result<Secret, Failure> {
    if file.is_none() && !std::io::stdin().is_terminal() {
        return Err(Failure::Usage(format!(
            "the password of {program} is missing: specify it with --{program}-password-file"
        )));
    }
    prompt::secret(file, &format!("Password of {program}"))
}
