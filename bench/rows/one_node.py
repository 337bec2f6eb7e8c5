"""The basic rows of `run`, on one node. They share their brokers, so that each is warmed up once."""
import os
import shutil
import signal
import statistics
import time
from argparse import Namespace
from collections.abc import Callable

import clients
from brokers import BASELINE, CACHE, FSYNC, Broker, chronik, evict, in_turn, kafka
from rig.common import Goal, Table, progress
from rig.warm_up import warm_up

ROWS = [
    "start", "produce6", "produce1", "produce-large", "small", "open", "e2e", "fetch", "readers", "cold", "clients", "connections",
    "partitions", "restart"]
FSYNC_ROWS = {"produce6", "produce1", "produce-large", "open", "e2e"}

Load = Callable[[Broker], None]


def measure(options: Namespace, rows: list[str], home: str | None, work: str, brokers: list[Broker], table: Table) -> None:
    brokers.append(chronik(options, os.path.join(work, "ours"), options.port))
    if home:
        brokers.append(kafka(CACHE, home, os.path.join(work, "kafka"), options.port + 2, False))
    if options.baseline:
        brokers.append(chronik(options, os.path.join(work, "baseline"), options.port + 6, BASELINE))
    pair = brokers[:]  # All but the Kafka with fsync.
    if home and FSYNC_ROWS & set(rows) and not options.no_fsync_kafka:
        brokers.append(kafka(FSYNC, home, os.path.join(work, "kafka-fsync"), options.port + 4, True))

    progress("starting")
    for turn in range(options.rounds if "start" in rows else 0):
        for broker in in_turn(pair, turn):
            table.add("start to ready", "s", broker.name, broker.start(), baseline=("<=", 1))
            if turn == options.rounds - 1:
                time.sleep(5)
                table.add("idle after start: memory", "MiB", broker.name, broker.memory(), baseline=("<=", 1))
            broker.stop()  # A broker that has just started still compiles, and would slow the start of the next one.
    for broker in brokers:
        broker.start()

    if {"produce6", "produce1", "produce-large", "small", "open", "e2e", "fetch", "clients"} & set(rows):
        for broker in brokers:
            warm_up(options, broker)
            broker.load("produce", "--topic", "six", "--seconds", 1)
            broker.load("produce", "--topic", "one", "--partitions", 1, "--seconds", 1)

    def turns(row: str, text: str, run: Load, among: list[Broker] | None = None) -> None:
        if row in rows:
            for turn in range(options.rounds):
                progress(f"{text} ({turn + 1} of {options.rounds})")
                for broker in in_turn(among or brokers, turn):
                    run(broker)

    def produce(topic: str, label: str, goal: float, fsync_goal: Goal = None, batch: int = 16) -> Load:
        def run(broker: Broker) -> None:
            r = broker.load("produce", "--topic", topic, "--batch", batch, "--seconds", options.seconds)
            table.add(label, "MB/s", broker.name, r.get("mb_s"), cache=(">=", goal), fsync=fsync_goal)
            table.add(label + ": broker CPU", "s/GB", broker.name, r.get("broker_cpu_s_per_gb"))
            table.add(label + ": ack p99", "ms", broker.name, r.get("p99_ms"))
        return run

    def small(broker: Broker) -> None:
        shape = ("--record-size", 100, "--batch", 1, "--conns", 100, "--partitions", 1)
        r = broker.load("produce", "--topic", "small", *shape, "--seconds", options.seconds)
        table.add("one record of 100 B in a request, 100 connections", "records/s", broker.name, r.get("records_s"), cache=(">=", 6))

    def readers(broker: Broker) -> None:
        r = broker.load("fetch", "--topic", "shared", "--conns", 20, "--seconds", 60)
        table.add("20 readers of one topic", "MB/s", broker.name, r.get("mb_s"), cache=(">=", 1.3))

    def cold(broker: Broker) -> None:
        evict(broker.folder)
        r = broker.load("fetch", "--topic", "read", "--seconds", 60)
        table.add("fetch from the disk", "MB/s", broker.name, r.get("mb_s"), cache=(">=", 1.5))

    def real_clients(broker: Broker) -> None:
        speeds = clients.measure(home, work, broker, f"clients{time.monotonic_ns()}")
        for label, speed in speeds.items():
            table.add(f"default settings: {label}", "MB/s", broker.name, speed, cache=(">=", 1))
        if speeds:
            mean = statistics.geometric_mean(speeds.values())
            table.add("default settings: geometric mean", "MB/s", broker.name, mean, cache=(">=", 1.3))

    def open_loop(broker: Broker) -> None:
        r = broker.load("produce", "--topic", "six", "--rate", 20000, "--seconds", options.seconds)
        table.add("open loop 20 MB/s: ack p50", "ms", broker.name, r.get("p50_ms"))
        table.add("open loop 20 MB/s: ack p99", "ms", broker.name, r.get("p99_ms"), cache=("<=", 3), fsync=("<=", 0.1))

    def end_to_end(broker: Broker) -> None:
        r = broker.load("e2e", "--topic", "e2e", "--partitions", 1, "--rate", 200, "--seconds", options.seconds)
        table.add("200 records/s: end to end p50", "ms", broker.name, r.get("e2e_p50_ms"), cache=("<=", 1))
        table.add("200 records/s: end to end p99", "ms", broker.name, r.get("e2e_p99_ms"), cache=("<=", 1))

    def fetch(broker: Broker) -> None:
        r = broker.load("fetch", "--topic", "read", "--seconds", 60)
        table.add("fetch", "MB/s", broker.name, r.get("mb_s"), cache=(">=", 0.5))
        table.add("fetch: broker CPU", "s/GB", broker.name, r.get("broker_cpu_s_per_gb"), cache=("<=", 2.5))

    turns("produce6", "produce, 6 partitions", produce("six", "produce, 6 partitions", 1))
    turns("produce1", "produce, 1 partition", produce("one", "produce, 1 partition", 1, (">=", 6)))
    turns("produce-large", "produce, large batches", produce("six", "produce, batches of 128 KiB", 1.5, batch=128))
    turns("small", "small requests", small, pair)
    turns("open", "open loop", open_loop)
    turns("e2e", "end to end", end_to_end)
    if {"fetch", "cold"} & set(rows):
        progress("writing 2 GB to fetch")
        for broker in pair:
            broker.load("produce", "--topic", "read", "--seconds", 300, "--requests", 20_000)
    turns("fetch", "fetch", fetch, pair)
    if "readers" in rows:
        for broker in pair:
            broker.load("produce", "--topic", "shared", "--seconds", 300, "--requests", 2_000)
    turns("readers", "20 readers", readers, pair)
    turns("cold", "fetch from the disk", cold, pair)
    turns("clients", "real clients", real_clients, pair)

    if "connections" in rows:
        progress("1,000 connections")
        for broker in pair:
            r = broker.load("connect", "--conns", 1000, "--seconds", 2)
            table.add("1,000 idle connections: each", "KiB", broker.name, r.get("kib_each"), absolute=("<=", 30))

    if "partitions" in rows:
        progress("1,000 partitions")
        for broker in pair:
            r = broker.load("create", "--topic", "many", "--topics", 100, "--partitions", 10)
            table.add("1,000 partitions created and led", "s", broker.name, r.get("led_s"))
        time.sleep(options.large_pause)
        for broker in pair:
            before = broker.cpu()
            time.sleep(10)
            table.add("idle with 1,000 partitions: CPU", "% of a core", broker.name, (broker.cpu() - before) * 10, absolute=("<=", 0.2))

    if "restart" in rows:
        for broker in brokers:
            broker.stop()
        for broker in pair:
            progress(f"{broker.name}: restart after kill -9 with {options.restart_gb:g} GB written")
            shutil.rmtree(os.path.join(broker.folder, "data"))
            folder, port = os.path.join(work, f"{broker.name}-restart"), broker.address[1]
            fresh = kafka(CACHE, home, folder, port, False) if broker.name == CACHE else chronik(options, folder, port, broker.name)
            brokers.append(fresh)
            fresh.start()
            fresh.load("produce", "--topic", "big", "--seconds", 600, "--requests", int(options.restart_gb * 1e9 / (6 * 16 * 1033)))
            fresh.stop(signal.SIGKILL)
            table.add(f"ready after kill -9 with {options.restart_gb:g} GB", "s", fresh.name, fresh.start("big"), absolute=("<=", 0.5))
            fresh.stop()
