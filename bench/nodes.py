"""The idle CPU of a node, in clusters of several sizes."""
import os
import signal
import statistics
import sys
import time

from brokers import CACHE, OURS, kafka_nodes
from cluster import NODES, Cluster, chronik_nodes
from large import TOPIC, busy, until_led

ROWS = ["nodes"]
PARTITIONS = 600


def measure(options, home, work, table):
    """The sizes take turns, because a machine's speed may change during the run."""
    sizes = [int(size) for size in options.nodes.split(",")]
    for turn in range(options.rounds):
        for size in sizes if turn % 2 == 0 else reversed(sizes):
            folder = os.path.join(work, f"nodes-{size}-{turn}")
            measure_one(options, Cluster(OURS, chronik_nodes(options, folder, options.port, later=size - NODES)), table)
            if home:
                measure_one(options, Cluster(CACHE, kafka_nodes(CACHE, home, f"{folder}-kafka", options.port, size)), table)


def measure_one(options, cluster, table):
    label = f"{len(cluster.nodes)} idle nodes with {PARTITIONS} partitions"
    try:
        cluster.start()
        cluster.load("create", "--topic", "idle", "--topics", PARTITIONS // TOPIC, "--partitions", TOPIC, "--replicas", NODES)
        if until_led(cluster.nodes[0], PARTITIONS) is None:
            return
        time.sleep(options.large_pause)
        used = busy(cluster.nodes, max(24, 2 * len(cluster.nodes)))  # Each node is the relay at least twice.
    finally:
        for node in cluster.nodes:
            node.stop(signal.SIGKILL)
    print(f"[{time.strftime('%H:%M:%S')}] {cluster.name}: {label}: {statistics.mean(used):.2f} % of a core each", file=sys.stderr)
    table.add(f"{label}: CPU of a node", "% of a core", cluster.name, statistics.mean(used), absolute=("<=", 2))
    table.add(f"{label}: CPU of the busiest node", "% of a core", cluster.name, max(used))
