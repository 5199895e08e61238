package dev.trine.conformance;

import io.a2a.spec.AgentCapabilities;
import io.a2a.spec.AgentCard;
import io.agentscope.core.nacos.a2a.discovery.NacosAgentCardResolver;
import io.agentscope.core.nacos.a2a.registry.NacosA2aRegistry;
import io.agentscope.core.nacos.a2a.registry.NacosA2aRegistryProperties;
import io.agentscope.core.nacos.a2a.registry.NacosA2aRegistryTransportProperties;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Properties;

/** A provider or a caller of agents, with AgentScope. It is started by suite.py, and prints what happens. */
public final class Agent {

    private Agent() {
    }

    public static void main(String[] args) throws Exception {
        Properties settings = new Properties();
        settings.setProperty("serverAddr", System.getenv("NACOS_SERVERS"));
        settings.setProperty("username", System.getenv("APP_USER"));
        settings.setProperty("password", System.getenv("APP_PASSWORD"));
        String[] names = System.getenv("AGENTS").split(",");
        String host = System.getenv("AGENT_HOST");
        if (host == null) {
            call(new NacosAgentCardResolver(settings), names);
        } else {
            provide(new NacosA2aRegistry(settings), names, host);
        }
    }

    /** Waits for the start file, so that the replicas release their cards at the same time. */
    private static void provide(NacosA2aRegistry registry, String[] names, String host) throws Exception {
        System.out.println("awaiting the start file");
        while (!Files.exists(Path.of(System.getenv("START_FILE")))) {
            Thread.sleep(1);
        }
        for (String name : names) {
            register(registry, name, host);
        }
        System.out.println("registered all");
        Thread.currentThread().join();
    }

    private static void register(NacosA2aRegistry registry, String name, String host) {
        AgentCard card = new AgentCard.Builder()
                .name(name).version("1.0.0").description("Forecasts the weather")
                .url("http://" + host + ":8080").preferredTransport("JSONRPC").protocolVersion("0.3.0")
                .capabilities(new AgentCapabilities.Builder().build()).skills(List.of())
                .defaultInputModes(List.of("text")).defaultOutputModes(List.of("text"))
                .build();
        NacosA2aRegistryProperties properties = NacosA2aRegistryProperties.builder().setAsLatest(true).build();
        properties.addTransport(NacosA2aRegistryTransportProperties.builder()
                .transport("JSONRPC").host(host).port(8080).path("/rpc").build());
        properties.addTransport(NacosA2aRegistryTransportProperties.builder()
                .transport("HTTP+JSON").host(host).port(8080).path("/rest").build());
        registry.registerAgent(card, properties);
    }

    private static void call(NacosAgentCardResolver resolver, String[] names) throws Exception {
        while (true) {
            for (String name : names) {
                AgentCard card = resolver.getAgentCard(name);
                List<String> urls = card.additionalInterfaces().stream().map(each -> each.url()).sorted().toList();
                System.out.println("card|" + name + "|" + card.url() + "|" + String.join(" ", urls));
            }
            Thread.sleep(500);
        }
    }
}
