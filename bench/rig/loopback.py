"""Probes the socket alone: one thread sends over loopback, and another one discards what arrives. The figures include Python's own work."""
import os
import socket
import ssl
import time
from concurrent.futures import ThreadPoolExecutor

from brokers import OURS
from secure import certificate

from rig.common import Table

SECONDS = 2
BLOCK_BYTES = 96 << 10  # About one request of the row produce6.


def send(port: int, pem: str | None) -> float:
    """Returns the CPU seconds of the sender."""
    connection = socket.create_connection(("127.0.0.1", port))
    if pem:
        connection = ssl.create_default_context(cafile=pem).wrap_socket(connection, server_hostname="127.0.0.1")
    block, end, cpu = os.urandom(BLOCK_BYTES), time.monotonic() + SECONDS, time.thread_time()
    with connection:
        while time.monotonic() < end:
            connection.sendall(block)
    return time.thread_time() - cpu


def receive(listener: socket.socket, pem: str | None) -> tuple[float, float, float]:
    """Returns the GB that arrived, the seconds, and the CPU seconds of the receiver."""
    connection = listener.accept()[0]
    if pem:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(pem)
        context.num_tickets = 0  # The sender reads nothing. If it closes with unread tickets, the connection is reset.
        connection = context.wrap_socket(connection, server_side=True)
    buffer, total, began, cpu = bytearray(1 << 20), 0, time.monotonic(), time.thread_time()
    with connection:
        while size := connection.recv_into(buffer):
            total += size
    return total / 1e9, time.monotonic() - began, time.thread_time() - cpu


def measure(work: str, table: Table) -> None:
    for label, pem in (("the socket alone", None), ("the socket alone, with TLS", certificate(os.path.join(work, "loopback")))):
        with ThreadPoolExecutor() as pool, socket.create_server(("127.0.0.1", 0)) as listener:
            sender = pool.submit(send, listener.getsockname()[1], pem)
            gigabytes, seconds, cpu = receive(listener, pem)
        table.add(label, "MB/s", OURS, gigabytes * 1000 / seconds)
        table.add(f"{label}: CPU of the receiver", "s/GB", OURS, cpu / gigabytes)
        table.add(f"{label}: CPU of the sender", "s/GB", OURS, sender.result() / gigabytes)
