// Registers an instance of the service greeter, and prints its instances and its config whenever they change.
import { NacosConfigClient, NacosNamingClient } from "nacos";
import urllib from "urllib";

const servers = (process.env.NACOS_SERVERS ?? "127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868").split(",");
const settings = {
  username: process.env.APP_USER,
  password: process.env.APP_PASSWORD,
  // Node.js reads the CA itself, from NODE_EXTRA_CA_CERTS.
  ssl: Boolean(process.env.CA_FILE),
};
// The SDK's errors can quote the whole request, including the password.
function report(error) {
  console.error("nacos:", String(error).replace(/password.*/s, "…"));
}
const logger = { debug() {}, info() {}, warn: report, error: report };

const naming = new NacosNamingClient({ ...settings, serverList: servers, namespace: "public", logger });
naming.on("error", report);
await naming.ready();
const instance = { ip: "127.0.0.1", port: 9003 };
await naming.registerInstance("greeter", instance);
naming.subscribe("greeter", (instances) => {
  console.log("instances:", ...instances.map(({ ip, port }) => `${ip}:${port}`));
});

// By default, the config client accepts any certificate.
const httpclient = { request: (url, options) => urllib.request(url, { ...options, rejectUnauthorized: true }) };
// A plain NacosConfigClient would share one connection, and its login, with other processes on this machine.
const configs = new NacosConfigClient.DataClient({ ...settings, serverAddr: servers, httpclient });
configs.on("error", report);
await configs.ready();
configs.subscribe({ dataId: "greeting.txt", group: "DEFAULT_GROUP" }, (content) => {
  console.log("config:", content);
});

// Without this, the instance stays listed until its heartbeats time out.
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, async () => {
    await naming.deregisterInstance("greeter", instance);
    process.exit();
  });
}
