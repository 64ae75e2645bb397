// Three Curator clients with sessions of 10 s: one holds a lock and watches, one waits for that lock, and one writes.
// Arguments: the connect string, and a folder. Once the folder has a file `moved`, they finish and report there.

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryForever;
import org.apache.zookeeper.CreateMode;
import org.apache.zookeeper.KeeperException;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooDefs;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.data.Stat;

public class Clients {
    static final int SESSION_MS = 10_000;
    static final int WAIT_TIMEOUT_MS = 40_000;
    /** How many writes must be acknowledged before the move, and again after it. */
    static final int WRITES = 100;

    static final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
    static final AtomicInteger reconnects = new AtomicInteger();
    static volatile boolean writing = true;
    static volatile boolean holding = true;
    static volatile boolean secondHolder;
    static volatile long gapMs;

    /** Reads a version number of a znode, and leaves a watch on it. */
    interface Read {
        int version(Watcher watcher) throws Exception;
    }

    /** Reads again after each event, so that it falls behind for good if it misses one. */
    static class Watch {
        final Read read;
        volatile int seen = -1;

        Watch(Read read) throws Exception {
            this.read = read;
            Semaphore events = new Semaphore(0);
            Watcher watcher = event -> {
                if (event.getType() != Watcher.Event.EventType.None) {
                    events.release();
                }
            };
            seen = read.version(watcher);
            background(() -> {
                while (true) {
                    events.acquire();
                    Thread.sleep(50);
                    seen = read.version(watcher);
                }
            });
        }

        boolean isCurrent() throws Exception {
            return seen == read.version(event -> {});
        }
    }

    public static void main(String[] args) throws Exception {
        Path folder = Path.of(args[1]);
        CuratorFramework holder = connect(args[0]), contender = connect(args[0]), writer = connect(args[0]);
        List<CuratorFramework> clients = List.of(holder, contender, writer);
        List<Long> sessions = sessions(clients);
        holder.getConnectionStateListenable().addListener((client, state) -> {
            if (state == ConnectionState.RECONNECTED) {
                reconnects.incrementAndGet();
            }
        });
        // Under SASL only the creator may write, so the writer must keep its identity too.
        boolean hasSasl = Boolean.getBoolean("zookeeper.sasl.client");
        var acl = new ArrayList<>(hasSasl ? ZooDefs.Ids.CREATOR_ALL_ACL : ZooDefs.Ids.OPEN_ACL_UNSAFE);
        writer.create().withACL(acl).forPath("/writes");
        writer.create().forPath("/quiet");

        InterProcessMutex lock = new InterProcessMutex(holder, "/lock");
        lock.acquire();
        String lockPath = "/lock/" + holder.getChildren().forPath("/lock").get(0);
        CountDownLatch handedOver = contend(contender);
        require(() -> holder.getChildren().forPath("/lock").size() == 2);
        // One znode changes throughout the move, the other only after it.
        List<Watch> watches = new ArrayList<>(watch(holder, "/writes"));
        watches.addAll(watch(holder, "/quiet"));
        Thread writes = background(() -> write(writer));
        require(() -> WRITES <= acknowledged.size());
        System.out.println("ready");

        while (!Files.exists(folder.resolve("moved"))) {
            Thread.sleep(50);
        }
        int before = acknowledged.size();
        require(() -> before + WRITES <= acknowledged.size());
        writing = false;
        writes.join();
        writer.setData().forPath("/quiet");
        writer.create().forPath("/quiet/child");
        require(() -> holder.checkExists().forPath("/quiet/child") != null);
        eventually(SESSION_MS, () -> missed(watches) == 0);

        Set<String> lost = new HashSet<>(acknowledged);
        holder.getChildren().forPath("/writes").forEach(lost::remove);
        Stat stat = holder.checkExists().forPath(lockPath);
        boolean sameLock = stat != null && stat.getEphemeralOwner() == sessions.get(0);
        holding = false;
        lock.release();
        sessions.removeAll(sessions(clients));
        Files.write(folder.resolve("acknowledged"), acknowledged);
        Files.write(folder.resolve("figures"), List.of(
                "writes lost=" + lost.size(),
                "gap in writes (ms)=" + gapMs,
                "reconnects of the holder=" + reconnects,
                "sessions lost=" + sessions.size(),
                "locks lost=" + (sameLock ? 0 : 1),
                "second holders=" + (secondHolder ? 1 : 0),
                "watches missed=" + missed(watches),
                "hand-overs of the lock=" + (handedOver.await(SESSION_MS, TimeUnit.MILLISECONDS) ? 1 : 0)));
        System.exit(0);
    }

    static CuratorFramework connect(String servers) throws Exception {
        CuratorFramework client = CuratorFrameworkFactory.newClient(servers, SESSION_MS, SESSION_MS, new RetryForever(100));
        client.start();
        client.blockUntilConnected();
        return client;
    }

    static ZooKeeper handle(CuratorFramework client) throws Exception {
        return client.getZookeeperClient().getZooKeeper();
    }

    static List<Long> sessions(List<CuratorFramework> clients) throws Exception {
        List<Long> ids = new ArrayList<>();
        for (CuratorFramework client : clients) {
            ids.add(handle(client).getSessionId());
        }
        return ids;
    }

    static CountDownLatch contend(CuratorFramework client) {
        CountDownLatch acquired = new CountDownLatch(1);
        background(() -> {
            new InterProcessMutex(client, "/lock").acquire();
            secondHolder = holding;
            acquired.countDown();
            return null;
        });
        return acquired;
    }

    /** A data watch and a child watch. */
    static List<Watch> watch(CuratorFramework client, String path) throws Exception {
        require(() -> client.checkExists().forPath(path) != null);
        Watch data = new Watch(watcher -> {
            Stat stat = new Stat();
            client.getData().storingStatIn(stat).usingWatcher(watcher).forPath(path);
            return stat.getVersion();
        });
        return List.of(data, new Watch(watcher -> client.getChildren().usingWatcher(watcher).forPath(path).size()));
    }

    static int missed(List<Watch> watches) throws Exception {
        int missed = 0;
        for (Watch watch : watches) {
            missed += watch.isCurrent() ? 0 : 1;
        }
        return missed;
    }

    /** Never repeats a write, so that a lost one stays lost. */
    static Void write(CuratorFramework client) throws Exception {
        long last = System.nanoTime();
        for (int number = 0; writing; number++) {
            try {
                handle(client).create("/writes/" + number, new byte[0], ZooDefs.Ids.OPEN_ACL_UNSAFE, CreateMode.PERSISTENT);
                acknowledged.add(Integer.toString(number));
                long now = System.nanoTime();
                gapMs = Math.max(gapMs, TimeUnit.NANOSECONDS.toMillis(now - last));
                last = now;
                handle(client).setData("/writes", new byte[0], -1);
            } catch (KeeperException.ConnectionLossException | KeeperException.SessionExpiredException unknown) {
                // The write may or may not have happened.
            }
            Thread.sleep(5);
        }
        return null;
    }

    static Thread background(Callable<Void> work) {
        Thread thread = new Thread(() -> {
            try {
                work.call();
            } catch (Exception error) {
                error.printStackTrace();
            }
        });
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    static boolean eventually(int limitMs, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(limitMs);
        while (!condition.call()) {
            if (end < System.nanoTime()) {
                return false;
            }
            Thread.sleep(50);
        }
        return true;
    }

    static void require(Callable<Boolean> condition) throws Exception {
        if (!eventually(WAIT_TIMEOUT_MS, condition)) {
            throw new IllegalStateException("timed out after " + acknowledged.size() + " writes");
        }
    }
}
