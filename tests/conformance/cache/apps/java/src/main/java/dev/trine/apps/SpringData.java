package dev.trine.apps;

import static dev.trine.apps.Runner.expect;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.data.domain.Range;
import org.springframework.data.redis.connection.stream.Consumer;
import org.springframework.data.redis.connection.stream.ReadOffset;
import org.springframework.data.redis.connection.stream.StreamOffset;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.stream.StreamMessageListenerContainer;

/** Spring Data Redis in database 5, or in a cluster: the cache abstraction, and streams. */
@EnableAutoConfiguration
@EnableCaching
public class SpringData {
    public static void main(String[] arguments) {
        Runner.run(StringRedisTemplate.class, () -> {
            String setting = Runner.IS_CLUSTER ? "cluster.nodes=" + Runner.ADDRESS : "database=5";
            var context = SpringApplication.run(SpringData.class, "--spring.data.redis." + setting);
            var redis = context.getBean(StringRedisTemplate.class);
            clear(context.getBean(CacheManager.class), redis);
            streams(redis);
        });
    }

    /** The cache writes and clears in the background. */
    private static void clear(CacheManager caches, StringRedisTemplate redis) throws Exception {
        for (String key : List.of("a", "b", "c", "d")) {
            caches.getCache("books").put(key, "title");
        }
        caches.getCache("users").put("a", "ann");
        Runner.until(() -> redis.keys("*::*").size() == 5);
        caches.getCache("books").clear();
        Runner.until(() -> redis.keys("books::*").isEmpty());
        expect(caches.getCache("users").get("a", String.class), "ann");
    }

    private static void streams(StringRedisTemplate redis) throws Exception {
        var streams = redis.opsForStream();
        var first = streams.add("orders", Map.of("item", "book"));
        streams.createGroup("orders", ReadOffset.from("0"), "billing");
        var received = new LinkedBlockingQueue<String>();
        var container = StreamMessageListenerContainer.create(redis.getConnectionFactory());
        var offset = StreamOffset.create("orders", ReadOffset.lastConsumed());
        container.receive(Consumer.from("billing", "one"), offset, record -> received.add(record.getValue().get("item")));
        container.start();
        expect(Runner.next(received), "book");
        var second = streams.add("orders", Map.of("item", "pen"));
        expect(Runner.next(received), "pen");

        expect(streams.acknowledge("orders", "billing", first), 1L);
        expect(streams.claim("orders", "billing", "two", Duration.ZERO, second).size(), 1);
        expect(streams.pending("orders", "billing").getPendingMessagesPerConsumer(), Map.of("two", 1L));
        expect(streams.groups("orders").get(0).consumerCount(), 2L);
        expect(streams.trim("orders", 1), 1L);
        expect(streams.info("orders").streamLength(), 1L);
        expect(streams.range("orders", Range.unbounded()).get(0).getId(), second);
    }
}
