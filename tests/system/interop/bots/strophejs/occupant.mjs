// The creator of a room by strophe.js, under the nick ann. Argument: JSON of jid, password, urls, room.
// Says `entered`, `heard TEXT`. When it has resumed its session, it writes "back" to the room.
import { $iq, $msg, $pres, Strophe } from "strophe.js";

const { jid, password, urls, room } = JSON.parse(process.argv[2]);
const seat = `${room}/ann`;
Strophe.setLogLevel(Strophe.LogLevel.WARN);
const connection = new Strophe.Connection(urls[0], { enableStreamManagement: true });

function read(stanza) {
  const own = stanza.getAttribute("from") === seat;
  const body = stanza.getElementsByTagName("body")[0];
  if (own && stanza.nodeName === "presence") {
    const query = $iq({ to: room, type: "set" }).c("query", { xmlns: `${Strophe.NS.MUC}#owner` });
    connection.sendIQ(query.c("x", { xmlns: "jabber:x:data", type: "submit" }), () => console.log("entered"));
  }
  if (!own && body) console.log(`heard ${body.textContent}`);
  return true;
}

let again;

function connect() {
  again = undefined;
  connection.service = urls[0];
  urls.push(urls.shift());
  connection.addHandler(read);
  connection.connect(`${jid}/bot`, password, (status) => {
    // strophe.js reports a connection that is refused twice.
    if (status === Strophe.Status.DISCONNECTED) again ??= setTimeout(connect, 50);
    if (status !== Strophe.Status.CONNECTED) return;
    if (connection.hasResumed()) connection.send($msg({ to: room, type: "groupchat" }).c("body").t("back"));
    else connection.send($pres({ to: seat }).c("x", { xmlns: Strophe.NS.MUC }));
  });
}

connect();
