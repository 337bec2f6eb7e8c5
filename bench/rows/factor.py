"""The row of `run` that raises the replication factor of small partitions from 1 to 3, until all replicas are in sync."""
import json
import os
import subprocess
import sys
import time
from argparse import ArgumentParser, Namespace

from brokers import CACHE, answers, executable, in_turn
from cluster import NODES, Cluster
from rig.common import Table, checked_load, progress
from rig.contestants import names, new_cluster

ROWS = ["factor"]
TOPIC = "small"
REQUESTS = 20  # Each has one record of 1 KiB for every partition.
ATTEMPTS = 120
PATIENCE_SECONDS = 3600


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--factor-partitions", type=int, default=1000, help="factor: how many partitions get more replicas (1000)")


def measure(options: Namespace, home: str | None, work: str, table: Table) -> None:
    label = f"replication factor from 1 to {NODES}, {options.factor_partitions:,} small partitions"
    for turn in range(options.rounds):
        for name in in_turn(names(options, home), turn):
            progress(f"{name}: {label} ({turn + 1} of {options.rounds})")
            with new_cluster(options, home, work, name, NODES) as cluster:
                cluster.start()
                produce = ("produce", "--topic", TOPIC, "--partitions", options.factor_partitions, "--replicas", 1, "--batch", 1)
                for _ in range(ATTEMPTS):  # Kafka names leaders before they take records.
                    if cluster.load(*produce, "--requests", 1).get("records") == options.factor_partitions:
                        break
                    time.sleep(1)
                checked_load(cluster, *produce, "--requests", REQUESTS, "--seconds", PATIENCE_SECONDS)
                command = kafka_command(options, str(home), cluster) if name == CACHE else our_command(options, cluster)
                began = time.monotonic()
                tool = subprocess.run(command, capture_output=True, text=True, check=False)
                if tool.returncode:
                    sys.exit(f"{name}: the command failed: {tool.stdout}{tool.stderr}")
                while not answers(cluster.address, TOPIC, in_sync=NODES):
                    if time.monotonic() - began > PATIENCE_SECONDS:
                        sys.exit(f"{name}: the replicas are not in sync after {PATIENCE_SECONDS} s")
                    time.sleep(0.1)
                table.add(label, "partitions/s", name, options.factor_partitions / (time.monotonic() - began), absolute=(">=", 100))


def our_command(options: Namespace, cluster: Cluster) -> list[str]:
    host, port = cluster.address
    return [executable(options, cluster.name), "topic", "replicas", TOPIC, str(NODES), "--no-wait", "--http", f"{host}:{port + 1}"]


def kafka_command(options: Namespace, home: str, cluster: Cluster) -> list[str]:
    """Kafka's tool needs a plan with the brokers of each partition."""
    moves = [
        {"topic": TOPIC, "partition": partition, "replicas": [(partition + at) % NODES + 1 for at in range(NODES)]}
        for partition in range(options.factor_partitions)]
    plan = os.path.join(cluster.nodes[0].folder, "plan.json")
    with open(plan, "w", encoding="utf-8") as file:
        json.dump({"version": 1, "partitions": moves}, file)
    tool = ["java", "-cp", os.path.join(home, "libs", "*"), "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"]
    return [*tool, "--bootstrap-server", "{}:{}".format(*cluster.address), "--execute", "--reassignment-json-file", plan]
