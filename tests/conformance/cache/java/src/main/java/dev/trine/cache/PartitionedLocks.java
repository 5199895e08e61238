package dev.trine.cache;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;

/**
 * Redisson's locks across a partition: {@code PartitionedLocks checked|unchecked produce|verify}. The contract is in the README of
 * tests/linearizability. With {@code checked}, its default, Redisson checks with WAIT that a replica has the lock.
 */
final class PartitionedLocks {
    /** Longer than the test. No lock is released, so a second client must never get one. */
    private static final long LEASE_HOURS = 2;

    private final String variant;
    private final RedissonClient client;

    private PartitionedLocks(String variant) {
        Config config = new Config().setCheckLockSyncedSlaves(variant.equals("checked"));
        for (String address : System.getenv("REDIS_ADDRESSES").split(",")) {
            if (System.getenv("REDIS_MODE").equals("auto")) {
                config.useClusterServers().setReadMode(ReadMode.MASTER).addNodeAddress("redis://" + address);
            } else {
                config.useSentinelServers().setReadMode(ReadMode.MASTER).setMasterName("default").addSentinelAddress("redis://" + address);
            }
        }
        this.variant = variant;
        this.client = Redisson.create(config);
    }

    private CompletionStage<Boolean> tryLock(String id) {
        String name = "{" + System.getenv("REDIS_TAG") + "}" + variant + ":" + id;
        return client.getLock(name).tryLockAsync(0, LEASE_HOURS, TimeUnit.HOURS);
    }

    private void produce() {
        for (int number = 0; ; number++) {
            String id = Integer.toString(number);
            tryLock(id).thenAccept(acquired -> {
                if (acquired) {
                    System.out.println(id);
                }
            });
            Check.pause(200);
        }
    }

    private void verify() {
        new BufferedReader(new InputStreamReader(System.in)).lines()
                .filter(id -> tryLock(id).toCompletableFuture().join())
                .forEach(System.out::println);
    }

    public static void main(String[] arguments) {
        // Redisson's threads would keep a failed process alive.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        PartitionedLocks locks = new PartitionedLocks(arguments[0]);
        switch (arguments[1]) {
            case "produce" -> locks.produce();
            case "verify" -> locks.verify();
            default -> throw new IllegalArgumentException("unknown role " + arguments[1]);
        }
        System.exit(0);
    }
}
