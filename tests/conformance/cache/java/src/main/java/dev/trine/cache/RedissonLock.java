package dev.trine.cache;

import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/** The steps with Redisson: two applications use one lock. */
final class RedissonLock implements AutoCloseable {
    private final RedissonClient first = connect();
    private final RedissonClient second = connect();

    private static RedissonClient connect() {
        Config config = new Config().setUsername(Server.USER).setPassword(Server.PASSWORD);
        config.useSingleServer().setAddress("redis://" + Server.HOST + ":" + Server.PORT);
        return Redisson.create(config);
    }

    /** The second application waits, and is notified when the first one unlocks. */
    void lock() throws Exception {
        RLock held = first.getLock("orders");
        RLock wanted = second.getLock("orders");
        held.lock();
        held.lock();
        Check.equal(false, wanted.tryLock());
        held.unlock();
        Check.equal(false, wanted.tryLock(100, TimeUnit.MILLISECONDS));
        long owner = Thread.currentThread().getId();
        new Thread(() -> {
            Check.pause(100);
            held.unlockAsync(owner);
        }).start();
        Check.equal(true, wanted.tryLock(20, TimeUnit.SECONDS));
        wanted.unlock();
        Check.equal(false, held.isLocked());
    }

    /** The lock of an application that has died. */
    void lockExpired() throws Exception {
        first.getLock("stock").lock(200, TimeUnit.MILLISECONDS);
        Check.equal(true, second.getLock("stock").tryLock(20, TimeUnit.SECONDS));
    }

    @Override
    public void close() {
        first.shutdown();
        second.shutdown();
    }
}
