"""An application with the official SDK. Listens to a config and a service of the same name, and registers there.

Prints each service list and config that it receives as a line of JSON.
Arguments: server, namespace, group, name, own address.
"""

import asyncio
import json
import os
import sys

from v2.nacos import (
    ClientConfigBuilder,
    NacosConfigService,
    NacosNamingService,
    RegisterInstanceParam,
    SubscribeServiceParam,
)


async def show(instances) -> None:
    print(json.dumps([f"{instance.ip}:{instance.port}" for instance in instances]), flush=True)


async def show_config(_namespace, _group, _data_id, content) -> None:
    print(json.dumps(content), flush=True)


async def main(server: str, namespace: str, group: str, name: str, address: str = "") -> None:
    scratch = os.environ["SCRATCH"]
    login = ClientConfigBuilder().username("nacos").password(os.environ["PASSWORD"])
    paths = login.cache_dir(scratch).log_dir(scratch).load_cache_at_start(False)
    settings = paths.server_address(server).namespace_id(namespace).build()
    settings.update_cache_when_empty = True
    configs = await NacosConfigService.create_config_service(settings)
    await configs.add_listener(name, group, show_config)
    naming = await NacosNamingService.create_naming_service(settings)
    if address:
        ip, port = address.split(":")
        instance = {"ip": ip, "port": int(port), "metadata": {name: name}}
        await naming.register_instance(RegisterInstanceParam(service_name=name, group_name=group, **instance))
    await naming.subscribe(SubscribeServiceParam(service_name=name, group_name=group, subscribe_callback=show))
    await asyncio.Event().wait()


asyncio.run(main(*sys.argv[1:]))
