"""A provider with the Python SDK's default settings. It makes no calls. README.md describes its input."""

import asyncio
import os
import sys

from v2.nacos import ClientConfigBuilder, DeregisterInstanceParam, NacosException, NacosNamingService, RegisterInstanceParam

PORT = 9000
REGISTER_ATTEMPTS = 200
RETRY_S = 0.5


def serve(_: asyncio.StreamReader, caller: asyncio.StreamWriter) -> None:
    caller.write(b"!")
    caller.close()


async def register(naming: NacosNamingService, instance: RegisterInstanceParam) -> None:
    """Retries, because the SDK rejects requests while it is still connecting."""
    for _ in range(REGISTER_ATTEMPTS - 1):
        try:
            await naming.register_instance(instance)
            return
        except NacosException:
            await asyncio.sleep(RETRY_S)
    await naming.register_instance(instance)


async def main() -> None:
    ip = os.environ["APP_IP"]
    enabled = os.environ["APP_ENABLED"] == "true"
    listener = await asyncio.start_server(serve, ip, PORT)

    servers = ",".join(f"{host}:8848" for host in os.environ["APP_SERVERS"].split(","))
    settings = ClientConfigBuilder().server_address(servers).log_dir(os.getcwd()).cache_dir("cache").build()
    naming = await NacosNamingService.create_naming_service(settings)
    for service in [os.environ["APP_NAME"], "shared"]:
        await register(naming, RegisterInstanceParam(service_name=service, ip=ip, port=PORT, enabled=enabled))

    await asyncio.to_thread(sys.stdin.readline)
    await naming.deregister_instance(DeregisterInstanceParam(service_name="shared", ip=ip, port=PORT))
    await listener.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
