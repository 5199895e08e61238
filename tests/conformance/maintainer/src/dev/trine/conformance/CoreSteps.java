package dev.trine.conformance;

import static dev.trine.conformance.Maintainer.GROUP;
import static dev.trine.conformance.Maintainer.PUBLIC;
import static dev.trine.conformance.Maintainer.await;
import static dev.trine.conformance.Maintainer.sorted;
import static dev.trine.conformance.Maintainer.values;
import static dev.trine.conformance.Maintainer.want;
import static dev.trine.conformance.Maintainer.wantError;

import com.alibaba.nacos.api.model.response.NacosMember;
import com.alibaba.nacos.api.model.response.Namespace;
import com.alibaba.nacos.maintainer.client.ai.AiMaintainerService;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerFactory;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerService;
import dev.trine.conformance.Maintainer.Client;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Steps about the login, the cluster and namespaces, and the calls that Trine refuses. */
record CoreSteps(Client first, Client second) {

    /** Addresses of all nodes, sorted. */
    static List<String> nodes() {
        String all = Suite.env("TRINE_ADDRS");
        return Arrays.stream((all.isEmpty() ? Suite.address() : all).split(",")).sorted().toList();
    }

    void login() throws Exception {
        if (Suite.env("TRINE_USER").isEmpty()) {
            throw new Suite.NotOffered("authentication is off");
        }
        ConfigMaintainerService wrong = ConfigMaintainerFactory.createConfigMaintainerService(Suite.settings(Suite.address(), "wrong"));
        wantError(403, "", () -> wrong.publishConfig("login", GROUP, "refused"));
        wantError(403, "", wrong::getNamespaceList);
        wantError(404, "", () -> first.config().getConfig("login", GROUP));
    }

    void server() throws Exception {
        ConfigMaintainerService core = second.config();
        want(values(core.liveness(), core.readiness()), values(true, true));
        Map<String, String> state = core.getServerState();
        want(state.get("auth_enabled"), String.valueOf(!Suite.env("TRINE_USER").isEmpty()));
        want(state.get("version").startsWith("3."), true);
        await(() -> sorted(core.listClusterNodes("", "UP"), NacosMember::getAddress), nodes());
        want(sorted(core.listClusterNodes(Suite.address(), ""), NacosMember::getAddress), List.of(Suite.address()));
        want(core.listClusterNodes("", "DOWN").size(), 0);
        want(core.listPlugins(""), List.of());
        wantError(404, "", () -> core.getPluginDetail("auth", "ldap"));
        wantError(404, "", () -> core.getPluginAvailability("auth", "ldap"));
    }

    void namespaces() throws Exception {
        ConfigMaintainerService writer = first.config();
        ConfigMaintainerService reader = second.config();
        String id = Suite.name("namespace");
        want(reader.checkNamespaceIdExist(id), false);
        want(writer.createNamespace(id, "name", "描述"), true);
        await(() -> reader.checkNamespaceIdExist(id), true);
        wantError(400, "22002", () -> writer.createNamespace(id, "again", ""));
        want(writer.updateNamespace(id, "renamed", "新的"), true);
        writer.publishConfig("counted", GROUP, id, "a");
        await(() -> fields(reader.getNamespace(id)), values("renamed", "新的", 1));
        want(sorted(reader.getNamespaceList(), Namespace::getNamespace).containsAll(List.of(PUBLIC, id)), true);
        writer.deleteConfig("counted", GROUP, id);
        want(writer.deleteNamespace(id), true);
        await(() -> reader.checkNamespaceIdExist(id), false);
        wantError(404, "", () -> reader.getNamespace(id));
    }

    private static List<Object> fields(Namespace namespace) {
        return values(namespace.getNamespaceShowName(), namespace.getNamespaceDesc(), namespace.getConfigCount());
    }

    void refused() throws Exception {
        ConfigMaintainerService config = first.config();
        wantError(501, "JRaft", () -> config.raftOps("doSnapshot", Suite.address(), "naming"));
        wantError(501, "no id generators", config::getIdGenerators);
        wantError(501, "trine cluster", () -> config.updateLookupMode("file"));
        wantError(501, "log.level", () -> config.updateLogLevel("core", "DEBUG"));
        wantError(501, "log.level", () -> config.setLogLevel("config", "DEBUG"));
        wantError(501, "log.level", () -> first.naming().setLogLevel("naming", "DEBUG"));
        wantError(501, "no cache to refresh", config::updateLocalCacheFromStore);
        wantError(501, "no plugins", () -> config.updatePluginStatus("auth", "ldap", true));
        wantError(501, "no plugins", () -> config.updatePluginConfig("auth", "ldap", Map.of("a", "b")));

        AiMaintainerService ai = first.ai();
        wantError(501, "no prompts", () -> ai.prompt().listPrompts("", 1, 10));
        wantError(501, "A2A cards", ai::listAgentCards);
        wantError(501, "agent specs", () -> ai.agentSpec().listAgentSpecs("", 1, 10));
        wantError(501, "pipelines", () -> ai.pipeline().getPipeline("a"));
        wantError(501, "one zip file", () -> ai.skill().getSkillVersionDetail("a", "1"));
        wantError(501, "no drafts", () -> ai.skill().createDraft(PUBLIC, "a", "1"));
        wantError(501, "no drafts", () -> ai.skill().submit(PUBLIC, "a", "1"));
        wantError(501, "no drafts", () -> ai.skill().publish(PUBLIC, "a", "1", true));
        wantError(501, "scopes", () -> ai.skill().updateScope(PUBLIC, "a", "PUBLIC"));
        wantError(501, "tags", () -> ai.skill().updateBizTags(PUBLIC, "a", "[]"));
    }
}
