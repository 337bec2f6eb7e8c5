"""Reads from /metrics how much the nodes of Chronik allocate, and what their garbage collections cost."""
import contextlib
import http.client
import re
import statistics
from typing import NamedTuple

from brokers import Broker

from rig.common import Report, Table


class Garbage(NamedTuple):
    """The mean of the nodes, since their start."""

    allocated_bytes: float
    full_collections: float
    paused_seconds: float


def metrics(node: Broker) -> str:
    host, kafka_port = node.address
    with contextlib.closing(http.client.HTTPConnection(host, kafka_port + 1, timeout=30)) as connection:
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()


def count(nodes: list[Broker]) -> Garbage:
    pages = "\n".join(map(metrics, nodes))

    def mean(name: str) -> float:
        return statistics.mean(float(value) for value in re.findall(rf"^{name} (\S+)", pages, re.MULTILINE))

    return Garbage(mean(r"dotnet_gc_heap_total_allocated\S*"), mean(r"dotnet_gc_collections\S*gen2\S*"), mean(r"dotnet_gc_pause_time\S*"))


def add(table: Table, label: str, nodes: list[Broker], before: Garbage, report: Report) -> None:
    """Adds the garbage of the load that has just ended."""
    if report.get("mb"):
        after, name = count(nodes), nodes[0].name
        allocated = (after.allocated_bytes - before.allocated_bytes) / (report["mb"] * 1e6)
        collections = (after.full_collections - before.full_collections) * 8 / report["wall_s"]
        table.add(f"{label}: a node allocates", "bytes for each produced byte", name, allocated, absolute=("<=", 0.1))
        table.add(f"{label}: a node runs", "full collections in 8 s", name, collections, absolute=("<=", 1))
