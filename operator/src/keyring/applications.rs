//! The Secret of an application, in the form of servicebinding.io.
//!
//! Its credentials are written once, and the owner may replace them. All other keys follow the
//! spec.

use std::collections::BTreeMap;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::rand::{SystemRandom, generate};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use xmpp_net::secret::new_secret;
use xmpp_node_api::admin::{API_PATH, HOOK_PATH, Secret};

use super::{Data, KeyError, secret, text};
use crate::api::{Object, to_json};
use crate::crd::{ApplicationSpec, ExposedApi};
use crate::model::cluster::Cluster;
use crate::model::names::{APPLICATION, MANAGER};

/// The credentials of an application.
pub(crate) struct Credentials {
    pub(crate) token: Secret,
    /// Every application has one, so that a webhook can be added later.
    pub(crate) signing_secret: Secret,
}

impl Credentials {
    pub(crate) fn generate() -> Result<Self, KeyError> {
        let random = generate::<[u8; 32]>(&SystemRandom::new()).map_err(|_| KeyError::Random)?;
        Ok(Self {
            token: new_secret().map_err(|_| KeyError::Random)?,
            signing_secret: Secret::new(format!("whsec_{}", STANDARD.encode(random.expose()))),
        })
    }

    /// Reads them from a Secret. The error is the missing key.
    pub(crate) fn read(data: &Data) -> Result<Self, &'static str> {
        let value = |key| text(data, key).map(|it| Secret::new(it.trim().to_owned()));
        Ok(Self {
            token: value(TOKEN).ok_or(TOKEN)?,
            signing_secret: value(SIGNING_SECRET).ok_or(SIGNING_SECRET)?,
        })
    }

    /// Identifies the credentials in a ConfigMap. They are random, so a plain hash reveals nothing.
    pub(crate) fn fingerprint(&self) -> String {
        let both = format!("{} {}", self.token.expose(), self.signing_secret.expose());
        STANDARD.encode(&digest(&SHA256, both.as_bytes()).as_ref()[..12])
    }
}

/// The value of the annotation [`RESTORED_TOKENS`].
#[derive(Serialize, Deserialize)]
struct RestoredTokens {
    /// The fingerprint of the credentials beside which the tokens stay valid.
    beside: String,
    /// Empty if the members report no IDs. Then they keep their previous token instead.
    ids: Vec<String>,
    /// The cluster in which that previous token is the restored one.
    cluster: String,
}

/// Notes in a new Secret that restored tokens stay valid as long as its credentials do.
pub(crate) fn keep_tokens(secret: &mut Object, ids: Vec<String>, cluster_id: &str) {
    if let Ok(credentials) = Credentials::read(&super::data_of(secret)) {
        let tokens = RestoredTokens {
            beside: credentials.fingerprint(),
            ids,
            cluster: cluster_id.to_owned(),
        };
        secret.annotate(RESTORED_TOKENS, &to_json(&tokens).to_string());
    }
}

/// The IDs that [`keep_tokens`] has noted, unless the credentials have changed since.
pub(crate) fn kept_tokens(secret: &Object, cluster_id: &str) -> Option<Vec<String>> {
    let tokens: RestoredTokens = serde_json::from_str(secret.annotation(RESTORED_TOKENS)?).ok()?;
    let credentials = Credentials::read(&super::data_of(secret)).ok()?;

    let are_known = !tokens.ids.is_empty() || tokens.cluster == cluster_id;
    (are_known && tokens.beside == credentials.fingerprint()).then_some(tokens.ids)
}

/// A Secret with new credentials.
pub(super) fn generated(
    cluster: &Cluster,
    application: &ApplicationSpec,
    trust: Option<&str>,
) -> Result<Object, KeyError> {
    let new = Credentials::generate()?;
    let mut data = Data::from([
        (TOKEN.to_owned(), new.token.expose().into()),
        (
            SIGNING_SECRET.to_owned(),
            new.signing_secret.expose().into(),
        ),
    ]);
    data.extend(trust.map(|it| ("ca.crt".to_owned(), it.into())));
    for (key, value) in corrections(cluster, application, &data) {
        data.extend(value.map(|it| (key.to_owned(), it.into_bytes())));
    }

    // A sender outside Kubernetes has a copy, which must stay valid if the resource is created
    // anew.
    let mut meta = cluster.retained_meta(&cluster.names.application(&application.name));
    let labels = meta.labels.get_or_insert_default();
    labels.insert(APPLICATION.to_owned(), application.name.clone());
    Ok(secret(meta, "servicebinding.io/xmpp-application", &data))
}

/// The keys of a Secret that do not match the spec, with their values; `None` removes a key.
pub(crate) fn corrections(
    cluster: &Cluster,
    application: &ApplicationSpec,
    found: &Data,
) -> BTreeMap<&'static str, Option<String>> {
    let is_hook = application.post_to.is_some();
    let path = if is_hook {
        format!("{HOOK_PATH}{}", text(found, TOKEN).unwrap_or("").trim())
    } else {
        API_PATH.trim_end_matches('/').to_owned()
    };

    let url = cluster.service_url().map(|it| it + &path);
    let exposed = cluster.spec.exposed_api();
    let exposed = exposed.filter(|(part, _)| is_hook || *part == ExposedApi::All);

    let mut keys = BTreeMap::from([
        ("type", Some("xmpp-application".to_owned())),
        ("provider", Some(MANAGER.to_owned())),
        ("domain", Some(cluster.spec.domain.clone())),
        ("url", url),
        (
            "public-url",
            exposed.map(|(_, host)| format!("https://{host}{path}")),
        ),
    ]);
    keys.retain(|key, value| text(found, key) != value.as_deref());
    keys
}

const TOKEN: &str = "token";
pub(crate) const SIGNING_SECRET: &str = "signing-secret";
/// Annotation of the Secret: tokens from a backup are valid beside its own.
pub(crate) const RESTORED_TOKENS: &str = "xmppcluster.dev/restored-tokens";
