package dev.trine.cache;

import io.lettuce.core.RedisURI;
import io.lettuce.core.SslOptions;
import io.lettuce.core.TimeoutOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import io.lettuce.core.cluster.ClusterTopologyRefreshOptions;
import java.time.Duration;
import java.util.List;
import java.util.Scanner;
import java.util.concurrent.Executors;
import java.util.function.BiConsumer;
import java.util.stream.Collectors;
import org.redisson.Redisson;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisClusterClient;

/** The writers of auto.py: {@code Writer jedis|lettuce|redisson}. Their contract is in the README of the conformance tests. */
final class Writer {
    private static final List<String> HOSTS = List.of(System.getenv("REDIS_HOSTS").split(","));

    private Writer() {}

    private static BiConsumer<String, String> jedis() throws Exception {
        var seeds = HOSTS.stream().map(host -> new HostAndPort(host, Server.PORT)).collect(Collectors.toSet());
        var config = DefaultJedisClientConfig.builder().user(Server.USER).password(Server.PASSWORD)
                .ssl(true).sslSocketFactory(JedisClient.trusting());
        return RedisClusterClient.builder().nodes(seeds).clientConfig(config.build()).build()::rpush;
    }

    private static BiConsumer<String, String> lettuce() throws InterruptedException {
        var seeds = HOSTS.stream().map(host -> RedisURI.builder().withHost(host).withPort(Server.PORT)
                .withAuthentication(Server.USER, Server.PASSWORD.toCharArray()).withSsl(true).build());
        var client = io.lettuce.core.cluster.RedisClusterClient.create(seeds.toList());
        var refresh = ClusterTopologyRefreshOptions.builder().enablePeriodicRefresh(Duration.ofSeconds(5));
        client.setOptions(ClusterClientOptions.builder().topologyRefreshOptions(refresh.build())
                // By default, a command waits for its dead node for a minute, even if the client knows the new primary.
                .timeoutOptions(TimeoutOptions.enabled(Duration.ofSeconds(5)))
                .sslOptions(SslOptions.builder().trustManager(Server.AUTHORITY).build()).build());
        // On a busy machine, a JVM that is still loading its classes misses the server's 5 s for a login. Lettuce does not try again.
        Check.until(() -> client.connect().sync().ping().equals("PONG"));
        return client.connect().sync()::rpush;
    }

    private static BiConsumer<String, String> redisson() throws Exception {
        Config config = new Config().setUsername(Server.USER).setPassword(Server.PASSWORD);
        config.setSslTrustManagerFactory(JedisClient.authorities());
        HOSTS.forEach(host -> config.useClusterServers().addNodeAddress("rediss://" + host + ":" + Server.PORT));
        var client = Redisson.create(config);
        return (key, number) -> client.getList(key, StringCodec.INSTANCE).add(number);
    }

    public static void main(String[] arguments) throws Exception {
        var append = switch (arguments[0]) {
            case "jedis" -> jedis();
            case "lettuce" -> lettuce();
            case "redisson" -> redisson();
            default -> throw new IllegalArgumentException("unknown library " + arguments[0]);
        };
        var threads = Executors.newCachedThreadPool();
        for (Scanner words = new Scanner(System.in); words.hasNext(); ) {
            String key = words.next();
            String number = words.next();
            threads.execute(() -> {
                try {
                    append.accept(key, number);
                    System.out.println(number + " ok");
                } catch (RuntimeException error) {
                    System.out.println(number + " " + error.toString().replaceAll("\\s+", " "));
                }
            });
        }
        System.exit(0);
    }
}
