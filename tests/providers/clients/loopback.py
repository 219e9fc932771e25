"""Keeps the programs of this folder from reaching any other machine."""

import sys
from typing import Any


def only_loopback(event: str, arguments: tuple[Any, ...]) -> None:
    """Stops a client that falls back to its real API or metadata service."""
    if event in ("socket.getaddrinfo", "socket.gethostbyname"):
        host = arguments[0]
    elif event in ("socket.connect", "socket.sendto"):
        host = arguments[1][0]
    else:
        return
    if host != "127.0.0.1":
        sys.exit(f"a client tried to reach {host}")
