package dev.trine.conformance;

import com.alibaba.nacos.api.lock.NacosLockFactory;
import com.alibaba.nacos.api.lock.model.LockInstance;
import com.alibaba.nacos.client.lock.NacosLockService;
import dev.trine.conformance.Suite.Unmet;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;

/** The locks of nacos-client 3.3. The steps are described in ../README.md. */
public final class Locks {

    /** More than two leases of 30 s. */
    private static final Duration HOLD_TIME = Duration.ofSeconds(65);

    /** Less than the 20 s that remain of a renewed lease, and than the 60 s after which a waiter repeats its request. */
    private static final int HANDOVER_SECONDS = 15;

    private final NacosLockService first = service(Suite.address());

    private final NacosLockService second = service(Suite.checkAddress());

    private Locks() throws Exception {
    }

    public static void main(String[] args) throws Exception {
        if (args.length == 2 && args[0].equals("hold")) {
            service(Suite.checkAddress()).getReentrantLock(args[1]).lock();
            System.out.println("locked");
            // Ends with the parent, too.
            System.in.read();
            Runtime.getRuntime().halt(0);
        }
        Suite suite = new Suite();
        Locks locks = new Locks();
        suite.step("mcp", 60, Mcp::run);
        suite.step("agent_cards", 90, AgentCards::run);
        suite.step("old_api", 30, locks::oldApi);
        suite.step("reentrant", 30, locks::reentrant);
        suite.step("non_reentrant", 30, locks::nonReentrant);
        suite.step("timeout", 30, locks::timeout);
        suite.step("contention", 55, locks::contention);
        suite.step("holder_killed", 60, locks::holderKilled);
        suite.step("renewal", 100, locks::renewal);
        suite.exit();
    }

    private static NacosLockService service(String address) throws Exception {
        return (NacosLockService) NacosLockFactory.createLockService(Suite.settings(address, Suite.env("TRINE_PASSWORD")));
    }

    static void require(boolean condition, String problem) throws Unmet {
        if (!condition) {
            throw new Unmet(problem);
        }
    }

    /** Whether the second client can take the lock now. */
    private boolean isFree(String key) {
        Lock lock = second.getReentrantLock(key);
        boolean free = lock.tryLock();
        if (free) {
            lock.unlock();
        }
        return free;
    }

    private void oldApi() throws Exception {
        LockInstance instance = new LockInstance(Suite.name("old"), 30_000L, "NACOS_LOCK");
        require(first.lock(instance), "a free lock was refused");
        require(!second.lock(instance), "a held lock was granted");
        require(first.unLock(instance) && second.lock(instance), "a released lock was refused");
    }

    private void reentrant() throws Exception {
        String key = Suite.name("reentrant");
        Lock lock = first.getReentrantLock(key);
        lock.lock();
        lock.lock();
        lock.unlock();
        require(!isFree(key), "the lock was free although its owner had entered it twice and left it once");
        lock.unlock();
        require(isFree(key), "the lock was still held after its owner had left it twice");
    }

    private void nonReentrant() throws Exception {
        String key = Suite.name("non-reentrant");
        Lock lock = first.getNonReentrantLock(key);
        lock.lock();
        // Another object, because the SDK itself refuses the same one.
        require(!first.getNonReentrantLock(key).tryLock(), "the owner entered twice");
        lock.unlock();
        require(isFree(key), "the lock was still held after its release");
    }

    private void timeout() throws Exception {
        String key = Suite.name("timeout");
        Lock lock = first.getReentrantLock(key);
        lock.lock();
        require(!second.getReentrantLock(key).tryLock(1, TimeUnit.SECONDS), "a held lock was granted");
        lock.unlock();
        Suite.await(Duration.ofSeconds(HANDOVER_SECONDS),
                () -> require(first.getReentrantLock(key).tryLock(), "a waiter that gave up has the lock"));
    }

    /** A lost notification would stop a thread for 60 s, which is longer than this step may take. */
    private void contention() throws Exception {
        String key = Suite.name("contention");
        AtomicInteger inside = new AtomicInteger();
        List<FutureTask<Void>> workers = new ArrayList<>();
        for (NacosLockService client : List.of(first, second, service(Suite.address()), service(Suite.checkAddress()))) {
            FutureTask<Void> worker = new FutureTask<>(() -> {
                Lock lock = client.getReentrantLock(key);
                for (int round = 0; round < 10; round++) {
                    lock.lock();
                    require(inside.incrementAndGet() == 1, "two clients held the lock at once");
                    Thread.sleep(5);
                    inside.decrementAndGet();
                    lock.unlock();
                }
                return null;
            });
            new Thread(worker).start();
            workers.add(worker);
        }
        for (FutureTask<Void> worker : workers) {
            worker.get();
        }
    }

    private void holderKilled() throws Exception {
        String key = Suite.name("killed");
        List<String> command = new ArrayList<>(List.of(ProcessHandle.current().info().command().orElseThrow()));
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), Locks.class.getName(), "hold", key));
        Process holder = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
        try {
            BufferedReader output = new BufferedReader(new InputStreamReader(holder.getInputStream()));
            require(output.lines().anyMatch("locked"::equals), "the other process did not get the lock");
            require(!first.getReentrantLock(key).tryLock(), "the lock of another process was granted");
        } finally {
            holder.destroyForcibly().waitFor();
        }
        require(first.getReentrantLock(key).tryLock(HANDOVER_SECONDS, TimeUnit.SECONDS), "the lock outlived its process");
    }

    private void renewal() throws Exception {
        String key = Suite.name("renewal");
        Lock lock = first.getReentrantLock(key);
        lock.lock();
        require(!second.getReentrantLock(key).tryLock(HOLD_TIME.toSeconds(), TimeUnit.SECONDS), "the lock was not renewed");
        lock.unlock();
    }
}
