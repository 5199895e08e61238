package dev.trine.cache;

import io.lettuce.core.AbstractRedisClient;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.KeyValue;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisFuture;
import io.lettuce.core.RedisURI;
import io.lettuce.core.ScanArgs;
import io.lettuce.core.ScanIterator;
import io.lettuce.core.ScriptOutputType;
import io.lettuce.core.SetArgs;
import io.lettuce.core.SslOptions;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.RedisClusterClient;
import io.lettuce.core.cluster.api.async.RedisClusterAsyncCommands;
import io.lettuce.core.cluster.api.sync.RedisClusterCommands;
import io.lettuce.core.protocol.ProtocolVersion;
import io.lettuce.core.pubsub.RedisPubSubAdapter;
import io.lettuce.core.pubsub.StatefulRedisPubSubConnection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/** The steps with Lettuce. */
final class LettuceClient implements Client {
    private final AbstractRedisClient client;
    private final RedisClusterCommands<String, String> redis;
    private final RedisClusterAsyncCommands<String, String> async;
    /** Another connection, to the node itself: the client of a cluster has no transactions. */
    private final RedisCommands<String, String> node;
    private final StatefulRedisPubSubConnection<String, String> channels;
    private final BlockingQueue<String> received = new LinkedBlockingQueue<>();

    LettuceClient(String connection, String password) {
        RedisURI server = RedisURI.builder().withHost(Server.HOST).withPort(Server.PORT)
                .withAuthentication(Server.USER, password.toCharArray())
                .withSsl(connection.equals("tls")).withTimeout(Duration.ofSeconds(20)).build();
        if (connection.equals("cluster")) {
            var cluster = RedisClusterClient.create(server);
            cluster.setOptions(ClusterClientOptions.builder().protocolVersion(ProtocolVersion.RESP3).build());
            var connected = cluster.connect();
            client = cluster;
            redis = connected.sync();
            async = connected.async();
            node = cluster.connect().getConnection(Server.HOST, Server.PORT).sync();
            channels = cluster.connectPubSub();
        } else {
            var single = RedisClient.create(server);
            var protocol = connection.equals("resp2") ? ProtocolVersion.RESP2 : ProtocolVersion.RESP3;
            var authority = SslOptions.builder().trustManager(Server.AUTHORITY).build();
            single.setOptions(ClientOptions.builder().protocolVersion(protocol).sslOptions(authority).build());
            var connected = single.connect();
            client = single;
            redis = connected.sync();
            async = connected.async();
            node = single.connect().sync();
            channels = single.connectPubSub();
        }
        channels.addListener(new RedisPubSubAdapter<>() {
            @Override
            public void message(String channel, String message) {
                received.add(channel + " " + message);
            }

            @Override
            public void message(String pattern, String channel, String message) {
                received.add(channel + " " + message);
            }
        });
    }

    @Override
    public void values() {
        String large = "0123456789abcdef".repeat(1 << 16);
        Check.equal("OK", redis.set("greeting", "hello", SetArgs.Builder.ex(100)));
        Check.equal(null, redis.set("greeting", "no", SetArgs.Builder.nx()));
        Check.equal("hello", redis.get("greeting"));
        Check.equal(5L, redis.incrby("counter", 5));
        redis.set("large", large);
        Check.equal(large, redis.get("large"));
    }

    @Override
    public void collections() {
        redis.hset("session", Map.of("user", "bob", "visits", "1"));
        Check.equal(Map.of("user", "bob", "visits", "1"), redis.hgetall("session"));
        redis.rpush("jobs", "a", "b", "c");
        Check.equal(List.of("a", "b", "c"), redis.lrange("jobs", 0, -1));
        redis.zadd("scores", 3.0, "ann", 1.5, "bob");
        Check.equal(List.of("bob", "ann"), redis.zrange("scores", 0, -1));
        Check.equal(1.5, redis.zscore("scores", "bob"));
    }

    @Override
    public void expiry() throws Exception {
        redis.set("brief", "1", SetArgs.Builder.px(50));
        Check.until(() -> redis.get("brief") == null);
    }

    @Override
    public void pipeline() throws Exception {
        List<RedisFuture<String>> replies = new ArrayList<>();
        for (int number = 0; number < 1000; number++) {
            async.set("key:" + number, Integer.toString(number));
            replies.add(async.get("key:" + number));
        }
        for (int number = 0; number < 1000; number++) {
            Check.equal(Integer.toString(number), replies.get(number).get(10, TimeUnit.SECONDS));
        }
    }

    @Override
    public void scan() {
        Set<String> found = new HashSet<>();
        ScanIterator.scan(redis, ScanArgs.Builder.matches("key:*").limit(100)).forEachRemaining(found::add);
        Check.equal(1000, found.size());
    }

    @Override
    public void transaction() {
        node.multi();
        node.set("{t}a", "1");
        node.incr("{t}a");
        Check.equal(List.of("OK", 2L), node.exec().stream().toList());
        node.watch("{t}a");
        redis.set("{t}a", "changed");
        node.multi();
        node.set("{t}a", "lost");
        Check.equal(true, node.exec().wasDiscarded());
    }

    @Override
    public void subscribe() throws Exception {
        channels.sync().psubscribe("news.*");
        redis.publish("news.today", "hello");
        Check.equal("news.today hello", received.poll(10, TimeUnit.SECONDS));
    }

    @Override
    public void await() throws Exception {
        Thread pushing = new Thread(() -> {
            Check.pause(100);
            redis.lpush("queue", "job");
        });
        pushing.start();
        Check.equal(KeyValue.just("queue", "job"), node.blpop(10, "queue"));
        pushing.join();
        Check.equal(null, node.blpop(1, "queue"));
    }

    @Override
    public void script() {
        String script = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
        Object first = redis.eval(script, ScriptOutputType.INTEGER, new String[] {"sum"}, "5");
        Object second = redis.evalsha(redis.scriptLoad(script), ScriptOutputType.INTEGER, new String[] {"sum"}, "2");
        Check.equal(List.of(5L, 7L), List.of(first, second));
    }

    @Override
    public void restart() throws Exception {
        Server.restart();
        Check.until(() -> {
            redis.publish("news.after", "back");
            return "news.after back".equals(received.poll(100, TimeUnit.MILLISECONDS));
        });
    }

    @Override
    public void close() {
        client.shutdown(Duration.ZERO, Duration.ofSeconds(2));
    }
}
