"""TCP ports for servers that must know their port before they start. `testkit::reserve_ports` works the same way."""

import contextlib
import socket

BUS_PORT_OFFSET = 10_000
# Leaves room for the cluster bus below the ports that Linux gives to outgoing connections.
CANDIDATES = range(10_000, 20_000)

_reservations = []


def reserve_ports(offsets):
    """Reserves `port + offset` for each offset until this process ends, and returns `port`."""
    for port in CANDIDATES:
        with contextlib.suppress(OSError), contextlib.ExitStack() as sockets:
            for offset in offsets:
                reservation = sockets.enter_context(socket.socket())
                # Binding without SO_REUSEADDR fails on another reservation, and setting it then admits the server.
                reservation.bind(("0.0.0.0", port + offset))
                reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            _reservations.append(sockets.pop_all())
            return port
    raise OSError(f"no port in {CANDIDATES} is free at the offsets {offsets}")


def reserve_port(count=1):
    """Reserves `count` successive ports and their cluster bus ports, and returns the first."""
    return reserve_ports([*range(count), *range(BUS_PORT_OFFSET, BUS_PORT_OFFSET + count)])
