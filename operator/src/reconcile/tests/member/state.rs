//! The replicated state of the member of these tests. Requests change it as they do that of a node,
//! and it notes what they erase.

mod applications;
mod federation;
mod groups;
mod records;
mod users;

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Value, json};
use xmpp_node_api::admin::{
    AdminError, Application, Contacts, DirectoryFault, DirectoryStatus, DomainStatus,
    ErasureStatus, ErasureTarget, ErrorCode, Federation, GroupDetails, JitsiFeatures, JitsiStatus,
    PendingErasure,
};
use xmpp_node_api::status::{
    HeldBack, LevelStatus, NodeStatus, SizeStatus, StoreBackend, StoreStatus,
};
use xmpp_node_api::time::Timestamp;
use xmpp_rules::size::Size;

use crate::plan::tests::node;

/// What the member knows.
#[derive(Clone, Debug, Default)]
pub(in crate::reconcile) struct State {
    pub(in crate::reconcile) cluster_id: Option<String>,
    pub(in crate::reconcile) level: u16,
    /// The number of changes.
    pub(in crate::reconcile) index: u64,
    pub(in crate::reconcile) settings: Settings,
    /// The titles of rooms. The operator leaves rooms behind, so they are not among the settings.
    pub(in crate::reconcile) room_titles: BTreeMap<String, String>,
    /// The operator's records, and the parts of the next one.
    pub(in crate::reconcile) records: BTreeMap<String, String>,
    pub(in crate::reconcile) draft: Vec<String>,
    /// Pending erasures with their grace periods.
    pub(in crate::reconcile) pending: BTreeMap<ErasureTarget, u64>,
    /// What was erased, as targets.
    pub(in crate::reconcile) erased: Vec<String>,
    /// Whether all directories fail. Otherwise only those do whose settings contain `typo`.
    pub(in crate::reconcile) directories_fail: bool,
    /// The release that it reports, unless that is the present one.
    pub(in crate::reconcile) release: Option<&'static str>,
    /// The number of users in its status.
    pub(in crate::reconcile) users: u64,
    /// Whether the member refuses streams. A node forgets this when it restarts.
    pub(in crate::reconcile) draining: bool,
    /// Whether the member holds logins.
    pub(in crate::reconcile) holds_logins: Option<bool>,
    /// The CA of the backup that it has restored.
    pub(in crate::reconcile) restored_ca: Option<Value>,
    /// What the member leaves to the original of its backup.
    pub(in crate::reconcile) awaits_takeover: Option<HeldBack>,
    /// The requests that always fail.
    pub(in crate::reconcile) refused: &'static [&'static str],
}

/// Everything that requests set, mostly as the fields of the last one.
#[derive(Clone, Debug, Default, Serialize)]
pub(in crate::reconcile) struct Settings {
    pub(in crate::reconcile) bridges: BTreeMap<String, Value>,
    /// The applications, each with its tokens.
    pub(in crate::reconcile) applications: BTreeMap<String, (Application, Vec<String>)>,
    pub(in crate::reconcile) passwords: BTreeMap<String, Value>,
    pub(in crate::reconcile) disabled: BTreeSet<String>,
    pub(in crate::reconcile) domains: BTreeMap<String, Value>,
    pub(in crate::reconcile) services: BTreeMap<String, Value>,
    pub(in crate::reconcile) default_service: Option<String>,
    pub(in crate::reconcile) jitsi: Option<Value>,
    pub(in crate::reconcile) chat: Option<Value>,
    /// The groups, by domain and name.
    pub(in crate::reconcile) groups: BTreeMap<String, GroupDetails>,
    reach: BTreeMap<String, DomainStatus>,
    pub(in crate::reconcile) self_service: BTreeMap<String, xmpp_node_api::admin::SelfService>,
    pub(in crate::reconcile) pubsub: xmpp_node_api::admin::Pubsub,
    /// The retention that each room shows, which may be pending.
    room_days: BTreeMap<String, u32>,
    /// The switches that are on, each with the name of its room.
    room_switches: BTreeSet<(String, String)>,
    push_timeout: Option<u64>,
    web_client: (bool, String),
    store: Option<Value>,
    pub(in crate::reconcile) limits: BTreeMap<String, u64>,
    pub(in crate::reconcile) expected_users: Option<u32>,
    pub(in crate::reconcile) web: BTreeMap<String, Value>,
    pub(in crate::reconcile) federation: Federation,
    pub(in crate::reconcile) blocked: BTreeSet<String>,
    pub(in crate::reconcile) contacts: Contacts,
}

impl State {
    pub(super) fn answer(
        &mut self,
        request: &str,
        name: &str,
        fields: &Value,
    ) -> Result<Value, AdminError> {
        let held = &self.settings;
        if let Some(shown) = held.show_federation(request) {
            return Ok(shown);
        }
        if self.refused.contains(&request) {
            return Err(AdminError::new(ErrorCode::Internal, "it is broken"));
        }
        if request.contains("_restored_") {
            return self.answer_for_restore(request);
        }
        if request.contains("_application") {
            return self.answer_for_applications(request, name, fields);
        }

        Ok(match request {
            "status" => json!(self.status()),
            "may_restart" => json!({ "allowed": true, "reason": "it is the only member" }),
            "list_bridges" => json!(held.bridges.values().collect::<Vec<_>>()),
            "list_users" => held.passwords.keys().map(|it| self.user(it)).collect(),
            "find_users" => self.find_users(name),
            "show_user" => self.show_user(name)?,
            // Nobody has created a room at the mistyped domain.
            "measure_erasure" => json!({ "rooms": u8::from(name != "room-service/roms.test") }),
            "list_domains" => json!(self.status().domains),
            "list_web_accounts" => {
                let account = |it: &Value| json!({ "name": it["name"], "role": it["role"], "replicated": true });
                held.web.values().map(account).collect()
            }
            "list_groups" | "show_group" | "set_group" | "remove_group" | "show_room"
            | "create_room" | "set_room" => self.serve_groups(request, name, fields)?,
            "list_operator_records" => json!({ "records": self.records }),
            "put_operator_record" => self.put_record(name, fields),
            "list_rooms" => self.rooms(),
            "list_erasures" => json!(self.erasures()),
            "show_chat" => held.chat.clone().unwrap_or_else(|| json!({})),
            "show_jitsi" => json!({ "features": self.jitsi_features().unwrap_or_default() }),
            "show_pubsub" => json!(held.pubsub),
            "show_limits" => self.limits(),
            "show_storage" => {
                let files = json!({ "store_bytes": 1, "bucket_bytes": 0 });
                json!({ "users": 0, "max_users": 0, "stores": {}, "budgets": {}, "files": files })
            }
            "try_directory" => {
                let fails = self.directories_fail || fields.to_string().contains("typo");
                json!({ "faults": Vec::from_iter(fails.then(fault)) })
            }
            "change_federation" | "block_domains" | "unblock_domains" | "set_contacts" => {
                self.settings.change_federation(request, fields)?;
                self.index += 1;
                json!({})
            }
            "schedule_erasure" | "remove_domain" if self.has_users(name) => {
                return Err(AdminError::new(ErrorCode::Conflict, "it is in use"));
            }
            _ => {
                self.index += 1;
                self.change(request, name.to_owned(), fields);
                match request {
                    "put_bridge" | "rotate_bridge" => self.settings.bridges[name].clone(),
                    "set_limits" | "set_size" => self.limits(),
                    _ => json!({}),
                }
            }
        })
    }

    fn change(&mut self, request: &str, name: String, fields: &Value) {
        let held = &mut self.settings;
        match request {
            "initialize" => self.cluster_id = fields["cluster_id"].as_str().map(str::to_owned),
            "take_over" => self.awaits_takeover = None,
            "drop_held" => (self.awaits_takeover.as_mut().expect("it is held").requests).clear(),
            "put_bridge" | "rotate_bridge" => {
                let secrets = [json!({ "generation": 1, "secret": fields["secret"] })];
                let bridge = json!({ "name": name, "domain": "example.test", "secrets": secrets });
                held.bridges.insert(name, bridge);
            }
            "limit_bridge" | "share_bridge" | "set_gateway" => {
                let key = match request {
                    "limit_bridge" => "limits",
                    "share_bridge" => "shared",
                    _ => "gateway",
                };
                held.bridges.get_mut(&name).expect("a bridge")[key] = fields[key].clone();
            }
            "drain" => self.draining = fields["on"] == true,
            // Only the newest secret is modelled.
            "retire_secret" => {}
            "remove_bridge" => drop(held.bridges.remove(&name)),
            "put_user" => drop(held.passwords.insert(name, fields["password"].clone())),
            "put_web_account" => drop(held.web.insert(name, fields.clone())),
            "remove_web_account" => drop(held.web.remove(&name)),
            "disable_user" => drop(held.disabled.insert(name)),
            "enable_user" => drop(held.disabled.remove(&name)),
            "remove_user" => self.erase(&ErasureTarget::User { name }),
            "put_domain" => {
                let mut domain = fields["domain"].clone();
                if fields["keep"].to_string().contains("directory") {
                    domain["directory"] = held.domains[&name]["directory"].clone();
                }
                held.domains.insert(name, domain);
            }
            "set_self_service" => {
                let allowed = serde_json::from_value(fields.clone()).expect("the switches");
                held.self_service.insert(name, allowed);
                held.self_service.retain(|_, it| !it.is_off());
            }
            "set_reach" if fields["reach"] == "all" => drop(held.reach.remove(&name)),
            "set_reach" => {
                let status = serde_json::from_value(fields.clone()).expect("fields of the status");
                held.reach.insert(name, status);
            }
            "remove_domain" => drop(held.domains.remove(&name)),
            "put_room_service" => drop(held.services.insert(name, fields.clone())),
            "remove_room_service" => self.erase(&ErasureTarget::RoomService { domain: name }),
            "serve_rooms" | "stop_rooms" => self.serve_rooms(request == "serve_rooms", fields),
            "set_jitsi" => self.set_jitsi(fields),
            "remove_jitsi" => held.jitsi = None,
            "set_chat" => self.set_chat(fields),
            "set_pubsub" => held.pubsub = serde_json::from_value(fields.clone()).expect("settings"),
            "set_push_timeout" => held.push_timeout = fields["seconds"].as_u64(),
            "set_web_client" => {
                let name = fields["organization"].as_str().expect("a name");
                held.web_client = (fields["enabled"] == true, name.to_owned());
            }
            "move_store" => held.store = Some(fields.clone()),
            "set_size" => {
                held.expected_users = fields["expected_users"].as_u64().map(|it| it as u32)
            }
            "set_limits" => {
                let limits = fields.as_object().expect("fields").iter();
                let limits = limits.filter(|(_, value)| value.is_u64());
                for (key, value) in limits.chain(fields["budgets"].as_object().expect("budgets")) {
                    held.limits.remove(key);
                    held.limits
                        .extend(value.as_u64().map(|it| (key.clone(), it)));
                }
            }
            "erase_now" => {
                let target = name.parse().expect("a target");
                if self.pending.contains_key(&target) {
                    self.erase(&target);
                }
            }
            "set_room_retention" => {
                assert!(fields["days"].is_null(), "a retention needs a grace period");
                held.room_days.remove(&name);
                self.pending.retain(|it, _| !matches!(it, ErasureTarget::RoomArchive { name: room, .. } if *room == name));
            }
            "cancel_erasure" => drop(self.pending.remove(&name.parse().expect("a target"))),
            "schedule_erasure" => {
                assert!(self.level >= 6, "the level has no grace periods");
                let target = name.parse().expect("a target");
                if let ErasureTarget::RoomService { domain } = &target {
                    held.default_service.take_if(|it| it == domain);
                }
                if let ErasureTarget::RoomArchive { name, days } = &target {
                    held.room_days.insert(name.clone(), *days);
                }
                match fields["grace_seconds"].as_u64().expect("a number") {
                    0 => self.erase(&target),
                    grace => drop(self.pending.insert(target, grace)),
                }
            }
            other => panic!("no pass of these tests asks for {other}"),
        }
    }

    /// Erases a target, as the end of its grace period does.
    pub(in crate::reconcile) fn erase(&mut self, target: &ErasureTarget) {
        self.index += 1;
        self.pending.remove(target);
        self.erased.push(target.to_string());
        match target {
            ErasureTarget::User { name } => {
                self.settings.passwords.remove(name);
                self.unlist(&format!("{name}@example.test"));
            }
            ErasureTarget::RoomService { domain } => drop(self.settings.services.remove(domain)),
            ErasureTarget::Domain { name } => drop(self.settings.domains.remove(name)),
            ErasureTarget::Archive { .. }
            | ErasureTarget::Files { .. }
            | ErasureTarget::RoomArchive { .. }
            | ErasureTarget::OfflineMessages {}
            | ErasureTarget::RoomFiles {}
            | ErasureTarget::LeftFiles {} => {}
        }
    }

    fn serve_rooms(&mut self, is_on: bool, fields: &Value) {
        let domain = fields["domain"]
            .as_str()
            .unwrap_or("conference.example.test");
        let new = is_on.then(|| domain.to_owned());
        let old = std::mem::replace(&mut self.settings.default_service, new.clone());
        if let Some(domain) = old.filter(|it| Some(it) != new.as_ref()) {
            self.erase(&ErasureTarget::RoomService { domain });
        }
        if let Some(domain) = new {
            let mut service = fields.clone();
            service["domain"] = domain.as_str().into();
            self.settings.services.insert(domain.clone(), service);
            self.pending.remove(&ErasureTarget::RoomService { domain });
        }
    }

    /// A shorter retention erases at once, unless it is pending. A longer one ends a pending
    /// erasure.
    fn jitsi_features(&self) -> Option<JitsiFeatures> {
        let features = self.settings.jitsi.as_ref()?["features"].clone();
        Some(serde_json::from_value(features).expect("features"))
    }

    /// Like a node, it keeps the options that the request omits.
    fn set_jitsi(&mut self, fields: &Value) {
        let mut jitsi = fields.clone();
        if self.level >= 9 {
            let mut features: JitsiFeatures =
                serde_json::from_value(jitsi["features"].take()).expect("features");
            features.complete_options(self.jitsi_features().as_ref());
            jitsi["features"] = json!(features);
        }
        self.settings.jitsi = Some(jitsi);
    }

    fn set_chat(&mut self, new: &Value) {
        let mut stored = new.clone();
        let offline = ErasureTarget::OfflineMessages {};
        let expired = |chat: &Value| chat["expire_offline"] == true;
        if new["expire_offline"] == false {
            self.pending.remove(&offline);
            stored
                .as_object_mut()
                .expect("settings")
                .remove("expire_offline");
        }

        let old = self.settings.chat.replace(stored);
        if expired(new)
            && !old.as_ref().is_some_and(expired)
            && !self.pending.contains_key(&offline)
        {
            self.erased.push(offline.to_string());
        }
        for (kind, field) in [("archive", "/archive_days"), ("files", "/upload/days")] {
            let days = |chat: &Value| {
                // With 0, files follow the archive, whose own erasure covers them.
                let own = |it: &Value| it.as_u64().filter(|days| *days > 0);
                chat.pointer(field).map(|it| own(it).unwrap_or(u64::MAX))
            };
            let Some(desired) = days(new) else { continue };
            let target = format!("{kind}/{desired}");
            self.pending
                .retain(|it, _| it.to_string() == target || !it.to_string().starts_with(kind));
            let is_pending = self.pending.keys().any(|it| it.to_string() == target);
            if old
                .as_ref()
                .and_then(days)
                .is_some_and(|kept| desired < kept)
                && !is_pending
            {
                self.erased.push(target);
            }
        }
        self.settings.store.get_or_insert_with(|| json!({}));
    }

    fn has_users(&self, domain: &str) -> bool {
        let ending = format!("@{}", domain.trim_start_matches("domain/"));
        let mut users = self.settings.passwords.keys();
        users.any(|it| it.ends_with(&ending) && self.is_in_service("user", it))
    }

    pub(in crate::reconcile) fn is_in_service(&self, kind: &str, name: &str) -> bool {
        let target = format!("{kind}/{name}");
        self.pending.keys().all(|it| it.to_string() != target)
    }

    /// Each service with a wildcard has one persistent room of a tenant.
    fn rooms(&self) -> Value {
        let all = self.settings.services.iter();
        let all = all.filter(|(domain, _)| self.is_in_service("room-service", domain));
        let services: Vec<&Value> = all.map(|(_, service)| service).collect();
        let room = |wildcard: &str| {
            json!({ "name": "", "jid": format!("team@{}", wildcard.replace('*', "tenant")), "occupants": 0, "created": "2026-01-01T00:00:00Z",
                "persistent": true, "members_only": false, "password": false, "public": true, "locked": false, "ownerless": false })
        };
        let rooms = services
            .iter()
            .filter_map(|it| it["wildcard"].as_str().map(room));
        let default = self.settings.default_service.as_ref();
        let mut answer = default.map_or_else(|| json!({}), |it| self.settings.services[it].clone());
        (answer["rooms"], answer["services"]) = (rooms.collect(), json!(services));
        answer
    }

    pub(in crate::reconcile) fn limits(&self) -> Value {
        let of =
            |key: &str, default: u64| self.settings.limits.get(key).copied().unwrap_or(default);
        let size = match self.level {
            ..6 => Size::MINIMUM,
            _ => Size::new(self.settings.expected_users),
        };
        let state_bytes = of("state_bytes", size.state_bytes());
        let budget =
            |module| json!({ "used": 0, "limit": of(module, size.budget(module, state_bytes)) });
        json!({
            "session_queue_stanzas": of("session_queue_stanzas", 10_000),
            "session_queue_bytes": of("session_queue_bytes", 16 << 20),
            "state_bytes": state_bytes,
            "budgets": { "roster": budget("roster"), "muc": budget("muc") },
        })
    }

    fn erasures(&self) -> Vec<PendingErasure> {
        let one = |(target, grace): (&ErasureTarget, &u64)| PendingErasure {
            target: target.clone(),
            since: Timestamp::from_unix_ms(0),
            due: Timestamp::from_unix_ms(grace * 1000),
        };
        self.pending.iter().map(one).collect()
    }

    fn status(&self) -> NodeStatus {
        let (started, held) = (self.cluster_id.is_some(), &self.settings);
        let mut status = node("xmpp-0", 1, started, started, &[]);
        status.cluster_id.clone_from(&self.cluster_id);
        status.removed_users_listed = self.removed_users_listed();
        status.committed = self.index;
        status.draining = self.draining;
        status.holds_logins = self.holds_logins;
        status.awaits_takeover = self.awaits_takeover.clone();
        status.ready.ok &= !self.draining;
        if let Some(release) = self.release {
            release.clone_into(&mut status.version);
        }
        status.peer_certificate.not_after = Timestamp::from_unix_ms(1 << 42);
        status.configuration_digest = format!("{} {:?}", json!(held), self.pending);
        status.level = Some(LevelStatus {
            current: self.level,
            supported: self.level,
            blocked_by: Vec::new(),
        });
        status.size = (self.level >= 6).then(|| SizeStatus {
            expected_users: held.expected_users,
            users: self.users,
            ..SizeStatus::default()
        });
        let found = ("found.test".to_owned(), Value::Null);
        let domains = held.domains.clone().into_iter().chain([found]);
        let domains = domains.filter(|(name, _)| self.is_in_service("domain", name));
        let domain = |(name, settings): (String, Value)| DomainStatus {
            name: name.clone(),
            replicated: true,
            directory: settings["directory"].is_object().then(|| DirectoryStatus {
                fault: self.directories_fail.then(fault),
                ..DirectoryStatus::default()
            }),
            self_service: held.self_service.get(&name).copied().unwrap_or_default(),
            ..held.reach.get(&name).cloned().unwrap_or_default()
        };
        status.domains = domains.map(domain).collect();
        status.jitsi = held.jitsi.as_ref().map(|jitsi| JitsiStatus {
            domain: jitsi["domain"].as_str().unwrap_or_default().to_owned(),
            ..JitsiStatus::default()
        });
        status.store = held.store.as_ref().map(|store| StoreStatus {
            backend: match store["postgresql"].is_null() {
                true => StoreBackend::Sqlite,
                false => StoreBackend::Postgresql,
            },
            ..StoreStatus::default()
        });
        // With more than one, the operator has to ask for the list.
        status.erasures = (!self.pending.is_empty()).then(|| ErasureStatus {
            count: self.pending.len() as u64,
            next: self.erasures().into_iter().take(1).collect(),
        });
        status
    }
}

fn fault() -> DirectoryFault {
    DirectoryFault {
        field: "ldap.base".to_owned(),
        what: "no such object".to_owned(),
        fix: "correct it".to_owned(),
    }
}
