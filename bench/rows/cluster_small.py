"""The row of `run` with three replicas and tiny batches. It shows what replication costs for each batch, whatever its size."""
from argparse import Namespace
from collections.abc import Sequence

from brokers import in_turn
from rig.common import Contestant, Table, progress
from rig.warm_up import warm_up

LABEL = "3 nodes: one record of 100 B for each partition and request"
SHAPE = ("--replicas", 3, "--record-size", 100, "--batch", 1)


def measure(options: Namespace, clusters: Sequence[Contestant], table: Table) -> None:
    produce = ("produce", "--topic", "small", *SHAPE)
    for cluster in clusters:
        warm_up(options, cluster, *SHAPE)
        cluster.load(*produce, "--requests", 1)
    for turn in range(options.rounds):
        progress(f"cluster: small records ({turn + 1} of {options.rounds})")
        for cluster in in_turn(clusters, turn):
            report = cluster.load(*produce, "--seconds", options.seconds)
            table.add(LABEL, "records/s", cluster.name, report.get("records_s"))
            table.add(f"{LABEL}: ack p99", "ms", cluster.name, report.get("p99_ms"))
