package dev.trine.conformance;

import static dev.trine.conformance.Locks.require;

import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.listener.AbstractNacosAgentCardListener;
import com.alibaba.nacos.api.ai.listener.NacosAgentCardEvent;
import com.alibaba.nacos.api.ai.model.a2a.AgentCard;
import com.alibaba.nacos.api.ai.model.a2a.AgentEndpoint;
import com.alibaba.nacos.api.ai.model.a2a.AgentInterface;
import com.alibaba.nacos.api.exception.NacosException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;

/** The step `agent_cards`, described in ../README.md. It is in this suite because it needs nacos-client 3.3, too. */
final class AgentCards {

    /** More than two polls of a subscription. */
    private static final Duration POLL_TIME = Duration.ofSeconds(25);

    private AgentCards() {
    }

    static void run() throws Exception {
        AiService first = Mcp.service(Suite.address());
        AiService second = Mcp.service(Suite.checkAddress());
        String name = Suite.name("agent");
        requireUnknown(first, name);
        requireUnknown(second, name);
        AtomicReference<String> heard = new AtomicReference<>("nothing");
        second.subscribeAgentCard(name, new AbstractNacosAgentCardListener() {
            @Override
            public void onEvent(NacosAgentCardEvent event) {
                heard.set(event.getAgentCard().getVersion() + " " + event.getAgentCard().getUrl());
            }
        });

        Mcp.atOnce(release(first, oldCard(name, "1.0.0")), release(second, oldCard(name, "1.0.0")));
        require(Mcp.errorCode(release(first, oldCard(name, "2/3"))) == 400, "a bad version is not 400");
        require(second.getAgentCard(name).getVersion().equals("1.0.0"), "the first version is not the latest");

        release(first, newCard(name, "2.0.0")).call();
        release(second, oldCard(name, "1.0.0")).call();
        first.registerAgentEndpoint(name, List.of(endpoint("JSONRPC", 8080), endpoint("GRPC", 9090)));
        Suite.await(POLL_TIME, () -> require(heard.get().equals("2.0.0 http://127.0.9.1:9090"), "the subscriber has " + heard));
        List<AgentInterface> interfaces = second.getAgentCard(name).getSupportedInterfaces();
        List<String> bindings = interfaces.stream().map(AgentInterface::getProtocolBinding).toList();
        require(bindings.equals(List.of("JSONRPC", "GRPC")), "the interfaces are " + bindings);
        require(second.getAgentCard(name, "1.0.0").getUrl().equals("http://old"), "the old version has changed");

        first.shutdown();
        Suite.await(POLL_TIME, () -> require(heard.get().equals("2.0.0 http://new"), "the subscriber still has " + heard));
        second.shutdown();
    }

    /** The SDK cancels its first call if it handles its own connection event meanwhile, so that call is repeated. */
    private static void requireUnknown(AiService service, String name) throws Exception {
        int code = Mcp.errorCode(() -> service.getAgentCard(name));
        if (code == NacosException.CLIENT_DISCONNECT) {
            code = Mcp.errorCode(() -> service.getAgentCard(name));
        }
        require(code == 404, "the error code for an unknown agent is " + code);
    }

    private static Callable<Boolean> release(AiService service, AgentCard card) {
        return () -> {
            service.releaseAgentCard(card, "SERVICE", true);
            return true;
        };
    }

    /** A card of A2A 0.3. */
    private static AgentCard oldCard(String name, String version) {
        AgentCard card = new AgentCard();
        card.setName(name);
        card.setVersion(version);
        card.setUrl("http://old");
        card.setPreferredTransport("JSONRPC");
        card.setProtocolVersion("0.3.0");
        return card;
    }

    /** A card of A2A 1.0. */
    private static AgentCard newCard(String name, String version) {
        AgentInterface grpc = new AgentInterface();
        grpc.setUrl("http://new");
        grpc.setProtocolBinding("GRPC");
        grpc.setProtocolVersion("1.0");
        AgentCard card = new AgentCard();
        card.setName(name);
        card.setVersion(version);
        card.setSupportedInterfaces(List.of(grpc));
        return card;
    }

    private static AgentEndpoint endpoint(String transport, int port) {
        AgentEndpoint endpoint = new AgentEndpoint();
        endpoint.setVersion("2.0.0");
        endpoint.setAddress("127.0.9.1");
        endpoint.setPort(port);
        endpoint.setTransport(transport);
        return endpoint;
    }
}
