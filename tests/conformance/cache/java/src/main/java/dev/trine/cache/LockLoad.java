package dev.trine.cache;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicIntegerArray;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** Load for `bench cache`: `LockLoad PORT COUNT`. Takes Redisson locks, and checks that none has two holders. */
public final class LockLoad {
    private static final int THREADS = 16;
    private static final int LOCKS = 1000;
    private static final AtomicIntegerArray HOLDERS = new AtomicIntegerArray(LOCKS);

    public static void main(String[] arguments) throws Exception {
        Config config = new Config();
        config.useSingleServer().setAddress("redis://127.0.0.1:" + arguments[0]);
        int count = Integer.parseInt(arguments[1]);
        RedissonClient client = Redisson.create(config);
        ExecutorService threads = Executors.newFixedThreadPool(THREADS);
        try {
            List<Future<?>> tasks = new ArrayList<>();
            for (int number = 0; number < count; number++) {
                int order = number % LOCKS;
                tasks.add(threads.submit(() -> lockAndUnlock(client, order)));
            }
            for (Future<?> task : tasks) {
                task.get();
            }
        } finally {
            threads.shutdownNow();
            client.shutdown();
        }
    }

    private static void lockAndUnlock(RedissonClient client, int order) {
        RLock lock = client.getLock("order:" + order);
        lock.lock();
        Check.equal(1, HOLDERS.incrementAndGet(order));
        HOLDERS.decrementAndGet(order);
        lock.unlock();
    }
}
