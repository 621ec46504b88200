package org.jivesoftware.smack; // collectors are made and fed only from here

import java.util.Deque;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.jivesoftware.smack.SmackException.NotConnectedException;
import org.jivesoftware.smack.filter.AndFilter;
import org.jivesoftware.smack.filter.PresenceTypeFilter;
import org.jivesoftware.smack.filter.StanzaFilter;
import org.jivesoftware.smack.iqrequest.AbstractIqRequestHandler;
import org.jivesoftware.smack.iqrequest.IQRequestHandler;
import org.jivesoftware.smack.packet.IQ;
import org.jivesoftware.smack.packet.Presence;
import org.jivesoftware.smack.packet.Stanza;
import org.jivesoftware.smack.packet.TopLevelStreamElement;
import org.jivesoftware.smack.tcp.XMPPTCPConnection;
import org.jivesoftware.smack.tcp.XMPPTCPConnectionConfiguration;
import org.jivesoftware.smackx.mam.element.MamQueryIQ;
import org.jivesoftware.smackx.muc.filter.MUCUserStatusCodeFilter;
import org.jivesoftware.smackx.omemo.OmemoManager;
import org.jivesoftware.smackx.si.packet.StreamInitiation;

/**
 * Smack's connection, with its threads in the order that its tests take for granted: when a call returns with an answer, the
 * listeners have seen the request and the answer. Stanzas, and their order on the stream, stay as they are.
 */
public final class OrderlyConnection extends XMPPTCPConnection {
    /** Stanzas that all connections have received. */
    public static final AtomicInteger RECEIVED = new AtomicInteger();
    /** Listeners that are at work on a presence, and may yet answer it. */
    public static final AtomicInteger ANSWERING = new AtomicInteger();

    /** A test of OMEMO asks one user's archive for a message that may not have left the other's connection yet. */
    public static volatile Runnable beforeQuery = () -> {};

    private static final StanzaFilter LEFT_ROOM =
        new AndFilter(PresenceTypeFilter.UNAVAILABLE, MUCUserStatusCodeFilter.STATUS_110_PRESENCE_TO_SELF);

    /** The newest first: where two work together, the older one wakes the caller, who then reads the other. */
    private final Deque<StanzaCollector> collectors = new ConcurrentLinkedDeque<>();
    private final ThreadLocal<Stanza> reading = new ThreadLocal<>();
    private volatile StanzaListener omemoListener;

    public OrderlyConnection(XMPPTCPConnectionConfiguration configuration) {
        super(configuration);
    }

    /** Done when the handlers that run one after the other, such as that of roster pushes, have seen what has come so far. */
    public Future<Void> handled() {
        return CompletableFuture.runAsync(() -> {}, ASYNC_BUT_ORDERED.asExecutorFor(this));
    }

    @Override
    public StanzaCollector createStanzaCollector(StanzaCollector.Configuration configuration) {
        StanzaCollector collector = new StanzaCollector(this, configuration);
        collectors.addFirst(collector);
        return collector;
    }

    @Override
    public void removeStanzaCollector(StanzaCollector collector) {
        collectors.remove(collector);
    }

    /** Smack wakes the caller first, who may add or remove listeners before they are chosen, or look before they have run. */
    @Override
    protected void invokeStanzaCollectorsAndNotifyRecvListeners(Stanza stanza) {
        reading.set(stanza);
        List<StanzaCollector> waiting = collectors.stream().filter(collector -> matches(collector.getStanzaFilter(), stanza)).toList();
        // MultiUserChat.leave() waits with a lock that the room's listener needs, and then does that listener's work itself.
        if (waiting.isEmpty() || !LEFT_ROOM.accept(stanza)) {
            super.invokeStanzaCollectorsAndNotifyRecvListeners(stanza);
        }
        RECEIVED.incrementAndGet();
        waiting.forEach(collector -> collector.processStanza(stanza));
    }

    @Override
    protected void asyncGoLimited(Runnable listener) {
        if (reading.get() instanceof Presence) {
            ANSWERING.incrementAndGet();
            CompletableFuture.runAsync(listener, super::asyncGoLimited).whenComplete((done, failure) -> ANSWERING.decrementAndGet());
        } else {
            super.asyncGoLimited(listener);
        }
    }

    @Override
    public void addAsyncStanzaListener(StanzaListener listener, StanzaFilter filter) {
        if (isOfOmemo(listener)) {
            omemoListener = listener;
        }
        super.addAsyncStanzaListener(listener, filter);
    }

    /**
     * OmemoManager.stopStanzaAndPEPListeners() names its listener by a new method reference, which removes nothing. The listener would
     * then use up the key of a message that a test wants to decrypt from the archive.
     */
    @Override
    public boolean removeAsyncStanzaListener(StanzaListener listener) {
        return super.removeAsyncStanzaListener(isOfOmemo(listener) ? omemoListener : listener);
    }

    /** Smack's test receives a file inside the handler of its offer, behind which the request that opens the stream would wait. */
    @Override
    public IQRequestHandler registerIQRequestHandler(IQRequestHandler handler) {
        if (!handler.getNamespace().equals(StreamInitiation.NAMESPACE)) {
            return super.registerIQRequestHandler(handler);
        }
        return super.registerIQRequestHandler(
            new AbstractIqRequestHandler(handler.getElement(), handler.getNamespace(), handler.getType(), handler.getMode()) {
                @Override
                public IQ handleIQRequest(IQ offer) {
                    asyncGo(() -> handler.handleIQRequest(offer));
                    return null; // The receiver answers when it accepts the file.
                }
            });
    }

    /** Only filters are run by the thread that sends, so the listener becomes a part of its filter. */
    @Override
    public void addStanzaSendingListener(StanzaListener listener, StanzaFilter filter) {
        super.addStanzaSendingListener(listener, stanza -> {
            try {
                if (matches(filter, stanza)) {
                    listener.processStanza(stanza);
                }
                return false;
            } catch (SmackException | InterruptedException error) {
                throw new IllegalStateException(error);
            }
        });
    }

    @Override
    protected void sendInternal(TopLevelStreamElement element) throws NotConnectedException, InterruptedException {
        if (element instanceof MamQueryIQ) {
            beforeQuery.run();
        }
        super.firePacketSendingListeners(element);
        super.sendInternal(element);
    }

    /** Smack calls this after writing, when the answer may be there already. */
    @Override
    protected void firePacketSendingListeners(TopLevelStreamElement element) {}

    private static boolean isOfOmemo(StanzaListener listener) {
        return listener != null && listener.getClass().getNestHost() == OmemoManager.class;
    }

    private static boolean matches(StanzaFilter filter, Stanza stanza) {
        return filter == null || filter.accept(stanza);
    }
}
