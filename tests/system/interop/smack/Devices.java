import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jivesoftware.smack.packet.Message;
import org.jivesoftware.smack.packet.Presence;
import org.jivesoftware.smack.packet.Stanza;
import org.jivesoftware.smack.tcp.XMPPTCPConnection;
import org.jivesoftware.smack.tcp.XMPPTCPConnectionConfiguration;
import org.jivesoftware.smackx.blocking.BlockingCommandManager;
import org.jivesoftware.smackx.carbons.CarbonManager;
import org.jivesoftware.smackx.carbons.packet.CarbonExtension;
import org.jivesoftware.smackx.csi.ClientStateIndicationManager;
import org.jivesoftware.smackx.ping.PingManager;
import org.jxmpp.jid.Jid;

/**
 * Two devices of one user, with the extensions for which Smack's suite has no tests: XEP-0280, XEP-0352 and XEP-0191.
 *
 * Arguments: PEM file of the CA, domain, password of romeo and juliet, then host:port of three nodes.
 */
public final class Devices {
    final XMPPTCPConnection connection;
    private final BlockingQueue<String> heard = new LinkedBlockingQueue<>();

    public static void main(String[] arguments) throws Exception {
        Devices desk = new Devices(arguments, "romeo", 0);
        Devices phone = new Devices(arguments, "romeo", 1);
        Devices juliet = new Devices(arguments, "juliet", 2);

        CarbonManager.getInstanceFor(phone.connection).enableCarbons();
        juliet.say(desk, "wherefore");
        desk.hears("wherefore");
        desk.say(juliet, "shall I speak");
        juliet.hears("shall I speak");
        phone.hears("received wherefore", "sent shall I speak");

        ClientStateIndicationManager.inactive(phone.connection);
        // The answer shows that the node has read what came before.
        expect(true, PingManager.getInstanceFor(phone.connection).pingMyServer());
        for (String status : List.of("first", "second", "last")) {
            desk.connection.sendStanza(desk.connection.getStanzaFactory().buildPresenceStanza().setStatus(status).build());
            desk.hears(status);
        }
        juliet.say(phone, "look");
        phone.hears("last", "look");

        List<Jid> blocked = List.of(juliet.connection.getUser().asBareJid());
        BlockingCommandManager.getInstanceFor(phone.connection).blockContacts(blocked);
        expect(blocked, BlockingCommandManager.getInstanceFor(desk.connection).getBlockList());
        juliet.say(desk, "hello");
        juliet.hears("service-unavailable");
        BlockingCommandManager.getInstanceFor(desk.connection).unblockAll();
        juliet.say(desk, "and now");
        desk.hears("and now");
        phone.hears("received and now");
        System.exit(0); // threads of connections are left
    }

    Devices(String[] arguments, String user, int node) throws Exception {
        String[] address = arguments[3 + node].split(":");
        connection = new XMPPTCPConnection(XMPPTCPConnectionConfiguration.builder()
            .setCustomX509TrustManager(Judge.trusting(arguments[0]))
            .setXmppDomain(arguments[1])
            .setUsernameAndPassword(user, arguments[2])
            .setHost(address[0])
            .setPort(Integer.parseInt(address[1]))
            .build());
        connection.setReplyTimeout(20_000);
        connection.addSyncStanzaListener(stanza -> heard.add(text(stanza)), stanza -> text(stanza) != null);
        connection.connect().login();
    }

    /** What a person would see of a stanza, if anything. */
    private static String text(Stanza stanza) {
        if (stanza instanceof Presence) {
            return ((Presence) stanza).getStatus();
        }
        if (!(stanza instanceof Message)) {
            return null;
        }
        if (stanza.getError() != null) {
            return stanza.getError().getCondition().toString();
        }
        CarbonExtension copy = CarbonExtension.from((Message) stanza);
        return copy == null ? ((Message) stanza).getBody() : copy.getDirection() + " " + text(copy.getForwarded().getForwardedStanza());
    }

    void say(Devices to, String body) throws Exception {
        var message = connection.getStanzaFactory().buildMessageStanza().ofType(Message.Type.chat);
        connection.sendStanza(message.to(to.connection.getUser()).setBody(body).build());
    }

    void hears(String... texts) throws InterruptedException {
        for (String text : texts) {
            expect(text, heard.poll(20, TimeUnit.SECONDS));
        }
    }

    static void expect(Object expected, Object found) {
        if (!expected.equals(found)) {
            throw new AssertionError("expected " + expected + ", found " + found);
        }
    }
}
