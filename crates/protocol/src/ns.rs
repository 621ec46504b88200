//! The names of XML namespaces. A module may keep those that only it knows.

/// Content namespace of a component stream (XEP-0114).
pub const COMPONENT_ACCEPT: &str = "jabber:component:accept";
/// Content namespace of a client stream (RFC 6120, 4.8.2).
pub const CLIENT: &str = "jabber:client";
/// Content namespace of a stream between servers (RFC 6120, 4.8.2).
pub const SERVER: &str = "jabber:server";
/// Namespace of the stream header, of features and of stream errors (RFC 6120, 4.8.1).
pub const STREAMS: &str = "http://etherx.jabber.org/streams";
/// Framing of streams in WebSocket messages (RFC 7395).
pub const FRAMING: &str = "urn:ietf:params:xml:ns:xmpp-framing";
/// The wrapper of BOSH (XEP-0124).
pub const BOSH: &str = "http://jabber.org/protocol/httpbind";
/// The attributes of that wrapper for XMPP (XEP-0206).
pub const XBOSH: &str = "urn:xmpp:xbosh";
/// Namespace of stream error conditions (RFC 6120, 4.9.2).
pub const STREAM_ERRORS: &str = "urn:ietf:params:xml:ns:xmpp-streams";
/// Namespace of stanza error conditions (RFC 6120, 8.3.2).
pub const STANZA_ERRORS: &str = "urn:ietf:params:xml:ns:xmpp-stanzas";
/// STARTTLS negotiation (RFC 6120, 5).
pub const TLS: &str = "urn:ietf:params:xml:ns:xmpp-tls";
/// SASL negotiation (RFC 6120, 6).
pub const SASL: &str = "urn:ietf:params:xml:ns:xmpp-sasl";
/// SASL negotiation without a stream restart (XEP-0388).
pub const SASL2: &str = "urn:xmpp:sasl:2";
/// Resource binding during that negotiation (XEP-0386).
pub const BIND2: &str = "urn:xmpp:bind:0";
/// Login by a token (XEP-0484).
pub const FAST: &str = "urn:xmpp:fast:0";
/// Resource binding (RFC 6120, 7).
pub const BIND: &str = "urn:ietf:params:xml:ns:xmpp-bind";
/// Stream management (XEP-0198).
pub const SM: &str = "urn:xmpp:sm:3";
/// Ping (XEP-0199).
pub const PING: &str = "urn:xmpp:ping";
/// Push notifications (XEP-0357).
pub const PUSH: &str = "urn:xmpp:push:0";
/// Unique stanza ids (XEP-0359).
pub const STANZA_ID: &str = "urn:xmpp:sid:0";
/// Delayed delivery (XEP-0203).
pub const DELAY: &str = "urn:xmpp:delay";
/// Advertised limits of a stream (XEP-0478).
pub const STREAM_LIMITS: &str = "urn:xmpp:stream-limits:0";
/// Service discovery, identity and features (XEP-0030).
pub const DISCO_INFO: &str = "http://jabber.org/protocol/disco#info";
/// Service discovery, items (XEP-0030).
pub const DISCO_ITEMS: &str = "http://jabber.org/protocol/disco#items";
/// Software version (XEP-0092).
pub const VERSION: &str = "jabber:iq:version";
/// Entity capabilities (XEP-0115).
pub const CAPABILITIES: &str = "http://jabber.org/protocol/caps";
/// Sessions of clients, which are not needed any more (RFC 3921, 3).
pub const SESSION: &str = "urn:ietf:params:xml:ns:xmpp-session";
/// Types of channel binding on offer (XEP-0440).
pub const CHANNEL_BINDING: &str = "urn:xmpp:sasl-cb:0";
/// Copies of messages for all clients of a user (XEP-0280).
pub const CARBONS: &str = "urn:xmpp:carbons:2";
/// Message archive management (XEP-0313).
pub const MAM: &str = "urn:xmpp:mam:2";
/// Forwarded stanzas (XEP-0297).
pub const FORWARD: &str = "urn:xmpp:forward:0";
/// Privileged entities (XEP-0356).
pub const PRIVILEGE: &str = "urn:xmpp:privilege:2";
/// Hints for the processing of messages (XEP-0334).
pub const HINTS: &str = "urn:xmpp:hints";
/// Chat states, such as "is writing" (XEP-0085).
pub const CHAT_STATES: &str = "http://jabber.org/protocol/chatstates";
/// Receipts for messages (XEP-0184).
pub const RECEIPTS: &str = "urn:xmpp:receipts";
/// Markers for messages that were received or read (XEP-0333).
pub const CHAT_MARKERS: &str = "urn:xmpp:chat-markers:0";
/// Direct invitations to rooms (XEP-0249).
pub const CONFERENCE: &str = "jabber:x:conference";
/// What rooms tell their occupants (XEP-0045).
pub const ROOM_USER: &str = "http://jabber.org/protocol/muc#user";
/// Blocked addresses (XEP-0191).
pub const BLOCKING: &str = "urn:xmpp:blocking";
/// The error for a stanza to a blocked address (XEP-0191).
pub const BLOCKING_ERRORS: &str = "urn:xmpp:blocking:errors";
/// Whether somebody looks at a client (XEP-0352).
pub const CLIENT_STATE: &str = "urn:xmpp:csi:0";
/// Our own: names this software in entity capabilities.
pub const SOFTWARE: &str = "urn:xmppcluster:node";
/// The list of a user's conversations with their unread counts.
pub const CONVERSATIONS: &str = "urn:xmppcluster:conversations:0";
/// Our own: the present address of the author of an archived message.
pub const RENAMED: &str = "urn:xmppcluster:renamed:0";
/// Contact list (RFC 6121, 2).
pub const ROSTER: &str = "jabber:iq:roster";
/// Versions of contact lists, a feature of streams (RFC 6121, 2.6.1).
pub const ROSTER_VERSIONS: &str = "urn:xmpp:features:rosterver";
/// Subscriptions approved in advance, a feature of streams (RFC 6121, 3.4).
pub const PRE_APPROVAL: &str = "urn:xmpp:features:pre-approval";
/// Chat rooms (XEP-0045): marks a presence by which somebody enters a room.
pub const MUC: &str = "http://jabber.org/protocol/muc";
/// Chat rooms: what the room says of occupants, and invitations.
pub const MUC_USER: &str = "http://jabber.org/protocol/muc#user";
/// Chat rooms: roles and affiliations.
pub const MUC_ADMIN: &str = "http://jabber.org/protocol/muc#admin";
/// Chat rooms: configuration and end of a room.
pub const MUC_OWNER: &str = "http://jabber.org/protocol/muc#owner";
/// Chat rooms: the form by which a visitor asks for the right to speak.
pub const MUC_REQUEST: &str = "http://jabber.org/protocol/muc#request";
/// Chat rooms: the form that configures a room.
pub const MUC_CONFIG: &str = "http://jabber.org/protocol/muc#roomconfig";
/// Chat rooms: the form that describes a room in service discovery.
pub const MUC_INFO: &str = "http://jabber.org/protocol/muc#roominfo";
/// Chat rooms: messages keep the `id` that their sender gave them.
pub const MUC_STABLE_ID: &str = "http://jabber.org/protocol/muc#stable_id";
/// Chat rooms: the room itself answers an occupant that pings its own nick (XEP-0410).
pub const MUC_SELF_PING: &str = "http://jabber.org/protocol/muc#self-ping-optimization";
/// Ids of occupants that stay the same when they change their nicks (XEP-0421).
pub const OCCUPANT_ID: &str = "urn:xmpp:occupant-id:0";
/// Chat rooms: the form by which a user registers with a room.
pub const MUC_REGISTER: &str = "http://jabber.org/protocol/muc#register";
/// Ad-hoc commands (XEP-0050).
pub const COMMANDS: &str = "http://jabber.org/protocol/commands";
/// The token of an invitation (XEP-0379, XEP-0445).
pub const PREAUTH: &str = "urn:xmpp:pars:0";
/// Registration (XEP-0077).
pub const REGISTER: &str = "jabber:iq:register";
/// User search (XEP-0055).
pub const USER_SEARCH: &str = "jabber:iq:search";
/// What clients store at their server (XEP-0049).
pub const PRIVATE: &str = "jabber:iq:private";
/// Forms (XEP-0004).
pub const FORM: &str = "jabber:x:data";
/// Lists in pages (XEP-0059).
pub const RESULT_SET: &str = "http://jabber.org/protocol/rsm";
/// The requests of owners in publish-subscribe (XEP-0060).
pub const PUBSUB_OWNER: &str = "http://jabber.org/protocol/pubsub#owner";
/// Server dialback (XEP-0220). Many peers declare its prefix `db`, although they never use it.
pub const DIALBACK: &str = "jabber:server:dialback";
/// The stream feature that announces dialback (XEP-0220, 2.4).
pub const DIALBACK_FEATURE: &str = "urn:xmpp:features:dialback";
/// Our own: with it, a component asks for XEP-0198 in its stream header, before it is bound.
pub const MANAGEMENT: &str = "urn:xmppcluster:management:0";
/// Our own: a room has lost more messages than it announces one by one.
pub const ERASED: &str = "urn:xmppcluster:erased:0";
/// The text for a refused stanza in the log. No stream carries it.
pub const REFUSAL: &str = "urn:xmppcluster:refusal:0";
/// Relays, that is servers for STUN and TURN: both versions of XEP-0215.
pub const RELAYS: [&str; 2] = ["urn:xmpp:extdisco:1", "urn:xmpp:extdisco:2"];
/// Always bound to the prefix `xml` (Namespaces in XML 1.0, 3).
pub const XML: &str = "http://www.w3.org/XML/1998/namespace";
/// Always bound to the prefix `xmlns` (Namespaces in XML 1.0, 3).
pub const XMLNS: &str = "http://www.w3.org/2000/xmlns/";

/// The name by which somebody wants to be shown (XEP-0172).
pub const NICK: &str = "http://jabber.org/protocol/nick";
/// Last activity (XEP-0012).
pub const LAST_ACTIVITY: &str = "jabber:iq:last";
/// Message fastening (XEP-0422).
pub const FASTEN: &str = "urn:xmpp:fasten:0";
/// Message reactions (XEP-0444).
pub const REACTIONS: &str = "urn:xmpp:reactions:0";
/// Marks a body as a substitute for apps that lack a feature (XEP-0428).
pub const FALLBACK: &str = "urn:xmpp:fallback:0";
/// Versions 0.3 and 0.4 of message retraction (XEP-0424).
pub const RETRACT: [&str; 2] = ["urn:xmpp:message-retract:0", "urn:xmpp:message-retract:1"];
/// Versions 0.2 and 0.3 of moderated message retraction (XEP-0425).
pub const MODERATE: [&str; 2] = ["urn:xmpp:message-moderate:0", "urn:xmpp:message-moderate:1"];
