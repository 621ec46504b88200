// A client without a password, by xmpp.js as in a browser. Argument: JSON of domain, nodes (each a URL), rooms.
// Says `online JID`, `resumed`, `heard TEXT`, `room ADDRESS`, `refused ADDRESS CONDITION`, `relay NAME PASSWORD`.
import { client, xml } from "@xmpp/client";
import WebSocket from "ws";

// As in a browser, each message is an event of its own.
globalThis.WebSocket = class extends WebSocket {
  constructor(url, protocols) {
    super(url, protocols, { allowSynchronousEvents: false });
  }
};

const { domain, nodes, rooms } = JSON.parse(process.argv[2]);
const bot = client({ service: nodes[0], domain });
bot.reconnect.delay = 50;
bot.streamManagement.on("resumed", () => console.log("resumed"));
bot.on("error", (error) => console.error(error.message));
bot.on("disconnect", () => {
  nodes.push(nodes.shift());
  bot.options.service = nodes[0];
});
bot.on("stanza", (stanza) => {
  const { from, type } = stanza.attrs;
  if (stanza.is("iq") && type === "result") {
    const services = stanza.getChild("services")?.getChildren("service") ?? [];
    for (const { attrs } of services) console.log(`relay ${attrs.username} ${attrs.password}`);
  } else if (stanza.is("presence") && type === "error") {
    console.log(`refused ${from} ${stanza.getChild("error").children[0].name}`);
  } else if (stanza.is("presence") && stanza.getChild("x", "http://jabber.org/protocol/muc#user")?.getChild("status")) {
    console.log(`room ${from}`);
  } else if (stanza.is("message") && stanza.getChildText("body")) {
    console.log(`heard ${stanza.getChildText("body")}`);
  }
});
bot.on("online", async (address) => {
  await bot.send(xml("presence"));
  await bot.send(xml("iq", { type: "get", to: domain, id: "relays" }, xml("services", "urn:xmpp:extdisco:2")));
  for (const room of rooms) {
    await bot.send(xml("presence", { to: `${room}/${address.local}` }, xml("x", "http://jabber.org/protocol/muc")));
  }
  console.log(`online ${address}`);
});
// Who is refused learns it from the log.
process.on("unhandledRejection", (error) => console.error(error.message));
bot.start();
