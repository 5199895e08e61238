package dev.trine.conformance;

import static dev.trine.conformance.Maintainer.GROUP;
import static dev.trine.conformance.Maintainer.PUBLIC;
import static dev.trine.conformance.Maintainer.await;
import static dev.trine.conformance.Maintainer.sorted;
import static dev.trine.conformance.Maintainer.values;
import static dev.trine.conformance.Maintainer.want;
import static dev.trine.conformance.Maintainer.wantError;

import com.alibaba.nacos.api.config.model.ConfigListenerInfo;
import com.alibaba.nacos.api.model.response.ConnectionInfo;
import com.alibaba.nacos.api.model.response.ConnectionMetaInfo;
import com.alibaba.nacos.api.model.response.ServerLoaderMetric;
import com.alibaba.nacos.api.model.response.ServerLoaderMetrics;
import com.alibaba.nacos.api.naming.pojo.maintainer.ClientPublisherInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.ClientServiceInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.ClientSubscriberInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.ClientSummaryInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.MetricsInfo;
import com.alibaba.nacos.api.naming.pojo.maintainer.SubscriberInfo;
import com.alibaba.nacos.maintainer.client.naming.NamingMaintainerService;
import dev.trine.conformance.Maintainer.Client;
import java.time.Duration;
import java.util.List;

/** Steps about a running {@link Application}, which is connected to the first node. The first step starts it. */
final class ClientSteps {

    private static final String NAME = Application.NAME;

    private static final Duration START_TIME = Duration.ofSeconds(60);

    private final Client first;

    private final Client second;

    /** Referenced because the application ends when its input is closed. */
    private Process application;

    ClientSteps(Client first, Client second) {
        this.first = first;
        this.second = second;
    }

    void clients() throws Exception {
        first.config().publishConfig(NAME, GROUP, "content");
        application = Application.start(GROUP);
        Suite.await(START_TIME, () -> want(second.naming().listInstances(GROUP, NAME, "", true).size(), 1));
        NamingMaintainerService naming = first.naming();
        String id = clientId();
        ClientSummaryInfo client = naming.getClientDetail(id);
        want(values(client.getClientId(), client.isEphemeral(), client.getConnectType(), client.getAppName()), values(id, true, "GRPC", NAME));
        wantError(404, "", () -> naming.getClientDetail("absent"));

        ClientServiceInfo published = naming.getPublishedServiceList(id).get(0);
        ClientPublisherInfo instance = published.getPublisherInfo();
        want(values(published.getGroupName(), published.getServiceName()), values(GROUP, NAME));
        want(values(instance.getIp(), instance.getPort()), values(Application.IP, Application.PORT));
        want(sorted(naming.getSubscribeServiceList(id), ClientServiceInfo::getServiceName), List.of(NAME));
        List<SubscriberInfo> subscribers = second.naming().getSubscribers(PUBLIC, GROUP, NAME, 1, 10, true).getPageItems();
        want(sorted(subscribers, SubscriberInfo::getAppName), List.of(NAME));
        SubscriberInfo subscriber = subscribers.get(0);
        want(sorted(naming.getSubscribeClientList(PUBLIC, GROUP, NAME, subscriber.getIp(), subscriber.getPort()),
                ClientSubscriberInfo::getClientId), List.of(id));

        want(naming.getMetrics(true).getStatus(), "UP");
        MetricsInfo metrics = naming.getMetrics(false);
        want(metrics.getInstanceCount() >= 1 && metrics.getSubscribeCount() >= 1 && metrics.getConnectionBasedClientCount() >= 1, true);
    }

    void listeners() throws Exception {
        String md5 = first.config().getConfig(NAME, GROUP).getMd5();
        await(() -> List.copyOf(second.config().getListeners(NAME, GROUP).getListenersStatus().values()), List.of(md5));
        String ip = second.config().getListeners(NAME, GROUP).getListenersStatus().keySet().iterator().next();
        ConfigListenerInfo byIp = first.config().getAllSubClientConfigByIp(ip, true, PUBLIC, true);
        want(values(byIp.getQueryType(), byIp.getListenersStatus().get(NAME + "+" + GROUP + "+" + PUBLIC)), values("ip", md5));
    }

    void connections() throws Exception {
        NamingMaintainerService core = first.naming();
        // The application has one connection for configs and one for services.
        await(() -> connectionIds().size(), 2);
        await(() -> second.naming().getClusterLoaderMetrics().getTotal() >= 2, true);
        ServerLoaderMetrics load = second.naming().getClusterLoaderMetrics();
        want(sorted(load.getDetail(), ServerLoaderMetric::getAddress), CoreSteps.nodes());

        List<String> before = connectionIds();
        core.reloadSingleClient(before.get(0), Suite.address());
        awaitKept(before, 1);
        want(connectionIds().contains(before.get(1)), true);
        before = connectionIds();
        core.reloadConnectionCount(1, Suite.address());
        awaitKept(before, 1);
        core.smartReloadCluster("0.1");
        application.destroy();
    }

    /** Waits until the application has two connections, of which this many are old ones. */
    private void awaitKept(List<String> old, long kept) throws Exception {
        await(() -> {
            List<String> ids = connectionIds();
            return values(ids.size(), ids.stream().filter(old::contains).count());
        }, values(2, kept));
    }

    private List<String> connectionIds() throws Exception {
        return first.naming().getCurrentClients().values().stream().map(ConnectionInfo::getMetaInfo)
                .filter(connection -> NAME.equals(connection.getAppName())).map(ConnectionMetaInfo::getConnectionId).toList();
    }

    /** Id of the application in the registry. */
    private String clientId() throws Exception {
        List<ClientPublisherInfo> publishers = first.naming().getPublishedClientList(PUBLIC, GROUP, NAME, Application.IP, Application.PORT);
        want(publishers.size(), 1);
        return publishers.get(0).getClientId();
    }
}
