package dev.trine.conformance;

import static dev.trine.conformance.Maintainer.GROUP;
import static dev.trine.conformance.Maintainer.PUBLIC;
import static dev.trine.conformance.Maintainer.await;
import static dev.trine.conformance.Maintainer.sorted;
import static dev.trine.conformance.Maintainer.values;
import static dev.trine.conformance.Maintainer.want;
import static dev.trine.conformance.Maintainer.wantError;

import com.alibaba.nacos.api.config.model.ConfigBasicInfo;
import com.alibaba.nacos.api.config.model.ConfigCloneInfo;
import com.alibaba.nacos.api.config.model.ConfigDetailInfo;
import com.alibaba.nacos.api.config.model.ConfigGrayInfo;
import com.alibaba.nacos.api.config.model.ConfigHistoryBasicInfo;
import com.alibaba.nacos.api.config.model.ConfigHistoryDetailInfo;
import com.alibaba.nacos.api.config.model.SameConfigPolicy;
import com.alibaba.nacos.api.model.Page;
import com.alibaba.nacos.common.utils.MD5Utils;
import com.alibaba.nacos.maintainer.client.config.ConfigMaintainerService;
import java.util.List;
import java.util.Map;

/** Steps about configs. */
record ConfigSteps(ConfigMaintainerService writer, ConfigMaintainerService reader) {

    private static final String CONTENT = "greeting: \"你好\" & more\r\nlimit: 100%\n";

    void configs() throws Exception {
        want(writer.publishConfig("app.yaml", GROUP, PUBLIC, CONTENT, "shop", "alice", "red", "first", "yaml"), true);
        ConfigDetailInfo found = reader.getConfig("app.yaml", GROUP);
        want(values(found.getNamespaceId(), found.getGroupName(), found.getDataId()), values(PUBLIC, GROUP, "app.yaml"));
        want(values(found.getContent(), found.getMd5()), values(CONTENT, MD5Utils.md5Hex(CONTENT, "UTF-8")));
        want(values(found.getAppName(), found.getConfigTags(), found.getDesc(), found.getType()), values("shop", "red", "first", "yaml"));
        want(found.getCreateTime() > 0 && found.getModifyTime() >= found.getCreateTime(), true);

        want(writer.updateConfigMetadata("app.yaml", GROUP, PUBLIC, "second", "blue,green"), true);
        found = reader.getConfig("app.yaml", GROUP);
        want(values(found.getContent(), found.getConfigTags(), found.getDesc()), values(CONTENT, "blue,green", "second"));
        want(writer.deleteConfig("app.yaml", GROUP), true);
        wantError(404, "", () -> reader.getConfig("app.yaml", GROUP));

        writer.publishConfig("by-id-1", GROUP, "a");
        writer.publishConfig("by-id-2", GROUP, "a");
        want(writer.deleteConfigs(List.of(id("by-id-1"), id("by-id-2"))), true);
        await(() -> reader.searchConfigs("by-id", GROUP, PUBLIC).getTotalCount(), 0);
    }

    void search() throws Exception {
        String space = Suite.name("search");
        writer.createNamespace(space, space, "");
        writer.publishConfig("db.yaml", GROUP, space, "host: north", "shop", null, "red", null, "yaml");
        writer.publishConfig("db.json", GROUP, space, "{}", "desk", null, "blue", null, "json");
        writer.publishConfig("web.yaml", "other", space, "host: south", "shop", null, null, null, "yaml");
        List<String> all = List.of("db.json", "db.yaml", "web.yaml");
        await(() -> dataIds(reader.listConfigs(space)), all);
        want(sorted(reader.getConfigListByNamespace(space), ConfigBasicInfo::getDataId), all);
        want(dataIds(reader.listConfigs("db", GROUP, space)), List.of());
        want(dataIds(reader.listConfigs("db.json", GROUP, space)), List.of("db.json"));
        want(dataIds(reader.listConfigs("", "", space, "yaml")), List.of("db.yaml", "web.yaml"));
        want(dataIds(reader.listConfigs("", "", space, "", "red", "")), List.of("db.yaml"));
        want(dataIds(reader.listConfigs("", "", space, "", "", "desk")), List.of("db.json"));
        want(dataIds(reader.searchConfigs("db", "", space)), List.of("db.json", "db.yaml"));
        want(dataIds(reader.searchConfigs("", "", space, "*south*", "")), List.of("web.yaml"));
        Page<ConfigBasicInfo> page = reader.listConfigs("", "", space, "", "", "", 2, 2);
        want(values(page.getTotalCount(), page.getPagesAvailable(), page.getPageNumber(), page.getPageItems().size()), values(3, 2, 2, 1));
    }

    void history() throws Exception {
        for (String content : List.of("one", "two", "three")) {
            writer.publishConfig("history", GROUP, content);
        }
        await(() -> reader.listConfigHistory("history", GROUP, PUBLIC, 1, 10).getTotalCount(), 3);
        List<ConfigHistoryBasicInfo> entries = reader.listConfigHistory("history", GROUP, PUBLIC, 1, 10).getPageItems();
        want(entries.stream().map(entry -> entry.getOpType().strip()).toList(), List.of("U", "U", "I"));
        // As in Nacos, the entry of an update has the content before it.
        ConfigHistoryDetailInfo newest = reader.getConfigHistoryInfo("history", GROUP, PUBLIC, entries.get(0).getId());
        want(values(newest.getContent(), newest.getPublishType()), values("two", "formal"));
        want(reader.getPreviousConfigHistoryInfo("history", GROUP, PUBLIC, id("history")).getContent(), "two");
    }

    void beta() throws Exception {
        writer.publishConfig("beta", GROUP, "stable");
        want(writer.publishBetaConfig("beta", GROUP, PUBLIC, "trial", null, null, null, null, "text", "10.0.0.1,10.0.0.2"), true);
        ConfigGrayInfo beta = reader.queryBeta("beta", GROUP);
        want(values(beta.getContent(), beta.getGrayName()), values("trial", "beta"));
        want(beta.getGrayRule().contains("10.0.0.1,10.0.0.2"), true);
        want(reader.getConfig("beta", GROUP).getContent(), "stable");
        want(writer.stopBeta("beta", GROUP), true);
        wantError(404, "", () -> reader.queryBeta("beta", GROUP));
    }

    void cloneConfigs() throws Exception {
        String space = Suite.name("clone");
        writer.createNamespace(space, space, "");
        writer.publishConfig("original", GROUP, "one");
        ConfigCloneInfo copy = new ConfigCloneInfo();
        copy.setConfigId(id("original"));
        copy.setTargetGroupName("copies");
        copy.setTargetDataId("copy");
        want(counts(space, copy, SameConfigPolicy.ABORT), values(1, 0));
        writer.publishConfig("original", GROUP, "two");
        want(counts(space, copy, SameConfigPolicy.SKIP), values(0, 1));
        want(reader.getConfig("copy", "copies", space).getContent(), "one");
        want(counts(space, copy, SameConfigPolicy.OVERWRITE), values(1, 0));
        want(reader.getConfig("copy", "copies", space).getContent(), "two");
    }

    /** Clones a config. Returns the numbers of written and of skipped configs. */
    private List<Object> counts(String space, ConfigCloneInfo copy, SameConfigPolicy policy) throws Exception {
        Map<String, Object> result = writer.cloneConfig(space, List.of(copy), "alice", policy);
        return values(result.get("succCount"), result.get("skipCount"));
    }

    private Long id(String dataId) throws Exception {
        return writer.getConfig(dataId, GROUP).getId();
    }

    private static List<String> dataIds(Page<ConfigBasicInfo> page) {
        return sorted(page.getPageItems(), ConfigBasicInfo::getDataId);
    }
}
