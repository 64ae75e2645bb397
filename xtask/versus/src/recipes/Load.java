// Curator's load. `program.rs` describes its arguments and output.

import java.util.ArrayList;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.cache.CuratorCache;
import org.apache.curator.framework.recipes.cache.CuratorCacheListener;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.queue.QueueBuilder;
import org.apache.curator.framework.recipes.queue.QueueConsumer;
import org.apache.curator.framework.recipes.queue.QueueSerializer;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryOneTime;

public class Load {
    static final AtomicLong done = new AtomicLong();
    static final Semaphore seen = new Semaphore(0);

    public static void main(String[] args) throws Exception {
        // The names of 50,000 entries exceed the default of 1 MB.
        System.setProperty("jute.maxbuffer", "16777216");
        String[] servers = args[0].split(",");
        String path = args[1], kind = args[2];
        var clients = new ArrayList<CuratorFramework>();
        while (clients.size() <= Integer.parseInt(args[3])) {
            var client = CuratorFrameworkFactory.builder()
                .connectString(servers[clients.size() % servers.length])
                .ensembleTracker(false)
                .sessionTimeoutMs(10_000)
                .retryPolicy(new RetryOneTime(100))
                .build();
            client.start();
            client.blockUntilConnected();
            clients.add(client);
        }
        var writer = clients.remove(0);
        switch (kind) {
            case "queue" ->
                work(writer, clients, path, Integer.parseInt(args[4]), Integer.parseInt(args[5]));
            case "lock" -> clients.forEach(it -> new Thread(() -> contend(it, path)).start());
            case "config" -> follow(writer, clients, path);
            case "cache" -> measureCaches(writer, path);
            default -> new InterProcessMutex(clients.get(0), path).acquire();
        }
        for (var input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
            if (kind.equals("config")) {
                long start = System.nanoTime();
                writer.setData().forPath(path, Long.toString(start).getBytes());
                seen.acquire(clients.size());
                System.out.println((System.nanoTime() - start) / 1e6);
            } else {
                System.out.println(done);
            }
        }
        System.exit(0);
    }

    static void work(CuratorFramework writer, Iterable<CuratorFramework> clients, String path,
            int workers, int backlog) throws Exception {
        var raw = new QueueSerializer<byte[]>() {
            public byte[] serialize(byte[] item) { return item; }
            public byte[] deserialize(byte[] bytes) { return bytes; }
        };
        var producer = QueueBuilder.builder(writer, null, raw, path).buildPriorityQueue(0);
        producer.start();
        for (int filled = 1; filled <= backlog; filled++) {
            producer.put(new byte[100], 100);
            if (filled % 500 == 0) producer.flushPuts(1, TimeUnit.MINUTES);
        }
        var consumer = new QueueConsumer<byte[]>() {
            public void consumeMessage(byte[] job) throws Exception {
                done.incrementAndGet();
                producer.put(job, 100);
            }
            public void stateChanged(CuratorFramework client, ConnectionState state) {}
        };
        for (var client : clients) {
            // Without a lock path, a job would be lost with its worker.
            QueueBuilder.builder(client, consumer, raw, path)
                .lockPath(path + "-taken")
                .executor(Executors.newFixedThreadPool(workers))
                .buildPriorityQueue(workers)
                .start();
        }
    }

    /** Loads a new cache for each line of input. */
    static void measureCaches(CuratorFramework client, String path) throws Exception {
        CuratorCache cache = null;
        for (var input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
            if (cache != null) cache.close();
            long start = System.nanoTime();
            cache = CuratorCache.build(client, path);
            var listener = CuratorCacheListener.builder().forInitialized(seen::release).build();
            cache.listenable().addListener(listener);
            cache.start();
            seen.acquire();
            System.out.println((System.nanoTime() - start) / 1e6);
        }
        System.exit(0);
    }

    static void contend(CuratorFramework client, String path) {
        try {
            for (var lock = new InterProcessMutex(client, path); ; done.incrementAndGet()) {
                lock.acquire();
                lock.release();
            }
        } catch (Exception error) {
            error.printStackTrace();
            System.exit(1);
        }
    }

    /** All settings are in one znode, because that is how Curator reads them atomically. */
    static void follow(CuratorFramework writer, Iterable<CuratorFramework> clients, String path)
            throws Exception {
        writer.create().forPath(path);
        for (var client : clients) {
            var cache = CuratorCache.build(client, path, CuratorCache.Options.SINGLE_NODE_CACHE);
            cache.listenable().addListener((type, before, after) -> seen.release());
            cache.start();
            seen.acquire();
        }
    }
}
