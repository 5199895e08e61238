package dev.trine.apps;

import static dev.trine.apps.Runner.expect;

import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import org.redisson.Redisson;
import org.redisson.config.Config;

/** Redisson's reliable topic delivers each message to both subscribers, in order, and then trims its stream. */
public final class ReliableTopic {
    private static final int MESSAGES = 20;

    public static void main(String[] arguments) {
        Runner.run(Redisson.class, () -> {
            Config config = new Config().setUsername(Runner.USER).setPassword(Runner.PASSWORD);
            if (Runner.IS_CLUSTER) {
                config.useClusterServers().addNodeAddress("redis://" + Runner.ADDRESS);
            } else {
                config.useSingleServer().setAddress("redis://" + Runner.ADDRESS);
            }
            var redisson = Redisson.create(config);
            var inboxes = List.of(new LinkedBlockingQueue<Integer>(), new LinkedBlockingQueue<Integer>());
            for (var inbox : inboxes) {
                redisson.getReliableTopic("news").addListener(Integer.class, (channel, message) -> inbox.add(message));
            }
            var topic = redisson.getReliableTopic("news");
            for (int number = 0; number < MESSAGES; number++) {
                // Redisson does not trim the last entries if they have the same millisecond.
                Thread.sleep(2);
                expect(topic.publish(number), 2L);
            }
            for (var inbox : inboxes) {
                for (int number = 0; number < MESSAGES; number++) {
                    expect(Runner.next(inbox), number);
                }
            }
            Runner.until(() -> topic.size() == 0);
        });
    }
}
