"""The row of `run` about groups: a rebalance, many groups that rest, and a share group. One broker at a time."""
import os
import signal
import sys
import time

from brokers import CACHE, chronik, kafka_nodes

ROWS = ["groups"]
QUICK_MS = 500
LIMIT = f"group.consumer.min.heartbeat.interval.ms={QUICK_MS}"


def measure(options, home, work, brokers, table):
    pair = [chronik(options, os.path.join(work, "ours-groups"), options.port)]
    pair[0].command += ["--set", "chronik.broker." + LIMIT]
    if home:
        pair.append(kafka_nodes(CACHE, home, os.path.join(work, "kafka-groups"), options.port + 2, 1, [LIMIT])[0])
    brokers.extend(pair)
    for broker in pair:
        broker.start()
        for part in (resting, share, rebalance):
            print(f"[{time.strftime('%H:%M:%S')}] {broker.name}: groups, {part.__name__}", file=sys.stderr)
            part(options, broker, table)
        broker.stop(signal.SIGKILL)


def resting(options, broker, table):
    """Runs once, on the new broker: a second run would measure the memory of both."""
    r = broker.load("groups", "--topic", "ten", "--partitions", 10, "--groups", 1000, "--conns", 100, "--seconds", 2 * options.seconds)
    for label, unit, key in (
            ("all have their partitions", "s", "stable_s"),
            ("longest heartbeat while they start", "ms", "starting_max_ms"),
            ("CPU at rest", "% of a core", "resting_cpu_percent"),
            ("memory", "MiB", "resting_rss_mib"),
            ("heartbeat p99 at rest", "ms", "resting_p99_ms"),
            ("longest heartbeat at rest", "ms", "resting_max_ms")):
        table.add(f"1,000 groups of 10 members: {label}", unit, broker.name, r.get(key))


def share(options, broker, table):
    broker.load("produce", "--topic", "jobs", "--record-size", 100, "--batch", 100, "--seconds", 300, "--requests", 8_000)
    read = ("share", "--topic", "jobs", "--members", 12, "--seconds")
    broker.load(*read, options.warm)
    for _ in range(options.rounds):
        r = broker.load(*read, options.seconds)
        table.add("share group of 12, records of 100 bytes", "records/s", broker.name, r.get("records_s"))


def rebalance(options, broker, table):
    label = "the 10th consumer of 900 partitions joins"
    wide = ("--topic", "wide", "--partitions", 900)
    r = broker.load("rebalance", *wide, "--heartbeat", QUICK_MS, "--seconds", options.rounds * options.seconds)
    table.add(f"{label}, heartbeats every {QUICK_MS} ms", "ms", broker.name, r.get("p50_ms"), absolute=("<=", 1000))
    r = broker.load("rebalance", *wide, "--seconds", options.rounds * options.seconds)
    table.add(f"{label}, heartbeats every 5 s", "ms", broker.name, r.get("p50_ms"))
