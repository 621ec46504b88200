//! What bridges are told to trust when the members get another certificate.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use xmpp_net::issue::{Authority, Pair};

use super::*;

impl World {
    /// Ends the delay after a new CA has been published.
    #[cfg(target_os = "linux")]
    pub(super) fn let_kubelets_deliver_the_ca(&self) {
        let mut secret = self.server.get("secrets", "xmpp-certificate");
        let value = &mut secret["data"][crate::keyring::Rollover::KEY];
        let state = STANDARD
            .decode(value.as_str().unwrap_or_default())
            .expect("base64");
        let mut state: Value = serde_json::from_slice(&state).unwrap_or_default();
        if !state["published"].is_null() {
            state["published"] = json!(Timestamp::UNIX_EPOCH);
            *value = STANDARD.encode(state.to_string()).into();
            self.server.put("secrets", "xmpp-certificate", secret);
        }
    }

    /// Names a new certificate of `issuer`, with this `ca.crt` beside it. Returns the CA that
    /// bridges have when nothing changes any more.
    async fn trusted_with(&mut self, issuer: &Pair, ca: Option<&str>) -> Option<String> {
        let names = [self.resource.spec.domain.clone()];
        let issuer = Authority::load(issuer).expect("a CA");
        let issued = issuer.issue_server(&names, &[], Timestamp::now(), 30);
        let Pair { certificate, key } = issued.expect("issued");
        let mut data =
            json!({ "tls.crt": STANDARD.encode(certificate), "tls.key": STANDARD.encode(key) });
        if let Some(ca) = ca {
            data["ca.crt"] = STANDARD.encode(ca).into();
        }
        self.server.put("secrets", "given", json!({ "data": data }));
        let tls = json!({ "secretRef": { "name": "given" } });
        self.resource.spec.tls = serde_json::from_value(tls).expect("as in a manifest");
        // A real API server removes the keys that are no longer applied.
        let mut copy = self.server.get("secrets", "xmpp-certificate");
        copy["data"] = json!({});
        self.server.put("secrets", "xmpp-certificate", copy);
        for _ in 0..3 {
            self.reconcile().await;
        }
        assert_eq!(self.reconcile().await.0, [""; 0]);
        let map = self.server.get("configmaps", "xmpp-trust");
        let trusted = map["data"]["ca.crt"].as_str();
        let bridge = &self.server.get("secrets", "xmpp-bridge-cb1")["data"];
        assert_eq!(
            bridge["ca.crt"],
            json!(trusted.map(|ca| STANDARD.encode(ca)))
        );
        assert!(bridge["secret"].is_string());
        trusted.map(str::to_owned)
    }
}

#[tokio::test]
async fn bridges_keep_no_ca_with_which_they_would_refuse_the_members() {
    let authority = |name| Authority::create(name, Timestamp::now(), 30).expect("made");
    let (public, private) = (authority("public"), authority("private"));
    let ca = Some(private.certificate.as_str());
    for paused in [false, true] {
        let mut world = World::new();
        for _ in 0..2 {
            world.reconcile().await;
        }
        world.resource.spec.paused = paused;
        for (what, issuer, beside, expected) in [
            ("as from ACME", &public, None, None),
            ("with its CA", &private, ca, ca),
            ("of the same CA, without it", &private, None, ca),
            ("with an empty ca.crt", &public, Some(""), None),
        ] {
            let trusted = world.trusted_with(issuer, beside).await;
            assert_eq!(trusted.as_deref(), expected, "{what}, paused: {paused}");
        }
    }
}
