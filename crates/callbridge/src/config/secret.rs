//! The secret of a bridge: a text, or a file that is read for every connection.

use std::path::PathBuf;

use secrecy::SecretString;
use xmpp_files::secret::Interpretations;
use xmpp_files::text::TextError;

/// The source of the secret. `Debug` never prints it.
#[derive(Debug, Clone)]
pub enum Secret {
    /// The secret itself.
    Text(SecretString),
    /// A file with the secret; final line ends are ignored. It is read for every connection, so a
    /// new secret is found. If it has a byte order mark, the secret is tried without and with
    /// it.
    File(PathBuf),
}

impl Secret {
    /// Creates a secret from text.
    pub fn text(secret: impl Into<String>) -> Self {
        Self::Text(SecretString::from(secret.into()))
    }

    /// Reads the present secret.
    ///
    /// # Errors
    /// The file cannot be read, is empty, or is no text.
    pub async fn load(&self) -> std::io::Result<SecretString> {
        Ok(self.interpretations().await?.swap_remove(0))
    }

    /// The present secret in each of its interpretations, at least one. Logs a warning if the file
    /// is dubious.
    pub(crate) async fn interpretations(&self) -> std::io::Result<Vec<SecretString>> {
        let path = match self {
            Self::Text(secret) => return Ok(vec![secret.clone()]),
            Self::File(path) => path,
        };
        let bytes = crate::files::read(path).await?;
        let interpretations = Interpretations::of(&bytes).map_err(|fault| {
            let what = match fault {
                TextError::Empty => "contains no secret".to_owned(),
                fault => fault.to_string(),
            };
            std::io::Error::new(
                std::io::ErrorKind::InvalidData,
                format!("{} {what}", path.display()),
            )
        })?;
        if let Some(ambiguity) = interpretations.ambiguity {
            crate::events::dubious(path, &ambiguity);
        }
        Ok(interpretations.all().map(SecretString::from).collect())
    }
}
