"""The row of `run` for restore points: how long three nodes hold commits for one, and their requests to the store while idle."""
import os
import signal
import statistics
import subprocess
import time
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor

from brokers import OURS, Broker
from cluster import NODES, Cluster, chronik_nodes
from rig.common import Table, progress
from store import metric

from rows.applications import connected
from rows.restore import IDLE_SECONDS, TOPIC_PARTITIONS

ROWS = ["points"]
PARTITIONS = 1000
LOAD_SECONDS = 45


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    store = os.path.join(work, "points", "store")
    os.makedirs(store)
    nodes: list[Broker] = chronik_nodes(options, os.path.join(work, "points"), options.port)
    for node in nodes:
        node.command += ["--set", f"chronik.remote.store={store}", "--set", "chronik.broker.log.remote.storage.enable=true"]
    brokers.extend(nodes)
    cluster = Cluster(OURS, nodes)
    cluster.start()
    label = f"{NODES} nodes, {PARTITIONS} partitions"
    progress(f"points: writing to {PARTITIONS} partitions")
    for topic in range(PARTITIONS // TOPIC_PARTITIONS):
        cluster.load("produce", "--topic", f"t{topic}", "--partitions", TOPIC_PARTITIONS, "--replicas", NODES, "--requests", 1)
    back_up(options, nodes[0])

    progress("points: one backup after the other, beside transactions")
    pauses = measure_pauses(options, cluster)
    table.add(f"{label}: median pause of commits in {len(pauses)} points", "ms", OURS, statistics.median(pauses))
    table.add(f"{label}: longest pause of commits", "ms", OURS, max(pauses), absolute=("<=", 100))

    progress("points: idle")
    back_up(options, nodes[0])
    time.sleep(IDLE_SECONDS / 6)
    before = count_requests(nodes)
    time.sleep(IDLE_SECONDS)
    table.add(f"{label}: requests while idle, without the hourly check", "/h", OURS, (count_requests(nodes) - before) * 3600 / IDLE_SECONDS)
    for node in nodes:
        node.stop(signal.SIGKILL)


def measure_pauses(options: Namespace, cluster: Cluster) -> list[float]:
    """The milliseconds of each point, as the controller counts them: from its request to hold until all nodes have the release."""
    pauses = []
    with connected(cluster) as application, ThreadPoolExecutor() as pool:
        application.run("transactions", options.seconds)
        load = pool.submit(application.run, "transactions", LOAD_SECONDS)
        while not load.done():
            back_up(options, cluster.nodes[0])
            pauses.append(1000 * metric(cluster.nodes[0], "chronik_remote_point_pause_seconds"))
        load.result()
    return pauses


def back_up(options: Namespace, node: Broker) -> None:
    subprocess.run([options.chronik, "cluster", "backup", "-b", "{}:{}".format(*node.address)], check=True, capture_output=True)


def count_requests(nodes: list[Broker]) -> float:
    return float(sum(metric(node, "chronik_remote_requests_total") for node in nodes))
