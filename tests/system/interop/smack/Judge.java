import java.io.FileInputStream;
import java.io.InputStream;
import java.lang.reflect.Field;
import java.security.KeyStore;
import java.security.Security;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.logging.Logger;
import java.util.stream.Collectors;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.bouncycastle.jce.provider.BouncyCastleProvider;
import org.igniterealtime.smack.inttest.Configuration;
import org.igniterealtime.smack.inttest.ConnectionConfigurationBuilderApplier;
import org.igniterealtime.smack.inttest.SmackIntegrationTestFramework;
import org.igniterealtime.smack.inttest.XmppConnectionDescriptor;
import org.igniterealtime.smack.inttest.XmppConnectionManager;
import org.jivesoftware.smack.OrderlyConnection;
import org.jivesoftware.smack.tcp.XMPPTCPConnectionConfiguration;
import org.jivesoftware.smackx.bytestreams.socks5.Socks5Proxy;
import org.jivesoftware.smackx.omemo.signal.SignalOmemoService;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.function.Executable;

/**
 * Runs Smack's integration tests against several nodes in turn: each connection goes to the next one.
 *
 * Arguments: PEM file of the CA, then a host:port a node. What to test comes as `sinttest.` properties. Prints a line a test,
 * `VERDICT class.method reason`, where VERDICT is passed, failed or impossible.
 */
public final class Judge {
    /** They subscribe once, before their tests. So each gets a run, and with it accounts, of its own, whose contacts stay. */
    private static final String[] KEEP_CONTACTS = {
        "caps.EntityCapsTest", "softwareInfo.SoftwareInfoIntegrationTest", "omemo.MessageEncryptionIntegrationTest",
        "omemo.OmemoMamDecryptionTest", "omemo.ReadOnlyDeviceIntegrationTest", "omemo.SessionRenegotiationIntegrationTest",
    };
    /** Its file goes from client to client by SOCKS5, past the server. Without Smack's local proxy, it only waits for its timeout. */
    private static final String NEEDS_SOCKS5 = "FileTransferIntegrationTest.fileTransferTest";
    private static final Logger FRAMEWORK = Logger.getLogger(SmackIntegrationTestFramework.class.getName());

    public static void main(String[] arguments) throws Exception {
        Socks5Proxy.setLocalSocks5ProxyEnabled(false); // it would listen on all addresses of the machine
        XmppConnectionManager.addConnectionDescriptor(
            XmppConnectionDescriptor.buildWith(OrderlyConnection.class, XMPPTCPConnectionConfiguration.class).withNickname("orderly").build());
        System.setProperty("sinttest.defaultConnection", "orderly");
        System.setProperty("sinttest.enabledConnections", "orderly");
        Leftovers leftovers = new Leftovers();
        Security.addProvider(new BouncyCastleProvider()); // Java's own AES-GCM refuses the parameters of Smack's OMEMO
        SignalOmemoService.acknowledgeLicense();
        SignalOmemoService.setup();
        SSLContext tls = SSLContext.getInstance("TLS");
        tls.init(null, new X509TrustManager[] {trusting(arguments[0])}, null);
        HttpsURLConnection.setDefaultSSLSocketFactory(tls.getSocketFactory()); // for files

        beforeEachTest(() -> {
            leftovers.await();
            leftovers.removeContacts();
        });
        String later = Arrays.stream(KEEP_CONTACTS).map(name -> name.split("\\.")[1]).collect(Collectors.joining(","));
        System.setProperty("sinttest.disabledTests", later + "," + NEEDS_SOCKS5);
        run(arguments);
        System.clearProperty("sinttest.disabledTests");

        beforeEachTest(leftovers::await);
        OrderlyConnection.beforeQuery = () -> Assertions.assertDoesNotThrow(leftovers::await);
        for (String alone : KEEP_CONTACTS) {
            String[] name = alone.split("\\.");
            System.setProperty("sinttest.testPackages", "org.jivesoftware.smackx." + name[0]); // a search of all takes a second
            System.setProperty("sinttest.enabledTests", name[1]);
            run(arguments);
        }
        System.exit(0); // threads of connections may be left
    }

    /** The framework has no hook for this, but the thread that runs a test logs its start. */
    private static void beforeEachTest(Executable action) {
        FRAMEWORK.setFilter(line -> {
            if (line.getMessage().equals(SmackIntegrationTestFramework.getTestUnderExecution() + " Start")) {
                Assertions.assertDoesNotThrow(action, line.getMessage());
            }
            return true;
        });
    }

    private static void run(String[] arguments) throws Exception {
        Configuration configuration = Configuration.newConfiguration(new String[0]);
        X509TrustManager trust = trusting(arguments[0]);
        AtomicInteger next = new AtomicInteger();
        ConnectionConfigurationBuilderApplier given = configuration.configurationApplier;
        ConnectionConfigurationBuilderApplier applier = builder -> {
            given.applyConfigurationTo(builder);
            String node = arguments[1 + next.getAndIncrement() % (arguments.length - 1)];
            int colon = node.lastIndexOf(':');
            builder.setHost(node.substring(0, colon));
            builder.setPort(Integer.parseInt(node.substring(colon + 1)));
            builder.setCustomX509TrustManager(trust);
            builder.setSocketFactory(new PromptSockets());
        };
        // No property is there for ports and authorities of certificates.
        Field field = Configuration.class.getField("configurationApplier");
        field.setAccessible(true);
        field.set(configuration, applier);

        SmackIntegrationTestFramework.TestRunResult result = new SmackIntegrationTestFramework(configuration).run();
        result.getSuccessfulTests().forEach(test -> say("passed", test.concreteTest, ""));
        result.getFailedTests().forEach(test -> say("failed", test.concreteTest, withFrames(test.failureReason)));
        result.getNotPossibleTests().forEach(test -> say("impossible", test.concreteTest, test.testNotPossibleException.getMessage()));
        result.getImpossibleTestClasses().forEach((type, why) -> say("impossible", type.getSimpleName(), why));
    }

    /** A timeout does not say which wait it ended. */
    private static String withFrames(Throwable failure) {
        String frames = Arrays.stream(failure.getStackTrace())
            .filter(frame -> frame.getClassName().startsWith("org.jivesoftware."))
            .map(frame -> " at " + frame.getFileName() + ":" + frame.getLineNumber())
            .collect(Collectors.joining());
        return failure + frames + (failure.getCause() == null ? "" : " caused by " + withFrames(failure.getCause()));
    }

    private static void say(String verdict, Object test, Object reason) {
        String line = verdict + " " + test.toString().replaceAll(" ?\\(.*", "") + " " + reason;
        System.out.println("JUDGED " + line.replaceAll("\\s+", " ").trim());
    }

    static X509TrustManager trusting(String file) throws Exception {
        KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
        store.load(null, null);
        try (InputStream stream = new FileInputStream(file)) {
            for (Certificate authority : CertificateFactory.getInstance("X.509").generateCertificates(stream)) {
                store.setCertificateEntry("authority " + store.size(), authority);
            }
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(store);
        return (X509TrustManager) trust.getTrustManagers()[0];
    }
}
