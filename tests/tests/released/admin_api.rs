//! The admin API can grow: clients read the answers of later releases, and the programs of the
//! previous release read those of this one. The schemas drive the tests, so they cover each new
//! type too.

mod changes;
mod schemas;

use anyhow::{Context as _, Result, ensure};
use serde_json::json;
use xmpp_node_api::admin::{AdminError, ErrorCode, Request, compatibility};

use self::schemas::{Api, Growth, LATER};

/// The enums that must not gain variants, because an older reader cannot do without their value.
const FIXED: [&str; 18] = [
    // The operator and other members decide by these.
    "BridgeState",
    "FederationMode",
    "LinkState",
    "MemberRole",
    "NodeRole",
    "StoreBackend",
    "StoreState",
    // Commands read these settings and write them back, which would erase an omitted value.
    "Directory",
    "JitsiLogin",
    "JitsiProgram",
    "LdapTls",
    "RelayKind",
    "RelayLogin",
    "RoleName",
    "TokenKeys",
    "Transport",
    "WebhookFormat",
    // The whole response would have to be omitted.
    "InvitationKind",
];

/// A request of this name.
fn request(api: &Api, name: &str) -> Result<Request> {
    let fields = api.samples(&api.requests[name], Growth::None).remove(0);
    Ok(Request::parse(name, fields.to_string().as_bytes())?)
}

#[test]
fn clients_ignore_unknown_fields_in_every_response() -> Result<()> {
    let api = Api::current()?;
    for (name, schema) in &api.responses {
        let request = request(&api, name)?;
        let read = |answer| request.read_response(answer).context(name.clone());

        let known = api.samples(schema, Growth::None);
        for (known, grown) in known.into_iter().zip(api.samples(schema, Growth::Fields)) {
            ensure!(read(grown)? == read(known)?, "{name}");
        }
    }
    Ok(())
}

#[test]
fn an_unknown_variant_makes_no_response_unreadable() -> Result<()> {
    let api = Api::current()?;
    for (name, schema) in &api.responses {
        let request = request(&api, name)?;
        for growing in api.enums(schema).filter(|it| !FIXED.contains(it)) {
            for answer in api.samples(schema, Growth::Variant(growing)) {
                let read = request.read_response(answer);
                read.with_context(|| format!("{name}: give {growing} a variant `Other`"))?;
            }
        }
    }
    Ok(())
}

#[test]
fn only_the_item_with_an_unknown_variant_is_omitted() -> Result<()> {
    let api = Api::current()?;
    let account = api
        .samples(&api.responses["list_web_accounts"], Growth::None)
        .remove(0)[0]
        .take();
    let mut unknown = account.clone();
    unknown["role"] = LATER.into();

    let read = |answer| Request::ListWebAccounts {}.read_response(answer);
    ensure!(read(json!([unknown, account]))? == read(json!([account]))?);
    ensure!(read(json!([{ "name": 7 }])).is_err(), "it is malformed");
    Ok(())
}

#[test]
fn an_error_with_an_unknown_code_keeps_its_message() -> Result<()> {
    let answer = json!({ "code": LATER, "message": "why", "fix": "how", LATER: 1 });
    let expected = AdminError::new(ErrorCode::Internal, "why").with_fix("how");

    ensure!(compatibility::read::<AdminError>(answer)? == expected);
    Ok(())
}

#[test]
fn the_node_rejects_an_unknown_field_in_every_part_of_a_request() -> Result<()> {
    let api = Api::current()?;
    for (name, schema) in &api.requests {
        let open = api.samples(schema, Growth::IgnoredFields);
        ensure!(
            open == api.samples(schema, Growth::None),
            "{name}: a type lacks `deny_unknown_fields`"
        );

        for fields in api.samples(schema, Growth::Fields) {
            let error = Request::parse(name, fields.to_string().as_bytes()).err();
            let message = error.context(name.clone())?.message;
            let expected = format!("{LATER}: unknown field");
            ensure!(message.contains(&expected), "{name}: {message}");
        }
    }
    Ok(())
}
