"""The rows of `run` with loads that short benchmarks leave out: keyed records, many producers, retention and a backlog."""
import os
from argparse import Namespace
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from brokers import Broker, evict, in_turn
from rig.common import Table, progress
from rig.contestants import names, running
from rig.warm_up import warm_up

ROWS = ["keyed", "producers", "retention", "backlog"]
REQUEST_BYTES = 6 * 16 * 1033  # With the defaults of the load generator.


def measure(options: Namespace, rows: list[str], home: str | None, work: str, table: Table) -> None:
    for row, run in zip(ROWS, (keyed, producers, retention, backlog), strict=True):
        if row in rows:
            progress(f"{row}: starting")
            with running(options, home, work, names(options, home)) as brokers:
                run(options, brokers, table)


def turns(options: Namespace, brokers: list[Broker], text: str) -> Iterator[Broker]:
    for turn in range(options.rounds):
        progress(f"{text} ({turn + 1} of {options.rounds})")
        yield from in_turn(brokers, turn)


def keyed(options: Namespace, brokers: list[Broker], table: Table) -> None:
    label = "keyed: 100 partitions, 4 connections, 1 record in a batch"
    throughput(options, brokers, table, label, "--partitions", 100, "--conns", 4, "--batch", 1)


def producers(options: Namespace, brokers: list[Broker], table: Table) -> None:
    label = "many producers: 48 partitions, 8 connections"
    throughput(options, brokers, table, label, "--partitions", 48, "--conns", 8, "--batch", 16)


def throughput(options: Namespace, brokers: list[Broker], table: Table, label: str, *shape: object) -> None:
    produce = ("produce", "--topic", "wide", *shape)
    for broker in brokers:
        warm_up(options, broker, *shape)
        broker.load(*produce, "--requests", 1)  # The CPU time for creating the topic belongs to no turn.
    for broker in turns(options, brokers, label):
        report = broker.load(*produce, "--seconds", options.seconds)
        table.add(label, "MB/s", broker.name, report.get("mb_s"))
        table.add(f"{label}: broker CPU", "s/GB", broker.name, report.get("broker_cpu_s_per_gb"))
        table.add(f"{label}: ack p99", "ms", broker.name, report.get("p99_ms"))


def retention(options: Namespace, brokers: list[Broker], table: Table) -> None:
    label = "40 MB/s while retention deletes segments"
    shape = ("--partitions", 12, "--config", f"retention.bytes={32 << 20}", "--config", f"segment.bytes={16 << 20}")
    for broker in brokers:
        warm_up(options, broker, *shape)
    for broker in turns(options, brokers, label):
        report = broker.load("produce", "--topic", "short", *shape, "--rate", 40_000, "--seconds", options.retention_seconds)
        table.add(f"{label}: ack p99", "ms", broker.name, report.get("p99_ms"), cache=("<=", 1))
        table.add(f"{label}: ack p99.9", "ms", broker.name, report.get("p999_ms"))


def backlog(options: Namespace, brokers: list[Broker], table: Table) -> None:
    label = f"20 MB/s while {options.backlog_gb:g} GB are read from the disk"
    read, produce = ("fetch", "--topic", "old", "--seconds", 600), ("produce", "--topic", "new", "--rate", 20_000)
    seconds: dict[str, float] = {}
    for broker in brokers:
        warm_up(options, broker)
        broker.load("produce", "--topic", "old", "--seconds", 600, "--requests", int(options.backlog_gb * 1e9 / REQUEST_BYTES))
        broker.load(*produce, "--requests", 1)
        broker.load(*read)  # Warms the code that reads.
        os.sync()
        evict(broker.folder)
        # The producer runs for as long as the reader needs alone. In a longer run, requests after the reader's end would lower the p99.
        seconds[broker.name] = broker.load(*read).get("wall_s", options.seconds)
    for broker in turns(options, brokers, label):
        evict(broker.folder)
        with ThreadPoolExecutor() as pool:
            reader = pool.submit(broker.load, *read)
            report = broker.load(*produce, "--seconds", seconds[broker.name])
        table.add(f"{label}: ack p99", "ms", broker.name, report.get("p99_ms"))
        table.add(f"{label}: the reader", "MB/s", broker.name, reader.result().get("mb_s"))
