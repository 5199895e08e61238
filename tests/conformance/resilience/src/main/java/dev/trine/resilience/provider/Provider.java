package dev.trine.resilience.provider;

import jakarta.servlet.http.HttpServletRequest;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** An instance of the called service. It answers with its port. */
@SpringBootApplication
@RestController
public class Provider {

    public static void main(String[] args) {
        SpringApplication.run(Provider.class, args);
    }

    @GetMapping("/port")
    String port(HttpServletRequest request) {
        return String.valueOf(request.getLocalPort());
    }
}
