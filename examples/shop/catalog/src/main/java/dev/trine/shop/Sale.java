package dev.trine.shop;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.stereotype.Component;

/** The current discount. Spring creates this bean again whenever catalog.yaml changes. */
@Component
@RefreshScope
public class Sale {
    @Value("${discount-percent:0}")
    private int percent;

    public int apply(int cents) {
        return cents * (100 - percent) / 100;
    }
}
