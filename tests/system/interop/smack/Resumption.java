import java.io.IOException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.jivesoftware.smack.ConnectionListener;
import org.jivesoftware.smack.SmackException;

/**
 * A session outlasts the planned stop of its node. Smack gives a session up after any stream error, and Jitsi's focus with it.
 *
 * Arguments: those of Devices, then the id of the first node's process, which is started again when it has ended.
 */
public final class Resumption {
    public static void main(String[] arguments) throws Exception {
        Devices romeo = new Devices(arguments, "romeo", 0);
        Devices juliet = new Devices(arguments, "juliet", 1);
        CountDownLatch lost = new CountDownLatch(1);
        romeo.connection.addConnectionListener(new ConnectionListener() {
            @Override
            public void connectionClosedOnError(Exception error) {
                lost.countDown();
            }
        });
        ProcessHandle node = ProcessHandle.of(Long.parseLong(arguments[6])).orElseThrow();
        node.destroy();
        Devices.expect(true, lost.await(20, TimeUnit.SECONDS));
        juliet.say(romeo, "meanwhile");
        node.onExit().get(20, TimeUnit.SECONDS);
        for (int attempt = 1; !romeo.connection.isConnected(); attempt++) {
            try {
                romeo.connection.connect();
            } catch (SmackException | IOException notYet) {
                Devices.expect(true, attempt < 200);
                Thread.sleep(100);
            }
        }
        romeo.connection.login();
        Devices.expect(true, romeo.connection.streamWasResumed());
        romeo.hears("meanwhile");
        System.exit(0); // threads of connections are left
    }
}
