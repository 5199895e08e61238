package dev.trine.resilience.caller;

import java.io.IOException;
import java.io.UncheckedIOException;
import org.springframework.cloud.client.circuitbreaker.CircuitBreakerFactory;
import org.springframework.cloud.client.circuitbreaker.NoFallbackAvailableException;
import org.springframework.http.HttpRequest;
import org.springframework.http.client.ClientHttpRequestExecution;
import org.springframework.http.client.ClientHttpRequestInterceptor;
import org.springframework.http.client.ClientHttpResponse;

/** One circuit for each instance. A single circuit for the service would also stop the calls to its healthy instances. */
record InstanceBreaker(CircuitBreakerFactory<?, ?> breakers) implements ClientHttpRequestInterceptor {

    @Override
    public ClientHttpResponse intercept(HttpRequest request, byte[] body, ClientHttpRequestExecution execution) throws IOException {
        try {
            return breakers.create(request.getURI().getAuthority()).run(() -> {
                try {
                    return execution.execute(request, body);
                } catch (IOException error) {
                    throw new UncheckedIOException(error);
                }
            });
        } catch (NoFallbackAvailableException failedOrOpen) {
            // The load balancer tries the next instance after an IOException.
            throw new IOException(failedOrOpen.getCause());
        }
    }
}
