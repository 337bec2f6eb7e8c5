"""Starts single brokers that check retention every 2 s: our builds, and Kafka without fsync. Also sets up new clusters."""
import contextlib
import os
import shutil
import signal
from argparse import Namespace
from collections.abc import Iterator

from brokers import CACHE, FSYNC, Broker, builds, chronik, kafka_nodes
from cluster import NODES, Cluster, chronik_nodes


def names(options: Namespace, home: str | None) -> list[str]:
    return [*builds(options), *([CACHE] if home else [])]


@contextlib.contextmanager
def running(options: Namespace, home: str | None, work: str, chosen: list[str]) -> Iterator[list[Broker]]:
    """New brokers. Their data is removed afterwards, because the records of all rows together could fill the disk."""
    parent = os.path.join(work, "contestants")
    brokers: list[Broker] = []
    try:
        for at, name in enumerate(chosen):
            folder, port = os.path.join(parent, name), options.port + 2 * at
            if name == CACHE:
                broker = kafka_nodes(name, home, folder, port, 1, ["log.retention.check.interval.ms=2000"])[0]
            else:
                broker = chronik(options, folder, port, name)
                broker.command += ["--set", "chronik.retention-check-interval=2s"]
            brokers.append(broker)
            broker.start()
        yield brokers
    finally:
        for broker in brokers:
            broker.stop(signal.SIGKILL)
        shutil.rmtree(parent, ignore_errors=True)


@contextlib.contextmanager
def new_cluster(options: Namespace, home: str | None, work: str, name: str, size: int, place: int = 0) -> Iterator[Cluster]:
    """One node or three with default settings, not started yet. Clusters that run at the same time need different places."""
    folder, port = os.path.join(work, f"new-{name}"), options.port + 3 * NODES * place
    if name in (CACHE, FSYNC):
        settings = ["log.flush.interval.messages=1"] if name == FSYNC else []
        nodes = kafka_nodes(name, home, folder, port, size, settings, options.last if size > 1 else None)
    elif size == 1:
        nodes = [chronik(options, folder, port, name)]
    else:
        nodes = chronik_nodes(options, folder, port, name=name)
    try:
        yield Cluster(name, nodes)
    finally:
        for node in nodes:
            node.stop(signal.SIGKILL)
            shutil.rmtree(node.folder, ignore_errors=True)
        shutil.rmtree(folder, ignore_errors=True)
