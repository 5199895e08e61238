package dev.trine.apps;

import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.time.Duration;
import java.util.List;

/** Lettuce follows a failover in both its ways: with a query when it reconnects, and with the events of the sentinels. */
public final class LettuceSentinel {
    public static void main(String[] arguments) {
        Runner.run(RedisClient.class, () -> {
            var builder = RedisURI.builder().withSentinelMasterId("default").withAuthentication(Runner.USER, Runner.PASSWORD);
            for (String port : System.getenv("REDIS_SENTINEL_PORTS").split(",")) {
                var sentinel = RedisURI.Builder.redis("127.0.0.1", Integer.parseInt(port));
                builder.withSentinel(sentinel.withAuthentication(Runner.USER, Runner.PASSWORD).build());
            }
            var address = builder.withTimeout(Duration.ofSeconds(20)).build();
            var client = RedisClient.create();
            var connections = List.of(client.connect(address).sync(), MasterReplica.connect(client, StringCodec.UTF8, address).sync());
            connections.forEach(redis -> redis.incr("before"));
            Runner.request("failover");
            for (var redis : connections) {
                Runner.until(() -> redis.set("after", "1").equals("OK"));
                Runner.expect(redis.get("before"), "2");
            }
        });
    }
}
