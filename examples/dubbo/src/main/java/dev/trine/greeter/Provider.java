package dev.trine.greeter;

import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;

/** Provides {@link Greeter} until it is stopped. */
public final class Provider {
    public static void main(String[] args) {
        ServiceConfig<Greeter> service = new ServiceConfig<>();
        service.setInterface(Greeter.class);
        service.setRef(name -> "hello " + name);
        DubboBootstrap dubbo = DubboBootstrap.getInstance().application("greeter-provider").service(service).start();
        System.out.println("provider is ready");
        dubbo.await();
    }
}
