// Lists what we use of Converse.js and Strophe beyond their settings, hooks, events and documented API. Check it for each new version.
//
// A name begins with a tag or an exported class, which stand for their prototype, or with one of the `roots` below.

import { settings } from "./page.js";

/** The methods that `wrap` replaces, and why. If one is missing, only that repair is lost. */
export const REPLACED = {
  "api.contacts.remove": "throws when a stranger is blocked",
  "api.hook": "does not announce that it begins to decrypt",
  "api.modal.show": "its dialogs for rooms need a public search service",
  "api.omemo.send": "sends a reaction past the outbox",
  "api.send": "sends past the outbox, and into a stream that is not ready",
  "api.sendIQ": "never returns after a break, does not report a new password, and publishes an unusable key",
  "connection._changeConnectStatus": "takes each refused login as final, and has no event for a stream error",
  "connection._dataRecv": "drops the backlog of a resumed session",
  "connection.authenticate": "sends a stored key as a password",
  "connection.connect": "has no timeout",
  "connection.onConnected": "skips the set-up after a failed first attempt",
  "connection.onDisconnected": "gives up if a node fails during a login",
  "converse-chat-heading.render": "replaces an open menu",
  "converse-chat-message-body.render": "shows the link of a file, not its name or its expiry",
  "converse-controlbox.close": "throws after a refused login",
  "converse-dropdown.render": "replaces an open menu",
  "converse-dropdown.super.connectedCallback": "loses its listener when it is moved",
  "converse-icon.getStyles": "computes the styles of the page for each icon",
  "converse-message-actions.render": "replaces an open menu",
  "converse-message-form.onFormSubmitted": "sends unchecked text past the outbox",
  "converse-message-history.renderMessage": "replaces a message that gains or loses its date",
  "converse-muc-heading.render": "replaces an open menu",
  "converse-muc-message-form.shouldAutoComplete": "throws after a reload, and suggests only nicknames",
  "converse-muc-occupants.render": "lists the authors of old messages",
  "converse-profile-modal.logOut": "leaves messages and other tabs behind",
  "env.i18n.translate": "says groupchat for room",
  "env.u.emojis.convertASCII2Emoji": "shows the end of “(see step 8)” as an emoji",
  "exports.getDefaultMUCNickname": "prefers a name that two people can share",
  "exports.onDirectMUCInvitation": "asks about bounced and archived invitations",
  "MUC.invitesAllowed": "lets only owners invite",
  "MUC.join": "joins all rooms at once",
  "MUC.onReconnection": "leaves and joins the rooms of a resumed session",
  "MUC.sendConfiguration": "leaves a new room temporary",
  "MUCOccupant.getDisplayName": "shows only the nickname",
  "MUCOccupant.getOutgoingMessageAttributes": "turns parts of a private message into emojis",
  "MUCOccupants.create": "lists a member twice",
  "MUCOccupants.fetchMembers": "loads the members of rooms in the background",
  "OMEMOStore.publishBundle": "makes decryption wait for the network",
  "OMEMOStore.save": "discards a key before the decrypted text is stored",
  "RosterContact.remove": "forgets a contact that the server keeps",
  "RosterContact.update": "sends an empty group",
  "window.URL.createObjectURL": "Converse.js gives a decrypted file the type that its sender has chosen",
};

/**
 * What each of our modules calls, and for what. If one is missing, that module is not installed.
 * @type {Record<string, Record<string, string>>}
 */
export const CALLED = {
  actions: { "env.u.reactions.getOwnReactionJID": "finds the user's reactions" },
  archive: { "exports.handleMAMResult": "parses and decrypts a page", "exports.MAMPlaceholderMessage": "marks a gap" },
  attention: { "ChatBox.maybeShow": "opens the chat of a notification", "MUCMessage.getDisplayName": "names the author" },
  background: { "MUC.registerNickname": "reserves the nickname", "MUC.isEntered": "skips a needless join" },
  bookmarks: { "Bookmarks.setBookmarksFromStanza": "applies a change", "MUC.rejoin": "returns to a room" },
  composer: {
    "ChatBox.sendFiles": "uploads pasted files",
    "ChatBox.setChatState": "ends the state of typing",
    "MUC.getAllowedCommands": "tells commands from text",
    "ChatBox.getReferencedMessage": "finds the original of a reply",
    "env.u.emojis.shortnamesToUnicode": "puts a chosen emoji into the field",
  },
  contacts: { "RosterContact.sendRosterRemoveStanza": "asks the server first", "RosterContact.isUnsaved": "finds strangers" },
  files: {
    "env.u.isImageURL": "leaves pictures embedded",
    "env.u.isAudioURL": "leaves sound embedded",
    "env.u.isVideoURL": "leaves video embedded",
  },
  incoming: {
    "env.u.getMediaURLsMetadata": "finds pictures in a text",
    "ChatBox.handleReceipt": "sends a receipt",
    "ChatBox.handleChatMarker": "sends a marker",
    "Message.isRetracted": "reads what an earlier release has stored",
    "MUC.removeNotification": "ends the state of typing",
  },
  menus: { "converse-dropdown.hide": "closes a menu" },
  outgoing: {
    "ChatBox.getOutgoingMessageAttributes": "finds mentions and pictures",
    "ChatBox.addReplyFallback": "is where the typed text is put back",
    "ChatBox.createMessageStanza": "writes and encrypts a text",
    "env.u.toStanza": "reads a stored stanza",
  },
  unread: { "ChatBox.sendMarkerForMessage": "tells the sender what is read", "env.u.safeSave": "stores the counts" },
};

/** Fields, attributes and parts of the page, by purpose. They exist only later, so a test looks for their names in Converse.js. */
export const NAMED = {
  "resuming a session": "smacks_resumed smacks_stream_id restored send_initial_presence registerHandlers clearStore",
  "noticing a break": "_doDisconnect xmlInput connfeedback connection_status disconnection_message",
  "confirming a stanza": "unacked_stanzas",
  "reporting a failed upload": "is_ephemeral error_text",
  "following the devices of OMEMO": "publishCurrentDevice",
  "keeping a chat encrypted": "omemo_supported getOMEMOActiveState",
  "keeping the login": "scram_keys connect_callback onConnectStatusChanged login_info mechanisms reconnecting",
  "storing and erasing": "setItems converse.room-bookmarks omemo_store converse.devicelist converse.client-config",
  "loading history": "disable_mam mam_enabled msg_chain fetchMissingMessages template_hook window_top window_bottom comparator",
  "telling stanzas apart": "replace_id retracted_id moderated_id reaction_to_id is_tombstone is_only_key is_archived is_delayed",
  "naming a message": "msgid origin_id stanza_id occupant_id from_muc from_real_jid contact_jid retraction_id",
  "drawing a message": "plaintext older_versions media_urls oob_url moderated_by getMessageText converse-reply-context converse-reactions",
  "leaving a text plain": "render_styling addAnnotations addEmojis",
  "skipping hidden messages": "dangling_reaction dangling_retraction dangling_moderation",
  "writing a message": "chat-textarea spoiler-hint draft_hint correcting reply_to_id composing_spoiler omemo_active emojiSelected",
  "suggesting people": "auto_complete getAutoCompleteList add-xmpp-contact",
  "counting what is unread": "num_unread num_unread_general first_unread_id scrolled",
  "repairing menus": "onKeyDown confirmation _onButtonClick _$litDirective$ converse:dropdown:show chat-msg__action-reaction",
  "placing our parts": "chat-content__messages converse-muc-chat-content converse-brand-logo converse-footer converse-controlbox-navbar",
};

/** @type {Client} */
let client;

/** @param {Client} given */
export function attach(given) {
  client = given;
}

/**
 * The object that has a method, and the method's name.
 * @param {string} path
 * @returns {[Model, string] | undefined}
 */
export function locate(path) {
  const [first, ...steps] = path.split(".");
  const name = steps.pop() ?? "";

  /** @type {Model} */
  const roots = { window, env: converse.env, api: client?.api, exports: client?.exports, connection: client?.api.connection.get() };
  let owner = roots[first] ?? (client.api.elements.registry[first] ?? client.exports[first])?.prototype;
  for (const step of steps) owner = owner && (step === "super" ? Object.getPrototypeOf(owner) : owner[step]);
  if (typeof owner?.[name] === "function") return [owner, name];

  const isSwitchedOff = /omemo/i.test(path) && !client.api.omemo;
  if (!isSwitchedOff) console.error(`Converse.js ${settings.version} lacks ${path}`);
  return undefined;
}

/**
 * Replaces a method. The replacement gets the bound original before the arguments.
 * @param {keyof typeof REPLACED} path
 * @param {(this: Model, original: (...values: Model[]) => Model, ...values: Model[]) => unknown} replacement
 */
export function wrap(path, replacement) {
  const found = locate(path);
  if (!found) return;

  const [owner, name] = found;
  const original = owner[name];
  owner[name] = function (/** @type {unknown[]} */ ...values) {
    return replacement.call(this, original.bind(this), ...values);
  };
}
