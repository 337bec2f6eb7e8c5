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
    def ours(size, port):
        return Cluster(OURS, chronik_nodes(options, os.path.join(work, f"nodes-{size}"), port, later=size - NODES))

    def kafka(size, port):
        return Cluster(CACHE, kafka_nodes(CACHE, home, os.path.join(work, f"kafka-nodes-{size}"), port, size))

    sizes = [int(size) for size in options.nodes.split(",")]
    for create in (ours, kafka) if home else (ours,):
        clusters = [create(size, options.port + 3 * sum(sizes[:at])) for at, size in enumerate(sizes)]
        try:
            measure_together(options, clusters, table)
        finally:
            for cluster in clusters:
                for node in cluster.nodes:
                    node.stop(signal.SIGKILL)


def measure_together(options, clusters, table):
    """Measures all sizes in the same seconds, because a machine's speed may change more than the figures differ."""
    clusters = sorted(clusters, key=lambda cluster: -len(cluster.nodes))
    for cluster in clusters:
        cluster.start()
    for cluster in clusters:
        cluster.load("create", "--topic", "idle", "--topics", PARTITIONS // TOPIC, "--partitions", TOPIC, "--replicas", NODES)
        if until_led(cluster.nodes[0], PARTITIONS) is None:
            return
    time.sleep(options.large_pause)
    nodes = [node for cluster in clusters for node in cluster.nodes]
    for _ in range(options.rounds):
        used = dict(zip(nodes, busy(nodes, 2 * len(clusters[0].nodes))))
        for cluster in reversed(clusters):
            label, own = f"{len(cluster.nodes)} idle nodes with {PARTITIONS} partitions", [used[node] for node in cluster.nodes]
            print(f"[{time.strftime('%H:%M:%S')}] {cluster.name}: {label}: {statistics.mean(own):.2f} % of a core each", file=sys.stderr)
            table.add(f"{label}: CPU of a node", "% of a core", cluster.name, statistics.mean(own), absolute=("<=", 2))
            table.add(f"{label}: CPU of the busiest node", "% of a core", cluster.name, max(own))
