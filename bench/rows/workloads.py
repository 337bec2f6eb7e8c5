"""The rows of `run` with loads that short benchmarks leave out: keyed records, many producers, retention, and consumers beside a producer."""
import os
import time
from argparse import Namespace
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from brokers import Broker, evict, in_turn
from rig.common import Report, Table, progress
from rig.contestants import names, running
from rig.warm_up import delete_topic, warm_up

ROWS = ["keyed", "producers", "retention", "following", "lagging", "backlog"]
REQUEST_BYTES = 6 * 16 * 1033  # With the defaults of the load generator.
LAG_SECONDS = 30


def measure(options: Namespace, rows: list[str], home: str | None, work: str, table: Table) -> None:
    for row, run in zip(ROWS, (keyed, producers, retention, following, lagging, backlog), strict=True):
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


def following(options: Namespace, brokers: list[Broker], table: Table) -> None:
    label = "a producer at full speed, and twelve consumers at the end"

    def both(broker: Broker, _: str, *flags: object) -> Report:
        broker.load("produce", *flags, "--requests", 1)
        with ThreadPoolExecutor() as pool:
            producer = pool.submit(broker.load, "produce", *flags)
            report: Report = broker.load("fetch", *flags, "--follow", "--conns", 12)
        producer.result()
        return report

    for broker in brokers:
        warm_up(options, broker, loads=[partial(both, broker)])
    for broker in turns(options, brokers, label):
        report = both(broker, "produce", "--topic", "followed", "--seconds", options.seconds)
        table.add(f"{label}: all consumers", "MB/s", broker.name, report.get("mb_s"))
        table.add(f"{label}: broker CPU for what they read", "s/GB", broker.name, report.get("broker_cpu_s_per_gb"))


def lagging(options: Namespace, brokers: list[Broker], table: Table) -> None:
    label = f"a consumer catches up with {LAG_SECONDS} s of 40 MB/s"
    for broker in brokers:
        warm_up(options, broker)
        broker.load("produce", "--topic", "warm", "--seconds", 2)
        broker.load("fetch", "--topic", "warm")
    for broker in turns(options, brokers, label):
        topic = f"lag-{time.monotonic_ns()}"  # A second read would find even those records in the page cache that the first has not.
        broker.load("produce", "--topic", topic, "--rate", 40_000, "--seconds", LAG_SECONDS)
        table.add(label, "MB/s", broker.name, broker.load("fetch", "--topic", topic, "--seconds", 600).get("mb_s"))
        delete_topic(broker, topic)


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
