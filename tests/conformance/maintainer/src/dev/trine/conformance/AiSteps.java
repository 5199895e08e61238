package dev.trine.conformance;

import static dev.trine.conformance.Maintainer.GROUP;
import static dev.trine.conformance.Maintainer.PUBLIC;
import static dev.trine.conformance.Maintainer.await;
import static dev.trine.conformance.Maintainer.sorted;
import static dev.trine.conformance.Maintainer.values;
import static dev.trine.conformance.Maintainer.want;
import static dev.trine.conformance.Maintainer.wantError;

import com.alibaba.nacos.api.ai.model.mcp.McpEndpointSpec;
import com.alibaba.nacos.api.ai.model.mcp.McpServerBasicInfo;
import com.alibaba.nacos.api.ai.model.mcp.McpServerDetailInfo;
import com.alibaba.nacos.api.ai.model.mcp.McpServerRemoteServiceConfig;
import com.alibaba.nacos.api.ai.model.mcp.McpTool;
import com.alibaba.nacos.api.ai.model.mcp.McpToolSpecification;
import com.alibaba.nacos.api.ai.model.mcp.registry.ServerVersionDetail;
import com.alibaba.nacos.api.ai.model.skills.SkillMeta;
import com.alibaba.nacos.api.ai.model.skills.SkillSummary;
import com.alibaba.nacos.maintainer.client.ai.AiMaintainerService;
import dev.trine.conformance.Maintainer.Client;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** Steps about MCP servers and skills. */
record AiSteps(AiMaintainerService writer, AiMaintainerService reader) {

    void mcpLocal() throws Exception {
        String name = Suite.name("local");
        String id = writer.createLocalMcpServer(name, "1.0.0", "first", Map.of("command", "weather"), tools("forecast"));
        McpServerDetailInfo found = reader.getMcpServerDetail(name);
        want(values(found.getId(), found.getProtocol(), found.getDescription(), found.isEnabled()), values(id, "stdio", "first", true));
        want(found.getLocalServerConfig(), Map.of("command", "weather"));
        want(sorted(found.getToolSpec().getTools(), McpTool::getName), List.of("forecast"));
        wantError(409, "", () -> writer.createLocalMcpServer(name, "1.0.0"));

        want(writer.updateMcpServer(name, true, localServer(name, "2.0.0"), tools("warnings"), null), true);
        want(writer.updateMcpServer(name, false, localServer(name, "3.0.0"), null, null), true);
        found = reader.getMcpServerDetail(PUBLIC, null, id, null);
        want(found.getVersionDetail().getVersion(), "2.0.0");
        want(sorted(found.getToolSpec().getTools(), McpTool::getName), List.of("warnings"));
        want(sorted(found.getAllVersions(), ServerVersionDetail::getVersion), List.of("1.0.0", "2.0.0", "3.0.0"));
        want(reader.getMcpServerDetail(name, "1.0.0").getDescription(), "first");
        want(sorted(reader.listMcpServer(name, 1, 10).getPageItems(), McpServerBasicInfo::getId), List.of(id));
        want(reader.listMcpServer(name.substring(1), 1, 10).getTotalCount(), 0);
        want(sorted(reader.searchMcpServer(name.substring(1)).getPageItems(), McpServerBasicInfo::getName), List.of(name));

        want(writer.deleteMcpServer(PUBLIC, name, null, "1.0.0"), true);
        wantError(404, "", () -> reader.getMcpServerDetail(name, "1.0.0"));
        want(writer.deleteMcpServer(name), true);
        wantError(404, "", () -> reader.getMcpServerDetail(name));
    }

    void mcpRemote() throws Exception {
        McpServerRemoteServiceConfig remote = new McpServerRemoteServiceConfig();
        remote.setExportPath("/sse");
        String direct = Suite.name("direct");
        writer.createRemoteMcpServer(direct, "1.0.0", "mcp-sse", remote, endpoint("DIRECT", Map.of("address", "127.0.0.1", "port", "1")));
        await(() -> backends(direct), List.of("127.0.0.1:1/sse"));
        want(writer.deleteMcpServer(direct), true);

        String referring = Suite.name("ref");
        Client.of(Suite.address()).naming().registerInstance(GROUP, "backend", "127.0.0.1", 2);
        Map<String, String> service = Map.of("namespaceId", PUBLIC, "groupName", GROUP, "serviceName", "backend");
        writer.createRemoteMcpServer(referring, "1.0.0", "mcp-streamable", remote, endpoint("REF", service));
        await(() -> backends(referring), List.of("127.0.0.1:2/sse"));
        want(writer.deleteMcpServer(referring), true);
    }

    void skills() throws Exception {
        String name = Suite.name("skill");
        want(writer.skill().uploadSkillFromZip(zip(name, "first")), name);
        want(writer.skill().uploadSkillFromZip(PUBLIC, zip(name, "second"), true), name);
        want(writer.skill().updateLabels(PUBLIC, name, "{\"stable\":\"0.0.1\"}"), true);
        SkillMeta skill = reader.skill().getSkillMeta(name);
        want(values(skill.getDescription(), skill.isEnable(), skill.getOnlineCnt()), values("second", true, 2));
        want(skill.getLabels(), Map.of("latest", "0.0.2", "stable", "0.0.1"));
        want(sorted(skill.getVersions(), each -> each.getVersion() + " " + each.getStatus()), List.of("0.0.1 online", "0.0.2 online"));
        want(sorted(reader.skill().listSkills(name, 1, 10).getPageItems(), SkillSummary::getName), List.of(name));
        want(writer.skill().deleteSkill(name), true);
        wantError(404, "", () -> reader.skill().getSkillMeta(name));
    }

    private List<String> backends(String name) throws Exception {
        return sorted(reader.getMcpServerDetail(name).getBackendEndpoints(), each -> each.getAddress() + ":" + each.getPort() + each.getPath());
    }

    private static McpServerBasicInfo localServer(String name, String version) {
        ServerVersionDetail detail = new ServerVersionDetail();
        detail.setVersion(version);
        McpServerBasicInfo server = new McpServerBasicInfo();
        server.setName(name);
        server.setProtocol("stdio");
        server.setVersionDetail(detail);
        return server;
    }

    private static McpToolSpecification tools(String name) {
        McpTool tool = new McpTool();
        tool.setName(name);
        McpToolSpecification tools = new McpToolSpecification();
        tools.setTools(List.of(tool));
        return tools;
    }

    private static McpEndpointSpec endpoint(String type, Map<String, String> data) {
        McpEndpointSpec endpoint = new McpEndpointSpec();
        endpoint.setType(type);
        endpoint.setData(data);
        return endpoint;
    }

    private static byte[] zip(String name, String description) throws Exception {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (ZipOutputStream zip = new ZipOutputStream(bytes)) {
            zip.putNextEntry(new ZipEntry(name + "/SKILL.md"));
            zip.write(("---\nname: " + name + "\ndescription: " + description + "\n---\nGreets.\n").getBytes(StandardCharsets.UTF_8));
        }
        return bytes.toByteArray();
    }
}
