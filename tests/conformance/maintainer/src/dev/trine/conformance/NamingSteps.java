package dev.trine.conformance;

import static dev.trine.conformance.Maintainer.GROUP;
import static dev.trine.conformance.Maintainer.PUBLIC;
import static dev.trine.conformance.Maintainer.await;
import static dev.trine.conformance.Maintainer.sorted;
import static dev.trine.conformance.Maintainer.values;
import static dev.trine.conformance.Maintainer.want;
import static dev.trine.conformance.Maintainer.wantError;

import com.alibaba.nacos.api.naming.pojo.Instance;
import com.alibaba.nacos.api.naming.pojo.Service;
import com.alibaba.nacos.api.naming.pojo.healthcheck.AbstractHealthChecker;
import com.alibaba.nacos.api.naming.pojo.healthcheck.impl.Http;
import com.alibaba.nacos.api.naming.pojo.maintainer.ClusterInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.ServiceDetailInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.ServiceView;
import com.alibaba.nacos.api.selector.NoneSelector;
import com.alibaba.nacos.maintainer.client.naming.NamingMaintainerService;
import java.util.List;
import java.util.Map;

/** Steps about services and instances. */
record NamingSteps(NamingMaintainerService writer, NamingMaintainerService reader) {

    private static final String CLUSTER = "DEFAULT";

    void services() throws Exception {
        want(writer.createService(PUBLIC, GROUP, "empty", false, 0.5f), "ok");
        await(() -> fields(reader.getServiceDetail(GROUP, "empty")), values("empty", GROUP, 0.5f, Map.of(), false));
        wantError(400, "21007", () -> writer.createService(GROUP, "empty"));
        want(writer.updateService(GROUP, "empty", Map.of("team", "蓝"), 0.25f, new NoneSelector()), "ok");
        await(() -> fields(reader.getServiceDetail(GROUP, "empty")), values("empty", GROUP, 0.25f, Map.of("team", "蓝"), false));

        Service used = service("used", true);
        writer.registerInstance(used, instance(1, true));
        await(() -> sorted(reader.listServices(PUBLIC, GROUP, "", false, 1, 10).getPageItems(), ServiceView::getName), List.of("empty", "used"));
        List<ServiceView> views = reader.listServices(PUBLIC, GROUP, "", true, 1, 10).getPageItems();
        want(sorted(views, view -> view.getName() + " " + view.getIpCount() + " " + view.getHealthyInstanceCount()), List.of("used 1 1"));
        ServiceDetailInfo detail = reader.listServicesWithDetail(PUBLIC, GROUP, "used").getPageItems().get(0);
        want(sorted(detail.getClusterMap().get(CLUSTER).getHosts(), Instance::toInetAddr), List.of("127.0.0.1:1"));

        wantError(400, "21009", () -> writer.removeService(used));
        want(writer.removeService(GROUP, "empty"), "ok");
        wantError(400, "21008", () -> writer.getServiceDetail(GROUP, "empty"));
    }

    void instances() throws Exception {
        for (boolean ephemeral : List.of(true, false)) {
            Service service = service("instances-" + ephemeral, ephemeral);
            Instance instance = instance(1, ephemeral);
            instance.setWeight(2);
            instance.setMetadata(Map.of("zone", "北"));
            want(writer.registerInstance(service, instance), "ok");
            await(() -> fields(reader.getInstanceDetail(service, instance)), values(2.0, Map.of("zone", "北"), ephemeral));

            instance.setWeight(3);
            instance.setMetadata(Map.of("rack", "1"));
            want(writer.updateInstance(service, instance), "ok");
            await(() -> reader.getInstanceDetail(service, instance).getWeight(), 3.0);
            instance.setWeight(4);
            instance.setMetadata(Map.of("row", "2"));
            want(writer.partialUpdateInstance(service, instance), "ok");
            await(() -> reader.getInstanceDetail(service, instance).getWeight(), 4.0);
            want(reader.getInstanceDetail(service, instance).getMetadata().get("row"), "2");

            writer.registerInstance(service, instance(2, ephemeral));
            await(() -> addresses(service, false), List.of("127.0.0.1:1", "127.0.0.1:2"));
            want(writer.deregisterInstance(service, instance), "ok");
            await(() -> addresses(service, false), List.of("127.0.0.1:2"));
            wantError(404, "", () -> reader.getInstanceDetail(service, instance));
        }
    }

    void metadata() throws Exception {
        for (boolean ephemeral : List.of(true, false)) {
            Service service = service("metadata-" + ephemeral, ephemeral);
            List<Instance> chosen = List.of(instance(1, ephemeral), instance(2, ephemeral));
            for (int port = 1; port <= 3; port++) {
                writer.registerInstance(service, instance(port, ephemeral));
            }
            await(() -> writer.listInstances(service, CLUSTER, false).size(), 3);
            want(writer.batchUpdateInstanceMetadata(service, chosen, Map.of("zone", "a")).getUpdated().size(), 2);
            await(() -> zones(service), List.of("1 a", "2 a", "3 null"));
            await(() -> writer.getInstanceDetail(service, chosen.get(0)).getMetadata(), Map.of("zone", "a"));
            want(writer.batchDeleteInstanceMetadata(service, chosen.subList(0, 1), Map.of("zone", "a")).getUpdated().size(), 1);
            await(() -> zones(service), List.of("1 null", "2 a", "3 null"));
        }
    }

    void health() throws Exception {
        Service service = service("health", false);
        writer.createService(service);
        ClusterInfo cluster = new ClusterInfo();
        cluster.setClusterName(CLUSTER);
        cluster.setHealthChecker(new AbstractHealthChecker.None());
        want(writer.updateCluster(service, cluster), "ok");
        Instance instance = instance(1, false);
        writer.registerInstance(service, instance);
        for (boolean healthy : List.of(false, true)) {
            instance.setHealthy(healthy);
            want(writer.updateInstanceHealthStatus(service, instance), "ok");
            await(() -> reader.getInstanceDetail(service, instance).isHealthy(), healthy);
            want(addresses(service, true), healthy ? List.of("127.0.0.1:1") : List.of());
        }

        Http checker = new Http();
        checker.setPath("/health");
        cluster.setHealthChecker(checker);
        cluster.setHealthyCheckPort(2);
        cluster.setUseInstancePortForCheck(false);
        cluster.setMetadata(Map.of("room", "7"));
        writer.updateCluster(service, cluster);
        await(() -> fields(reader.getServiceDetail(service).getClusterMap().get(CLUSTER)), fields(cluster));
        wantError(400, "", () -> writer.updateInstanceHealthStatus(service, instance));
    }

    private static Service service(String name, boolean ephemeral) {
        Service service = new Service();
        service.setGroupName(GROUP);
        service.setName(name);
        service.setEphemeral(ephemeral);
        return service;
    }

    private static Instance instance(int port, boolean ephemeral) {
        Instance instance = new Instance();
        instance.setIp("127.0.0.1");
        instance.setPort(port);
        instance.setEphemeral(ephemeral);
        return instance;
    }

    private List<String> addresses(Service service, boolean healthyOnly) throws Exception {
        return sorted(reader.listInstances(service, CLUSTER, healthyOnly), Instance::toInetAddr);
    }

    private List<String> zones(Service service) throws Exception {
        return sorted(reader.listInstances(service, CLUSTER, false), each -> each.getPort() + " " + each.getMetadata().get("zone"));
    }

    private static List<Object> fields(ServiceDetailInfo service) {
        return values(service.getServiceName(), service.getGroupName(), service.getProtectThreshold(), service.getMetadata(), service.isEphemeral());
    }

    private static List<Object> fields(Instance instance) {
        return values(instance.getWeight(), instance.getMetadata(), instance.isEphemeral());
    }

    private static List<Object> fields(ClusterInfo cluster) {
        return values(cluster.getHealthChecker(), cluster.getHealthyCheckPort(), cluster.isUseInstancePortForCheck(), cluster.getMetadata());
    }
}
