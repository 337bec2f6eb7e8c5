"""The object store: how fast a fourth node is filled from it, and how fast old records are read from it, each compared with the same
without a store. Uses a folder as the store, unless --store names a bucket.
"""
import os
import re
import signal
import socket
import statistics
import struct
import sys
import threading
import time
import urllib.error
import urllib.request

from brokers import OURS, answers
from cluster import NODES, Cluster, chronik_nodes

ROWS = ["store"]
PARTITIONS = 6
PERIODS = 6  # Measured before a node joins; the time while it is filled has periods of the same length.
RATE = 10_000


def ask(address, api, version, is_flexible, body):
    """Sends one request to a broker, and waits for the answer."""
    header = struct.pack(">hhi", api, version, 1) + struct.pack(">h", 5) + b"bench" + (b"\0" if is_flexible else b"")
    with socket.create_connection(address, timeout=60) as s:
        s.sendall(struct.pack(">i", len(header) + len(body)) + header + body)
        frame = s.makefile("rb")
        return frame.read(struct.unpack(">i", frame.read(4))[0])


def reassign(address, topic, nodes):
    """Moves all partitions of a topic to these nodes, with AlterPartitionReassignments 0."""
    replicas = struct.pack(f">B{len(nodes)}i", len(nodes) + 1, *nodes)
    partitions = b"".join(struct.pack(">i", partition) + replicas + b"\0" for partition in range(PARTITIONS))
    name = struct.pack("B", len(topic) + 1) + topic.encode()
    ask(address, 45, 0, True, struct.pack(">iB", 60_000, 2) + name + struct.pack("B", PARTITIONS + 1) + partitions + b"\0\0")


def configure(address, topic, key, value):
    """Sets a config of a topic, with IncrementalAlterConfigs 0."""
    def text(value):
        return struct.pack(">h", len(value)) + value.encode()

    ask(address, 44, 0, False, struct.pack(">ib", 1, 2) + text(topic) + struct.pack(">i", 1) + text(key) + b"\0" + text(value) + b"\0")


def metric(node, name):
    """The sum of a metric's series on a node."""
    text = None
    while text is None:
        try:
            text = urllib.request.urlopen("http://{}:{}/metrics".format(node.address[0], node.address[1] + 1), timeout=10).read().decode()
        except urllib.error.HTTPError:
            time.sleep(0.1)  # The metrics appear moments after the node is ready.
    return sum(float(value) for value in re.findall(rf"^{name}(?:\{{[^}}]*\}})? (\S+)", text, re.MULTILINE))


def size(node):
    """The size of a node's segments."""
    return sum(os.path.getsize(os.path.join(path, file)) for path, _, files in os.walk(os.path.join(node.folder, "data/logs")) for file in files)


def until(condition, what, seconds=1800):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            sys.exit(f"store: {what} did not come within {seconds} s")
        time.sleep(0.2)


def measure(options, rows, work, brokers, table):
    if "store" not in rows:
        return

    def progress(text):
        print(f"[{time.strftime('%H:%M:%S')}] store: {text}", file=sys.stderr)

    gigabytes = options.store_gb
    folder = os.path.join(work, "store")
    os.makedirs(folder)
    nodes = chronik_nodes(options, os.path.join(work, "ours-store"), options.port, later=1)
    for node in nodes:
        # Records in the write-ahead log are read from there, so they must be few.
        for setting in (f"remote.store={options.store or folder}", "remote.upload-interval=10s", "retention-check-interval=1s",
                        "snapshot.threshold=4MiB", "balancer.enabled=false"):
            node.command += ["--set", f"chronik.{setting}"]
    brokers.extend(nodes)
    first = Cluster(OURS, nodes[:NODES])
    progress("starting")
    first.start()
    foreground = ("produce", "--topic", "others", "--rate", RATE, "--replicas", NODES, "--seconds", options.seconds)
    first.load("produce", "--topic", "others", "--replicas", NODES, "--seconds", options.warm)
    for topic, more in (("plain", ("--config", "remote.storage.enable=false")), ("stored", ("--config", "remote.storage.enable=true"))):
        progress(f"writing {gigabytes:g} GB to {topic}")
        first.load("produce", "--topic", topic, "--replicas", NODES, "--partitions", PARTITIONS, "--seconds", 3600, "--requests",
                   int(gigabytes * 1e9 / (PARTITIONS * 16 * 1033)), *more)
    progress("copying")
    until(lambda: all(metric(node, "chronik_remote_pending_bytes") == 0 for node in nodes[:NODES]), "the copy of the last record")
    normal = [first.load(*foreground).get("p99_ms") for _ in range(PERIODS)]
    nodes[-1].start()
    nodes[0].wait(lambda address: answers(address, brokers=NODES + 1), 60)

    def fill(topic, label):
        progress(f"the fourth node gets {topic}")
        done, noticed = threading.Event(), []

        def produce():
            while not done.is_set():
                noticed.append(first.load(*foreground).get("p99_ms"))

        before, began = metric(nodes[-1], "chronik_remote_requests_total"), time.monotonic()
        clients = threading.Thread(target=produce)
        clients.start()
        try:
            reassign(nodes[0].address, topic, [1, 2, 3, 4])
            nodes[0].wait(lambda address: answers(address, topic, in_sync=NODES + 1), 1800)
            seconds = time.monotonic() - began
        finally:
            done.set()
            clients.join()
        label = f"a fourth node gets {gigabytes:g} GB from {label}"
        table.add(label, "s", OURS, seconds)
        table.add(f"{label}: speed", "MB/s", OURS, gigabytes * 1000 / seconds)
        table.add(f"{label}: requests to the store", "/GB", OURS, (metric(nodes[-1], "chronik_remote_requests_total") - before) / gigabytes)
        periods = [p99 for p99 in noticed if p99 is not None]
        print(f"  ack p99 in periods of {options.seconds:g} s meanwhile {periods} ms", file=sys.stderr)
        if periods:
            table.add(f"{label}: ack p99 of others at 10 MB/s", "ms", OURS, statistics.median(periods))

    def fetch():
        for _ in range(60):  # Until the first node leads all partitions.
            if speed := nodes[0].load("fetch", "--topic", "stored", "--seconds", 600).get("mb_s"):
                return speed
            time.sleep(1)
        sys.exit("store: the first node does not lead the partitions that are to be read")

    table.add("ack p99 at 10 MB/s before a fourth node comes", "ms", OURS, statistics.median(p99 for p99 in normal if p99 is not None))
    fill("plain", "its leaders")
    fill("stored", "the store")
    reassign(nodes[0].address, "stored", [1])  # The load generator reads from one node.
    for _ in range(options.rounds):
        table.add("fetch, records on the brokers", "MB/s", OURS, fetch())
    progress("the brokers drop what is in the store")
    full = size(nodes[0])
    configure(nodes[0].address, "stored", "local.retention.ms", "1000")
    until(lambda: size(nodes[0]) < full - gigabytes * 0.9e9, "the end of the local segments", 120)
    before = sum(metric(node, "chronik_remote_requests_total") for node in nodes)
    for _ in range(options.rounds):
        table.add("fetch, records in the store only", "MB/s", OURS, fetch())
    requests = sum(metric(node, "chronik_remote_requests_total") for node in nodes) - before
    table.add("fetch, records in the store only: requests", "/GB", OURS, requests / gigabytes / options.rounds)
    for node in nodes:
        node.stop(signal.SIGKILL)
