package dev.trine.conformance;

import static dev.trine.conformance.Locks.require;

import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.model.mcp.McpServerBasicInfo;
import com.alibaba.nacos.api.ai.model.mcp.McpServerDetailInfo;
import com.alibaba.nacos.api.ai.model.mcp.McpTool;
import com.alibaba.nacos.api.ai.model.mcp.McpToolSpecification;
import com.alibaba.nacos.api.ai.model.mcp.registry.ServerVersionDetail;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.exception.runtime.NacosRuntimeException;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.FutureTask;

/** The step `mcp`, described in ../README.md. It is in this suite because it needs nacos-client 3.3, too. */
final class Mcp {

    private Mcp() {
    }

    static void run() throws Exception {
        AiService first = service(Suite.address());
        AiService second = service(Suite.checkAddress());
        String name = Suite.name("mcp");
        require(errorCode(() -> second.getMcpServer(name)) == 404, "an unknown server is not 404");

        List<String> ids = atOnce(() -> release(first, name, "forecast"), () -> release(second, name, "forecast"));
        String id = ids.get(0);
        require(ids.get(1).equals(id), "two replicas got the ids " + ids);
        McpServerDetailInfo found = second.getMcpServer(name);
        require(found.getId().equals(id), "another client reads the id " + found.getId());
        require(found.getToolSpec().getTools().get(0).getName().equals("forecast"), "the tool is missing");
        require(release(second, name, "forecast").equals(id), "a repeated release got another id");
        require(errorCode(() -> release(second, name, "other")) == 409, "a release with another tool is not 409");

        first.registerMcpServerEndpoint(name, "10.0.0.7", 8080, "1.0.0");
        awaitEndpoints(second, name, List.of("10.0.0.7:8080"));
        first.deregisterMcpServerEndpoint(name, "10.0.0.7", 8080);
        awaitEndpoints(second, name, List.of());
        useHttp(name, id);

        require(errorCode(() -> first.getPrompt(name)) == 501, "a prompt call is not 501");
        first.shutdown();
        second.shutdown();
    }

    /** Over HTTP, a client reads servers. Its endpoints are refused with an error that names the alternative. */
    private static void useHttp(String name, String id) throws Exception {
        Properties settings = Suite.settings(Suite.checkAddress(), Suite.env("TRINE_PASSWORD"));
        settings.setProperty("nacosAiMcpTransportMode", "http");
        AiService service = AiFactory.createAiService(settings);
        require(service.getMcpServer(name).getId().equals(id), "a client reads another id over HTTP");
        String error = "none";
        try {
            service.registerMcpServerEndpoint(name, "10.0.0.8", 8080, "1.0.0");
        } catch (NacosException refused) {
            error = refused.getErrCode() + " " + refused.getErrMsg();
        }
        require(error.contains("nacosAiMcpTransportMode=grpc"), "the error for an endpoint over HTTP is: " + error);
        service.shutdown();
    }

    static AiService service(String address) throws Exception {
        return AiFactory.createAiService(Suite.settings(address, Suite.env("TRINE_PASSWORD")));
    }

    private static String release(AiService service, String name, String toolName) throws NacosException {
        ServerVersionDetail version = new ServerVersionDetail();
        version.setVersion("1.0.0");
        McpServerBasicInfo server = new McpServerBasicInfo();
        server.setName(name);
        server.setProtocol("mcp-sse");
        server.setVersionDetail(version);
        McpTool tool = new McpTool();
        tool.setName(toolName);
        McpToolSpecification tools = new McpToolSpecification();
        tools.setTools(List.of(tool));
        return service.releaseMcpServer(server, tools);
    }

    private static void awaitEndpoints(AiService service, String name, List<String> expected) throws Exception {
        Suite.await(Suite.SETTLE_TIME, () -> {
            List<String> endpoints = service.getMcpServer(name).getBackendEndpoints().stream()
                    .map(endpoint -> endpoint.getAddress() + ":" + endpoint.getPort()).toList();
            require(endpoints.equals(expected), "the endpoints are " + endpoints);
        });
    }

    /** Makes two calls at the same time, and returns their results. */
    static <T> List<T> atOnce(Callable<T> first, Callable<T> second) throws Exception {
        CyclicBarrier start = new CyclicBarrier(2);
        FutureTask<T> other = new FutureTask<>(() -> {
            start.await();
            return second.call();
        });
        new Thread(other).start();
        start.await();
        return List.of(first.call(), other.get());
    }

    /** Error code of a call; 0 if it succeeds. */
    static int errorCode(Callable<?> call) throws Exception {
        try {
            call.call();
            return 0;
        } catch (NacosException error) {
            return error.getErrCode();
        } catch (NacosRuntimeException error) {
            return error.getErrCode();
        }
    }
}
