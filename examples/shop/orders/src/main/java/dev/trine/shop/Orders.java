package dev.trine.shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.context.annotation.Bean;
import org.springframework.web.client.RestTemplate;

/** The shop's front service. It finds the catalog by its service name. */
@SpringBootApplication
public class Orders {
    @Bean
    @LoadBalanced
    RestTemplate http() {
        return new RestTemplate();
    }

    public static void main(String[] args) {
        SpringApplication.run(Orders.class, args);
    }
}
