"""Registers an instance of the service greeter, and prints its instances and its config whenever they change."""

import asyncio
import os

from v2.nacos import (
    ClientConfigBuilder,
    ConfigParam,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
    SubscribeServiceParam,
    TLSConfig,
)


def settings():
    servers = os.getenv("NACOS_SERVERS", "127.0.0.1:8848,127.0.0.1:8858,127.0.0.1:8868")
    builder = ClientConfigBuilder().load_cache_at_start(False)
    if user := os.getenv("APP_USER"):
        builder.username(user).password(os.environ["APP_PASSWORD"])
    if ca := os.getenv("CA_FILE"):
        servers = ",".join(f"https://{server}" for server in servers.split(","))
        # The SDK needs a client certificate even if the server asks for none.
        builder.tls_config(TLSConfig(enabled=True, ca_file=ca, cert_file="client.crt", key_file="client.key"))
    return builder.server_address(servers).build()


async def print_instances(instances):
    print("instances:", *(f"{instance.ip}:{instance.port}" for instance in instances))


async def print_config(_namespace, _group, _data_id, content):
    print("config:", content)


async def main():
    naming = await NacosNamingService.create_naming_service(settings())
    await naming.register_instance(RegisterInstanceParam(service_name="greeter", ip="127.0.0.1", port=9002))
    await naming.subscribe(SubscribeServiceParam(service_name="greeter", subscribe_callback=print_instances))

    configs = await NacosConfigService.create_config_service(settings())
    print("config:", await configs.get_config(ConfigParam(data_id="greeting.txt", group="DEFAULT_GROUP")))
    await configs.add_listener("greeting.txt", "DEFAULT_GROUP", print_config)

    # The instance is removed when the process ends and its connection closes.
    await asyncio.Event().wait()


asyncio.run(main())
