package dev.trine.resilience.caller;

import io.github.resilience4j.circuitbreaker.CircuitBreaker;
import io.github.resilience4j.circuitbreaker.CircuitBreakerRegistry;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.circuitbreaker.CircuitBreakerFactory;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.http.client.InterceptingClientHttpRequestFactory;
import org.springframework.http.client.SimpleClientHttpRequestFactory;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestTemplate;

/** Calls a service by its name. The property `guarded` adds retries and a circuit breaker for each instance. */
@SpringBootApplication
public class Caller {

    public static void main(String[] args) {
        SpringApplication.run(Caller.class, args);
    }

    @Bean
    @LoadBalanced
    RestTemplate rest(@Value("${guarded}") boolean guarded, CircuitBreakerFactory<?, ?> breakers) {
        var http = new SimpleClientHttpRequestFactory();
        http.setConnectTimeout(Duration.ofSeconds(2));
        http.setReadTimeout(Duration.ofSeconds(8));
        if (!guarded) {
            return new RestTemplate(http);
        }
        // The breaker is a part of the request factory, so it runs after the load balancer has chosen the instance.
        return new RestTemplate(new InterceptingClientHttpRequestFactory(http, List.of(new InstanceBreaker(breakers))));
    }

    @RestController
    static class Calls {
        private final RestTemplate rest;
        private final DiscoveryClient discovery;
        private final CircuitBreakerRegistry breakers;

        Calls(RestTemplate rest, DiscoveryClient discovery, CircuitBreakerRegistry breakers) {
            this.rest = rest;
            this.discovery = discovery;
            this.breakers = breakers;
        }

        @GetMapping("/call/{service}")
        String call(@PathVariable("service") String service) {
            return rest.getForObject("http://" + service + "/port", String.class);
        }

        /** Ports in the list that this caller has. */
        @GetMapping("/instances/{service}")
        List<Integer> instances(@PathVariable("service") String service) {
            return discovery.getInstances(service).stream().map(ServiceInstance::getPort).sorted().toList();
        }

        /** For each open circuit, the number of attempts that it has kept from its instance. */
        @GetMapping("/open-circuits")
        Map<String, Long> openCircuits() {
            return breakers.getAllCircuitBreakers().stream()
                    .filter(breaker -> breaker.getState() == CircuitBreaker.State.OPEN)
                    .collect(Collectors.toMap(CircuitBreaker::getName, breaker -> breaker.getMetrics().getNumberOfNotPermittedCalls()));
        }
    }
}
