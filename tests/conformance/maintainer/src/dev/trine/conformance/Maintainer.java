package dev.trine.conformance;

import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.maintainer.client.ai.AiMaintainerFactory;
import com.alibaba.nacos.maintainer.client.ai.AiMaintainerService;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerFactory;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerService;
import com.alibaba.nacos.maintainer.client.naming.NamingMaintainerFactory;
import com.alibaba.nacos.maintainer.client.naming.NamingMaintainerService;
import dev.trine.conformance.Suite.Step;
import dev.trine.conformance.Suite.Unmet;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.function.Function;

/** The suite of nacos-maintainer-client, which uses the admin API of HTTP v3. The steps are described in ../README.md. */
public final class Maintainer {

    static final String PUBLIC = "public";

    static final String GROUP = Suite.name("group");

    /** The services of the client, all for one node. */
    record Client(ConfigMaintainerService config, NamingMaintainerService naming, AiMaintainerService ai) {

        static Client of(String address) throws NacosException {
            Properties settings = Suite.settings(address, Suite.env("TRINE_PASSWORD"));
            return new Client(ConfigMaintainerFactory.createConfigMaintainerService(settings),
                    NamingMaintainerFactory.createNamingMaintainerService(settings),
                    AiMaintainerFactory.createAiMaintainerService(settings));
        }
    }

    private Maintainer() {
    }

    public static void main(String[] args) throws Exception {
        Suite suite = new Suite();
        Client first = Client.of(Suite.address());
        Client second = Client.of(Suite.checkAddress());
        CoreSteps core = new CoreSteps(first, second);
        suite.step("login", 30, core::login);
        suite.step("server", 30, core::server);
        suite.step("namespaces", 30, core::namespaces);
        ConfigSteps config = new ConfigSteps(first.config(), second.config());
        suite.step("configs", 30, config::configs);
        suite.step("search", 30, config::search);
        suite.step("history", 30, config::history);
        suite.step("beta", 30, config::beta);
        suite.step("clone", 30, config::cloneConfigs);
        NamingSteps naming = new NamingSteps(first.naming(), second.naming());
        suite.step("services", 30, naming::services);
        suite.step("instances", 30, naming::instances);
        suite.step("metadata", 30, naming::metadata);
        suite.step("health", 30, naming::health);
        ClientSteps clients = new ClientSteps(first, second);
        suite.step("clients", 90, clients::clients);
        suite.step("listeners", 30, clients::listeners);
        suite.step("connections", 60, clients::connections);
        AiSteps ai = new AiSteps(first.ai(), second.ai());
        suite.step("mcp_local", 30, ai::mcpLocal);
        suite.step("mcp_remote", 30, ai::mcpRemote);
        suite.step("skills", 30, ai::skills);
        suite.step("refused", 90, core::refused);
        suite.exit();
    }

    /** Compares two values. The error names the calling line. */
    static void want(Object found, Object wanted) throws Unmet {
        if (!Objects.equals(found, wanted)) {
            throw new Unmet(caller() + ": found " + found + ", wanted " + wanted);
        }
    }

    /** Polls until the value is the wanted one, because another node may see a change later. */
    static void await(Callable<?> found, Object wanted) throws Exception {
        Suite.await(Suite.SETTLE_TIME, () -> want(found.call(), wanted));
    }

    /** The call fails with this HTTP status, and its message contains this text. */
    static void wantError(int status, String text, Step call) throws Exception {
        try {
            call.run();
        } catch (NacosException error) {
            if (error.getErrCode() == status && error.getErrMsg().contains(text)) {
                return;
            }
            throw new Unmet(caller() + ": error " + error.getErrCode() + " " + error.getErrMsg() + ", wanted " + status + " " + text);
        }
        throw new Unmet(caller() + ": no error, wanted " + status);
    }

    /** A list that may contain nulls. */
    static List<Object> values(Object... values) {
        return Arrays.asList(values);
    }

    /** One field of each item, sorted. */
    static <T> List<String> sorted(Collection<T> items, Function<T, String> field) {
        return items.stream().map(field).sorted().toList();
    }

    private static String caller() {
        return Arrays.stream(new Throwable().getStackTrace()).filter(frame -> frame.getClassName().endsWith("Steps"))
                .findFirst().map(frame -> frame.getFileName() + ":" + frame.getLineNumber()).orElse("");
    }
}
