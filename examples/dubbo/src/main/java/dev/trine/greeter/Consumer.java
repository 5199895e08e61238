package dev.trine.greeter;

import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** Calls {@link Greeter} once a second, until a call fails. */
public final class Consumer {
    public static void main(String[] args) throws InterruptedException {
        ReferenceConfig<Greeter> reference = new ReferenceConfig<>();
        reference.setInterface(Greeter.class);
        DubboBootstrap.getInstance().application("greeter-consumer").reference(reference).start();
        Greeter greeter = reference.get();
        while (true) {
            System.out.println(greeter.greet("Ada"));
            Thread.sleep(1000);
        }
    }
}
