package dev.trine.shop;

import org.springframework.http.HttpStatus;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.HttpClientErrorException;
import org.springframework.web.client.RestTemplate;

/** Shows what an order costs, and where that answer came from. */
@RestController
class Checkout {
    record Quote(int cents, boolean cached, int port) {}

    private final RestTemplate http;

    Checkout(RestTemplate http) {
        this.http = http;
    }

    @GetMapping(path = "/checkout/{item}", produces = "text/plain")
    String checkout(@PathVariable String item) {
        Quote quote = http.getForObject("http://catalog/quotes/{item}", Quote.class, item);
        String source = quote.cached() ? "cache" : "database";
        return "%s: %d cents (catalog %d, %s)\n".formatted(item, quote.cents(), quote.port(), source);
    }

    @ExceptionHandler(HttpClientErrorException.NotFound.class)
    @ResponseStatus(HttpStatus.NOT_FOUND)
    String unknownItem() {
        return "no such item\n";
    }
}
