package dev.trine.apps;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.data.redis.connection.RedisConnectionFactory;
import org.springframework.data.redis.core.RedisKeyExpiredEvent;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.listener.KeyExpirationEventMessageListener;
import org.springframework.data.redis.listener.RedisMessageListenerContainer;

/** Spring's listener for expired keys receives events after restarts of the server: through a setting, and through CONFIG REWRITE. */
@EnableAutoConfiguration
public class SpringExpiry {
    private static final Set<String> EXPIRED = ConcurrentHashMap.newKeySet();

    @Bean
    RedisMessageListenerContainer redisMessageListenerContainer(RedisConnectionFactory connections) {
        var container = new RedisMessageListenerContainer();
        container.setConnectionFactory(connections);
        return container;
    }

    @Bean
    KeyExpirationEventMessageListener listener(RedisMessageListenerContainer container) {
        return new KeyExpirationEventMessageListener(container);
    }

    @EventListener
    void expired(RedisKeyExpiredEvent<?> event) {
        EXPIRED.add(new String(event.getSource()));
    }

    public static void main(String[] arguments) {
        Runner.run(StringRedisTemplate.class, () -> {
            var redis = SpringApplication.run(SpringExpiry.class, "--spring.data.redis.database=5").getBean(StringRedisTemplate.class);
            awaitExpiry(redis, "start");
            for (String action : List.of("restart", "rewrite")) {
                Runner.request(action);
                awaitExpiry(redis, action);
            }
        });
    }

    /** Sets the key repeatedly, because events are lost until the listener has reconnected. */
    private static void awaitExpiry(StringRedisTemplate redis, String key) throws InterruptedException {
        Runner.until(() -> {
            redis.opsForValue().setIfAbsent(key, "value", Duration.ofMillis(50));
            return EXPIRED.contains(key);
        });
    }
}
