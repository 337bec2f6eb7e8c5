"""The row of `run` that compares equal promises on one node: both brokers without fsync, and both with it."""
import contextlib
import time
from argparse import Namespace

from brokers import CACHE, FSYNC, Broker, builds, in_turn
from rig.common import Goal, Table, checked_load, progress
from rig.contestants import new_cluster
from rig.warm_up import DELETION_SECONDS, delete_topic, warm_up

ROWS = ["promises"]
SINGLE = ("--partitions", 1, "--batch", 1, "--inflight", 2)
STEADY = ("--rate", 20_000)
STEADY_FACTOR = 3  # The steady load has only 200 requests a second, and a p99 needs many.


def measure(options: Namespace, home: str | None, work: str, table: Table) -> None:
    relaxed = ("--config", "durability=relaxed")
    compare(options, home, work, table, "without fsync", CACHE, relaxed, ("<=", 1))
    if not options.no_fsync_kafka:
        compare(options, home, work, table, "with fsync", FSYNC, (), None)


def compare(
        options: Namespace, home: str | None, work: str, table: Table, label: str, kafka: str, ours: tuple[str, ...], goal: Goal) -> None:
    """`ours` has the flags for the topics of our builds. `goal` is for the ratio of the p99 latencies."""
    def run(broker: Broker, *shape: object, seconds: float = options.seconds) -> dict[str, float]:
        return checked_load(broker, "produce", *shape, *(() if broker.name == kafka else ours), "--seconds", seconds)

    with contextlib.ExitStack() as stack:
        brokers = []
        for place, name in enumerate([*builds(options), *([kafka] if home else [])]):
            (broker,) = stack.enter_context(new_cluster(options, home, work, name, 1, place)).nodes
            broker.start()
            for shape in (), SINGLE:
                warm_up(options, broker, *shape, *(() if name == kafka else ours))
            run(broker, "--topic", "single", *SINGLE)
            brokers.append(broker)
        for turn in range(options.rounds):
            progress(f"{label} ({turn + 1} of {options.rounds})")
            for broker in in_turn(brokers, turn):
                single = run(broker, "--topic", "single", *SINGLE)
                table.add(f"{label}: single records, two requests in flight", "records/s", broker.name, single["records_s"])
                topic = f"batches-{turn}"
                run(broker, "--topic", topic, "--requests", 1)  # Creating the topic's files belongs to no load.
                steady = run(broker, "--topic", topic, *STEADY, seconds=STEADY_FACTOR * options.seconds)
                table.add(f"{label}: ack p99 at 20 MB/s", "ms", broker.name, steady["p99_ms"], cache=goal)
                full = run(broker, "--topic", topic)
                table.add(f"{label}: batches of 16 KiB", "MB/s", broker.name, full["mb_s"])
                table.add(f"{label}: batches of 16 KiB: ack p99", "ms", broker.name, full["p99_ms"], cache=goal)
                delete_topic(broker, topic)
                time.sleep(DELETION_SECONDS)
