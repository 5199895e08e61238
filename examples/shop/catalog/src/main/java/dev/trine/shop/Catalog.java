package dev.trine.shop;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;

/** Quotes the price of an item: its list price from the cache, less the discount from the live config. */
@SpringBootApplication
@RestController
public class Catalog {
    record Quote(int cents, boolean cached, int port) {}

    private final Prices prices;
    private final Sale sale;
    private final int port;

    Catalog(Prices prices, Sale sale, @Value("${server.port}") int port) {
        this.prices = prices;
        this.sale = sale;
        this.port = port;
    }

    @GetMapping("/quotes/{item}")
    Quote quote(@PathVariable String item) {
        Prices.Price price = prices.find(item);
        return new Quote(sale.apply(price.cents()), price.cached(), port);
    }

    public static void main(String[] args) {
        SpringApplication.run(Catalog.class, args);
    }
}
