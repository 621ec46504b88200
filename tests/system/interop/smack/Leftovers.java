import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jivesoftware.smack.OrderlyConnection;
import org.jivesoftware.smack.StanzaCollector;
import org.jivesoftware.smack.XMPPConnectionRegistry;
import org.jivesoftware.smack.roster.Roster;
import org.jivesoftware.smack.roster.RosterEntry;
import org.jivesoftware.smackx.disco.ServiceDiscoveryManager;
import org.jivesoftware.smackx.ping.packet.Ping;

/**
 * Smack's tests share their connections, and end without waiting for what their clean-up sends to the others. The next test would
 * take that for its own answer, or rely on a subscription that is about to end.
 */
final class Leftovers {
    private static final int CEILING_SECONDS = 20;

    private final List<OrderlyConnection> connections = new CopyOnWriteArrayList<>();

    Leftovers() {
        XMPPConnectionRegistry.addConnectionCreationListener(connection -> {
            if (connection instanceof OrderlyConnection orderly) {
                connections.add(orderly);
            }
        });
    }

    /** Waits until nothing is under way. */
    void await() throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(CEILING_SECONDS);
        // After one round the cluster has applied what was sent; after another, everybody has received what came of it.
        while (!(quietRound() && quietRound())) {
            if (System.nanoTime() > deadline) {
                throw new TimeoutException("stanzas keep coming between two tests");
            }
        }
    }

    /** Pending requests go with them, which would not be delivered a second time (RFC 6121, A.3.1). */
    void removeContacts() throws Exception {
        for (OrderlyConnection connection : online()) {
            Roster roster = Roster.getInstanceFor(connection);
            for (RosterEntry entry : roster.getEntries()) {
                roster.removeEntry(entry);
                await();
            }
        }
    }

    /** Everybody pings the server: did only the answers come? */
    private boolean quietRound() throws Exception {
        List<OrderlyConnection> online = online();
        int before = OrderlyConnection.RECEIVED.get();
        boolean idle = OrderlyConnection.ANSWERING.get() == 0 && online.stream().allMatch(Leftovers::hasAnnouncedFeatures);
        List<StanzaCollector> answers = new ArrayList<>();
        for (OrderlyConnection connection : online) {
            answers.add(connection.createStanzaCollectorAndSend(new Ping(connection, connection.getXMPPServiceDomain())));
        }
        for (StanzaCollector answer : answers) {
            answer.nextResultOrThrow();
        }
        for (OrderlyConnection connection : online) {
            connection.handled().get(CEILING_SECONDS, TimeUnit.SECONDS);
        }
        return idle && OrderlyConnection.RECEIVED.get() == before + online.size();
    }

    /** A timer of Smack's sends a presence some time after the features have changed. */
    private static boolean hasAnnouncedFeatures(OrderlyConnection connection) {
        ServiceDiscoveryManager.Stats timer = ServiceDiscoveryManager.getInstanceFor(connection).getStats();
        return timer.renewEntityCapsRequested <= timer.renewEntityCapsPerformed + timer.scheduledRenewEntityCapsAvoided;
    }

    private List<OrderlyConnection> online() {
        return connections.stream().filter(OrderlyConnection::isAuthenticated).toList();
    }
}
