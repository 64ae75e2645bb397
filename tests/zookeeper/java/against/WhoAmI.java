import java.nio.charset.StandardCharsets;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher.Event.KeeperState;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ZKClientConfig;

/** Prints a line of identities for each login that follows the server's address: a JAAS section, or SCHEME:CREDENTIALS. */
public class WhoAmI {
    public static void main(String[] args) throws Exception {
        for (int at = 1; at < args.length; at++) {
            System.out.println("> " + identities(args[0], args[at].split(":", 2)));
        }
        System.exit(0);
    }

    static String identities(String address, String[] login) throws Exception {
        boolean isSasl = login.length == 1;
        ZKClientConfig config = new ZKClientConfig();
        config.setProperty(ZKClientConfig.ENABLE_CLIENT_SASL_KEY, String.valueOf(isSasl));
        config.setProperty(ZKClientConfig.LOGIN_CONTEXT_NAME_KEY, login[0]);
        CountDownLatch ready = new CountDownLatch(1);
        KeeperState awaited = isSasl ? KeeperState.SaslAuthenticated : KeeperState.SyncConnected;
        try (ZooKeeper client = new ZooKeeper(address, 30_000, event -> {
            if (event.getState() == awaited) {
                ready.countDown();
            }
        }, config)) {
            if (!ready.await(60, TimeUnit.SECONDS)) {
                throw new IllegalStateException(login[0] + " cannot log in");
            }
            if (!isSasl) {
                client.addAuthInfo(login[0], login[1].getBytes(StandardCharsets.UTF_8));
            }
            // Unlike whoAmI, this reports a lost connection.
            client.exists("/", false);
            return client.whoAmI().stream()
                .filter(info -> !info.getAuthScheme().equals("ip"))
                .map(info -> info.getAuthScheme() + ":" + info.getUser())
                .sorted()
                .reduce((first, next) -> first + " " + next)
                .orElse("none");
        } catch (KeeperException error) {
            return error.code().name();
        }
    }
}
