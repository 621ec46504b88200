//! The Secret of what members need for clients without passwords and for calls: the key of tokens,
//! and what is shared with TURN servers.
//!
//! Members read this copy. If the resource names a Secret that is faulty or gone, they go on with
//! the last good content. As long as there has never been any, they stay as they are: without the
//! key of tokens, everybody could enter.
//!
//! A key of tokens fits only the configuration that it was meant for. If an edit changes its source
//! or its algorithm, the new key goes into a second Secret, and each member keeps the one that it
//! has started with.

use serde_json::{Map, Value};
use xmpp_files::pem::{self, Blocks};
use xmpp_files::text;

use super::{Data, Secrets, secret};
use crate::api::{Object, hash, to_json};
use crate::model::Problem;
use crate::model::cluster::Cluster;
use crate::model::names::variant;

/// The longest content of a file that members need for clients.
const MAX_FILE_BYTES: usize = 65_536;
/// Key of the Secret: the hash of the source and the algorithm of its key of tokens.
const SOURCE: &str = "source";

/// The files that members need for clients.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientKeys {
    /// The name of the Secret that has them.
    pub name: String,
    /// The files that are known.
    data: Data,
    /// A file is missing that was never known.
    pub lacking: bool,
    /// What is wrong with a Secret that the resource names.
    pub problem: Option<Problem>,
}

/// Name of the file with the key of tokens, or with the key set.
pub const fn token_file(is_set: bool) -> &'static str {
    if is_set { "token.jwks" } else { "token.key" }
}

/// Name of the file with the secret of a relay. A file is named after its Secret, so that its
/// content never belongs to another relay.
pub fn relay_file(secret: &str) -> String {
    format!("relay-{secret}")
}

/// *Pure.* Gathers the files that members need for clients.
pub fn client_keys(cluster: &Cluster, secrets: &Secrets) -> ClientKeys {
    let token = cluster.spec.token().and_then(|token| {
        let source = token.key_source()?;
        let field = format!("spec.clients.token.{}", source.field);
        Some((
            field,
            source.secret,
            source.key,
            token_file(source.is_set).to_owned(),
        ))
    });
    let relays = cluster.spec.relays().iter().filter_map(|relay| {
        let name = relay.secret_name.as_deref()?;
        let field = "spec.clients.relays.secretName".to_owned();
        Some((field, name, "secret", relay_file(name)))
    });
    let mut found = ClientKeys {
        name: secret_name(cluster, secrets),
        ..ClientKeys::default()
    };
    let own = secrets.own.get(&found.name);
    for (field, name, key, file) in token.into_iter().chain(relays) {
        let given = secrets.given.get(name).and_then(Option::as_ref);
        let kept = own.and_then(|own| own.get(&file));
        let content = match content(given, key).and_then(|it| readable(&file, key, it)) {
            Ok(content) => Some(content),
            Err(problem) => {
                let after = match kept {
                    Some(_) => "members keep using the last valid value",
                    None => "members are not updated until this is fixed",
                };
                let message = format!("{field}: Secret {name} {}; {after}", problem.message);
                found.problem.get_or_insert(Problem { message, ..problem });
                kept
            }
        };
        match content {
            Some(content) => {
                found.data.insert(file, content.clone());
            }
            None => found.lacking = true,
        }
    }
    found
}

/// The usual name, unless that has been taken by the key of another source.
fn secret_name(cluster: &Cluster, secrets: &Secrets) -> String {
    let (usual, source) = (cluster.names.client_keys(), source(cluster));
    let other = variant(&usual, &source);

    let holder = secrets.own.get(&usual).and_then(|it| it.get(SOURCE));
    let is_taken = holder.is_some_and(|it| it != source.as_bytes());
    let has_moved = secrets.own.contains_key(&other) || secrets.mounted.contains(&other);
    if is_taken || has_moved { other } else { usual }
}

fn source(cluster: &Cluster) -> String {
    let source = cluster.spec.token().and_then(|token| {
        let source = token.key_source()?;
        Some((source.secret, source.key, &token.algorithm))
    });
    hash(&to_json(&source))
}

/// The value of a key of a Secret, or what is wrong with the Secret.
pub(crate) fn content<'a>(given: Option<&'a Data>, key: &str) -> Result<&'a Vec<u8>, Problem> {
    let missing = || {
        let what = format!("does not exist: create it with the key {key}");
        Problem::new("SecretMissing", what)
    };
    let content = given.ok_or_else(missing)?.get(key);
    let incomplete = |what: &str| Problem::new("SecretIncomplete", format!("{what} {key}"));
    match content {
        None => Err(incomplete("has no key")),
        Some(content) if content.is_empty() => Err(incomplete("has an empty value for")),
        Some(content) if content.len() > MAX_FILE_BYTES => {
            Err(incomplete("has more than 65536 bytes in"))
        }
        Some(content) => Ok(content),
    }
}

/// Refuses a key of tokens that is cut off or of the wrong kind. It would replace the good copy,
/// and no member could start with either revision.
fn readable<'a>(file: &str, key: &str, content: &'a Vec<u8>) -> Result<&'a Vec<u8>, Problem> {
    let decoded = text::decode(content).unwrap_or_default();
    let fault = if file == token_file(true) {
        let is_object = serde_json::from_str::<Map<String, Value>>(&decoded).is_ok();
        (!is_object).then(|| "it is not a JSON object".to_owned())
    } else if file != token_file(false) {
        None
    } else if pem::has_key(&decoded) {
        Some("it is a private key".to_owned())
    } else {
        let mut faults = Blocks::read(content).faults.into_iter();
        faults.find(|it| it.line.is_some()).map(|it| it.to_string())
    };

    fault.map_or(Ok(content), |fault| {
        let what = format!("has an unusable value for {key}: {fault}");
        Err(Problem::new("SecretIncomplete", what))
    })
}

/// The Secret with the files, if it is needed and differs from the present one.
pub(super) fn client_keys_secret(cluster: &Cluster, secrets: &Secrets) -> Option<Object> {
    let ClientKeys { name, mut data, .. } = client_keys(cluster, secrets);

    // Pods mount it even if the keys of tokens come from a URL, which leaves it without files.
    let token = cluster.spec.token();
    let is_needed = !data.is_empty() || token.is_some_and(|it| it.key_source().is_none());
    data.insert(SOURCE.to_owned(), source(cluster).into());
    let differs = secrets.own.get(&name) != Some(&data);
    (is_needed && differs).then(|| secret(cluster.owned_meta(&name), "Opaque", &data))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::build::tests::cluster;
    use crate::keyring::data_of;

    #[test]
    fn keys_from_a_url_get_the_secret_that_pods_mount() {
        let mut cluster = cluster("small");
        cluster.spec.clients = serde_json::from_value(json!({
            "enabled": true,
            "anonymous": { "enabled": true },
            "token": { "jwksUrl": "https://keys.test" },
        }))
        .ok();
        let mut secrets = Secrets::default();
        let made = client_keys_secret(&cluster, &secrets).expect("it is new");

        secrets.own.insert(made.name().to_owned(), data_of(&made));
        assert_eq!(client_keys_secret(&cluster, &secrets), None);
    }

    #[test]
    fn the_last_good_key_is_kept_and_without_one_members_stay_as_they_are() {
        let mut cluster = cluster("small");
        cluster.spec.clients = serde_json::from_value(json!({
            "enabled": true,
            "anonymous": { "enabled": true },
            "token": { "secretName": "jwt", "key": "public.pem" },
            "relays": [{ "type": "turn", "host": "turn.example.test", "secretName": "turn" }],
        }))
        .ok();
        let mut secrets = Secrets::default();
        let found = client_keys(&cluster, &secrets);
        let Problem { reason, message } = found.problem.expect("it is missing");
        assert!(found.lacking && reason == "SecretMissing");
        for word in [
            "spec.clients.token",
            "Secret jwt",
            "public.pem",
            "not updated",
        ] {
            assert!(message.contains(word), "{message}");
        }
        assert_eq!(client_keys_secret(&cluster, &secrets), None);

        let holding = |key: &str, text: &str| Some(Data::from([(key.to_owned(), text.into())]));
        let mut give = |name: &str, data| secrets.given.insert(name.to_owned(), data);
        give("jwt", holding("public.pem", "a key"));
        give("turn", holding("secret", "a secret"));
        let found = client_keys(&cluster, &secrets);
        assert!(!found.lacking && found.problem.is_none());
        let made = client_keys_secret(&cluster, &secrets).expect("it is new");
        assert_eq!(made.name(), "xmpp-client-keys");
        secrets.own.insert(made.name().to_owned(), data_of(&made));
        assert_eq!(client_keys_secret(&cluster, &secrets), None);

        secrets
            .given
            .insert("jwt".to_owned(), holding("public.pem", ""));
        secrets.given.insert("turn".to_owned(), None);
        let after = client_keys(&cluster, &secrets);
        assert!(!after.lacking && after.data == found.data);
        let Problem { reason, message } = after.problem.expect("it is empty");
        assert!(reason == "SecretIncomplete" && message.contains("last valid"));

        let cut = holding("public.pem", "-----BEGIN PUBLIC KEY-----\nMIIBIjAN");
        secrets.given.insert("jwt".to_owned(), cut);
        let after = client_keys(&cluster, &secrets);
        assert_eq!(after.data, found.data);
        let message = after.problem.expect("it is cut off").message;
        assert!(message.contains("no END line"), "{message}");
    }
}
