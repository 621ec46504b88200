// A client by xmpp.js that sends each text back. Argument: JSON of domain, user, password, nodes (each host:port, or a URL).
// Says `online JID`, `resumed`, `heard TEXT`.
// It asks the server nothing: xmpp.js 0.14 does not count what its IQ caller takes, so each answer to it would come to be a stanza
// that the server must repeat on resumption.
import { pbkdf2Sync } from "node:crypto";
import { client, xml } from "@xmpp/client";
import scram from "sasl-scram-sha-1/lib/bitops.js";
import WebSocket from "ws";

// Its own PBKDF2 waits for another thread in each of 10,000 rounds: on a busy machine, for longer than a node waits for a log-in.
scram.Hi = async (password, salt, rounds) => pbkdf2Sync(password, salt, rounds, 20, "sha1");

// As in a browser, each message is an event of its own, before which the promises of the one before are settled.
globalThis.WebSocket = class extends WebSocket {
  constructor(url, protocols) {
    super(url, protocols, { allowSynchronousEvents: false });
  }
};

const { domain, user, password, nodes } = JSON.parse(process.argv[2]);
const service = () => (nodes[0].includes("://") ? nodes[0] : `xmpp://${nodes[0]}`);
const bot = client({ service: service(), domain, username: user, password, resource: "bot" });
bot.reconnect.delay = 50;
bot.streamManagement.on("resumed", () => console.log("resumed"));
bot.on("error", (error) => console.error(error.message));
// xmpp.js zeroes its count only after all that it has read together with <enabled/>, and would have as many stanzas repeated.
let received = 0;
bot.on("nonza", (element) => element.is("enabled") && (received = 0));
bot.on("stanza", () => received++);
bot.on("disconnect", () => {
  console.error(`received ${received}, xmpp.js counted ${bot.streamManagement.inbound}`);
  bot.streamManagement.inbound = received;
  nodes.push(nodes.shift());
  bot.options.service = service();
});
bot.on("stanza", async (stanza) => {
  const text = stanza.is("message") && stanza.attrs.type !== "error" && stanza.getChildText("body");
  if (!text) return;
  console.log(`heard ${text}`);
  const answer = xml("message", { to: stanza.attrs.from, type: "chat" }, xml("body", {}, text));
  await bot.send(answer).catch(() => {}); // without a stream
});
bot.on("online", async (address) => {
  await bot.send(xml("presence"));
  console.log(`online ${address}`);
});
bot.start();
