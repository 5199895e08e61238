package dev.trine.cache;

import java.io.FileInputStream;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import javax.net.ssl.TrustManagerFactory;
import redis.clients.jedis.AbstractPipeline;
import redis.clients.jedis.AbstractTransaction;
import redis.clients.jedis.ConnectionPoolConfig;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.JedisPubSub;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.RedisClusterClient;
import redis.clients.jedis.Response;
import redis.clients.jedis.UnifiedJedis;
import redis.clients.jedis.csc.CacheConfig;
import redis.clients.jedis.params.SetParams;

/** The steps with Jedis. */
final class JedisClient implements Client {
    private final String connection;
    private final UnifiedJedis jedis;

    JedisClient(String connection, String password) throws Exception {
        this.connection = connection;
        jedis = connect(connection, password, null);
    }

    /** Without client-side caching if {@code cache} is null. */
    private static UnifiedJedis connect(String connection, String password, CacheConfig cache) throws Exception {
        HostAndPort server = new HostAndPort(Server.HOST, Server.PORT);
        var config = DefaultJedisClientConfig.builder().user(Server.USER).password(password);
        config = connection.equals("resp2") ? config.resp2() : config.resp3();
        if (connection.equals("tls")) {
            config.ssl(true).sslSocketFactory(trusting());
        }
        // Connections of the pool may have ended while they were idle.
        var pool = new ConnectionPoolConfig();
        pool.setTestOnBorrow(true);
        return connection.equals("cluster")
                ? RedisClusterClient.builder().nodes(Set.of(server)).clientConfig(config.build()).poolConfig(pool).cacheConfig(cache).build()
                : RedisClient.builder().hostAndPort(server).clientConfig(config.build()).poolConfig(pool).cacheConfig(cache).build();
    }

    static TrustManagerFactory authorities() throws Exception {
        KeyStore authorities = KeyStore.getInstance(KeyStore.getDefaultType());
        authorities.load(null, null);
        try (FileInputStream file = new FileInputStream(Server.AUTHORITY)) {
            authorities.setCertificateEntry("trine", CertificateFactory.getInstance("X.509").generateCertificate(file));
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(authorities);
        return trust;
    }

    static SSLSocketFactory trusting() throws Exception {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, authorities().getTrustManagers(), null);
        return context.getSocketFactory();
    }

    @Override
    public void values() {
        String large = "0123456789abcdef".repeat(1 << 16);
        Check.equal("OK", jedis.set("greeting", "hello", SetParams.setParams().ex(100)));
        Check.equal(null, jedis.set("greeting", "no", SetParams.setParams().nx()));
        Check.equal("hello", jedis.get("greeting"));
        Check.equal(5L, jedis.incrBy("counter", 5));
        jedis.set("large", large);
        Check.equal(large, jedis.get("large"));
    }

    @Override
    public void collections() {
        jedis.hset("session", Map.of("user", "bob", "visits", "1"));
        Check.equal(Map.of("user", "bob", "visits", "1"), jedis.hgetAll("session"));
        jedis.rpush("jobs", "a", "b", "c");
        Check.equal(List.of("a", "b", "c"), jedis.lrange("jobs", 0, -1));
        jedis.zadd("scores", Map.of("ann", 3.0, "bob", 1.5));
        Check.equal(List.of("bob", "ann"), jedis.zrange("scores", 0, -1));
        Check.equal(1.5, jedis.zscore("scores", "bob"));
    }

    @Override
    public void expiry() throws Exception {
        jedis.set("brief", "1", SetParams.setParams().px(50));
        Check.until(() -> jedis.get("brief") == null);
    }

    @Override
    public void pipeline() {
        try (AbstractPipeline pipeline = jedis.pipelined()) {
            List<Response<String>> replies = new ArrayList<>();
            for (int number = 0; number < 1000; number++) {
                pipeline.set("key:" + number, Integer.toString(number));
                replies.add(pipeline.get("key:" + number));
            }
            pipeline.sync();
            for (int number = 0; number < 1000; number++) {
                Check.equal(Integer.toString(number), replies.get(number).get());
            }
        }
    }

    @Override
    public void scan() {
        Set<String> found = new HashSet<>();
        var keys = jedis.scanIteration(100, "key:*");
        while (!keys.isIterationCompleted()) {
            found.addAll(keys.nextBatchList());
        }
        Check.equal(1000, found.size());
    }

    @Override
    public void transaction() {
        try (AbstractTransaction transaction = jedis.multi()) {
            transaction.set("{t}a", "1");
            transaction.incr("{t}a");
            Check.equal(List.of("OK", 2L), transaction.exec());
        }
        try (AbstractTransaction transaction = jedis.transaction(false)) {
            transaction.watch("{t}a");
            jedis.set("{t}a", "changed");
            transaction.multi();
            transaction.set("{t}a", "lost");
            Check.equal(null, transaction.exec());
        }
    }

    @Override
    public void subscribe() throws Exception {
        Subscriber subscriber = new Subscriber();
        Thread thread = new Thread(() -> jedis.psubscribe(subscriber, "news.*"));
        thread.start();
        Check.equal("subscribed", subscriber.received.poll(10, TimeUnit.SECONDS));
        jedis.publish("news.today", "hello");
        Check.equal("news.today hello", subscriber.received.poll(10, TimeUnit.SECONDS));
        subscriber.punsubscribe();
        thread.join();
    }

    @Override
    public void await() throws Exception {
        Thread pushing = new Thread(() -> {
            Check.pause(100);
            jedis.lpush("queue", "job");
        });
        pushing.start();
        Check.equal(List.of("queue", "job"), jedis.blpop(10, "queue"));
        pushing.join();
        Check.equal(null, jedis.blpop(1, "queue"));
    }

    @Override
    public void script() {
        String script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
        Check.equal(5L, jedis.eval(script, List.of("sum"), List.of("5")));
        Check.equal(7L, jedis.evalsha(jedis.scriptLoad(script, "sum"), List.of("sum"), List.of("2")));
    }

    /** Jedis leaves it to the application to subscribe again. */
    @Override
    public void restart() throws Exception {
        Server.restart();
        Check.until(() -> "OK".equals(jedis.set("greeting", "hello again")));
        subscribe();
    }

    void clientCache() throws Exception {
        try (UnifiedJedis reader = connect(connection, Server.PASSWORD, CacheConfig.builder().build())) {
            jedis.set("cached", "old");
            Check.equal("old", reader.get("cached"));
            Check.equal("old", reader.get("cached"));
            Check.equal(1L, reader.getCache().getStats().getHitCount());
            jedis.set("cached", "new");
            Check.until(() -> "new".equals(reader.get("cached")));
        }
    }

    @Override
    public void close() {
        jedis.close();
    }

    private static final class Subscriber extends JedisPubSub {
        final BlockingQueue<String> received = new LinkedBlockingQueue<>();

        @Override
        public void onPSubscribe(String pattern, int count) {
            received.add("subscribed");
        }

        @Override
        public void onPMessage(String pattern, String channel, String message) {
            received.add(channel + " " + message);
        }
    }
}
