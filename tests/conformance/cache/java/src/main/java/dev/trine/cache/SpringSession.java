package dev.trine.cache;

import java.io.IOException;
import java.net.CookieManager;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import org.springframework.boot.SpringApplication;
import org.springframework.context.ConfigurableApplicationContext;

/** The steps with Spring Session: one visitor of {@link Shop}. */
final class SpringSession implements AutoCloseable {
    private final HttpClient visitor = HttpClient.newBuilder().cookieHandler(new CookieManager()).build();
    private ConfigurableApplicationContext shop = start();

    private static ConfigurableApplicationContext start() {
        return SpringApplication.run(Shop.class,
                "--server.port=0",
                "--server.address=" + Server.HOST,
                "--spring.main.banner-mode=off",
                "--spring.data.redis.host=" + Server.HOST,
                "--spring.data.redis.port=" + Server.PORT,
                "--spring.data.redis.username=" + Server.USER,
                "--spring.data.redis.password=" + Server.PASSWORD,
                // The kind that reports ended sessions.
                "--spring.session.data.redis.repository-type=indexed");
    }

    private String get(String path) throws IOException, InterruptedException {
        String port = shop.getEnvironment().getProperty("local.server.port");
        URI page = URI.create("http://" + Server.HOST + ":" + port + path);
        return visitor.send(HttpRequest.newBuilder(page).build(), BodyHandlers.ofString()).body();
    }

    void keptAcrossRestart() throws Exception {
        Check.equal("1", get("/visit"));
        shop.close();
        shop = start();
        Check.equal("2", get("/visit"));
    }

    void expiryReported() throws Exception {
        String session = get("/leave");
        Check.until(() -> shop.getBean(Shop.class).hasExpired(session));
        Check.equal("1", get("/visit"));
    }

    @Override
    public void close() {
        shop.close();
    }
}
