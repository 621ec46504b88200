// A client by xmpp.js that uses its password once, and from then on only tokens. Argument: JSON of domain, user, password, nodes (each a URL).
// Says `online JID`, `token TOKEN`, `resumed`, `heard TEXT`, `lost TOKEN`.
// After the text `move` it connects to the next node, and receives nothing on that connection from `<success/>` on.
import { pbkdf2Sync, randomUUID } from "node:crypto";
import { client, xml } from "@xmpp/client";
import scram from "sasl-scram-sha-1/lib/bitops.js";
import WebSocket from "ws";

scram.Hi = async (password, salt, rounds) => pbkdf2Sync(password, salt, rounds, 20, "sha1");

let socket;
let losesSuccess = false;
globalThis.WebSocket = class extends WebSocket {
  constructor(url, protocols) {
    super(url, protocols, { allowSynchronousEvents: false });
    socket = this;
  }

  emit(event, ...details) {
    if (event === "message" && losesSuccess && String(details[0]).startsWith("<success")) {
      console.log(`lost ${/ token='([^']+)'/.exec(details[0])[1]}`);
      [losesSuccess, this.isDeaf] = [false, true];
    }
    return event === "message" && this.isDeaf ? true : super.emit(event, ...details);
  }
};

let { domain, user, password, nodes } = JSON.parse(process.argv[2]);
let token;
const agent = xml("user-agent", { id: randomUUID() }, xml("software", {}, "Phone"), xml("device", {}, "Ann's phone"));
const credentials = (authenticate, mechanisms) => authenticate({ username: user, password, token }, mechanisms[0], agent);
const bot = client({ service: nodes[0], domain, credentials, resource: "Phone", timeout: 60_000 });
bot.reconnect.delay = 50;
bot.fast.saveToken = (next) => {
  [token, password] = [next, ""];
  console.log(`token ${next.token}`);
};
bot.streamManagement.on("resumed", () => console.log("resumed"));
bot.on("error", (error) => console.error(error.message));
bot.on("disconnect", () => {
  // xmpp.js keeps listening for the answer to an interrupted login, and would handle the next one twice.
  bot.removeAllListeners("nonza");
  nodes.push(nodes.shift());
  bot.options.service = nodes[0];
});
bot.on("stanza", (stanza) => {
  const text = stanza.is("message") && stanza.getChildText("body");
  if (text) console.log(`heard ${text}`);
  if (text === "move") {
    losesSuccess = true;
    socket.terminate();
  }
});
bot.on("online", (address) => console.log(`online ${address}`));
bot.start();
