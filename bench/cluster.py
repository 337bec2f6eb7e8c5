"""Clusters with three replicas: three nodes of Chronik, and three brokers of Kafka."""
import os
import signal
import statistics
import sys
import threading
import time

from rows import cluster_small
from rig import garbage
from brokers import BASELINE, CACHE, OURS, Broker, answers, executable, in_turn, kafka_nodes, load, own_folder
from rig.warm_up import warm_up

ROWS = [
    "cluster-produce", "cluster-open", "cluster-small", "cluster-failover", "cluster-rolling", "cluster-idle", "cluster-create",
    "cluster-catchup"]
NODES = 3
PERIODS = 6  # Measured before a node is killed; the time while it catches up has periods of the same length.


class Cluster:
    """Three brokers that are measured as one."""

    def __init__(self, name, nodes):
        self.name, self.nodes, self.address = name, nodes, nodes[0].address

    def start(self):
        """Starts all brokers, and returns the seconds until each knows all others."""
        began = time.monotonic()
        for node in self.nodes:
            if node.process is None:
                node.launch()
        for node in self.nodes:
            node.ready(brokers=len(self.nodes))
        return time.monotonic() - began

    def load(self, *arguments):
        return load(self.name, self.nodes[0].address, [node.process.pid for node in self.nodes], arguments)

    def gap(self, *arguments):
        """Like load, but kills the leader of partition 0 during the run, and restarts it."""
        cases = " ".join(f"{at}) kill -9 {node.process.pid};;" for at, node in enumerate(self.nodes, 1))
        result = self.load("gap", *arguments, "--exec", f"case {{leader}} in {cases} esac")
        for node in self.nodes:
            if node.process.poll() is not None:
                node.process = None
        self.start()
        return result

    def rolling(self, pause, *arguments):
        """Like load, but restarts all nodes (SIGTERM) during the run, one after the other, with pauses."""
        result = {}
        # Their CPU time is not measured, because the processes change.
        worker = threading.Thread(target=lambda: result.update(load(self.name, self.nodes[0].address, [], ("gap", *arguments))))
        worker.start()
        time.sleep(pause)
        for node in self.nodes:
            node.stop()
            node.launch()
            node.ready(brokers=NODES)
            time.sleep(pause)
        if not worker.is_alive():
            print(f"  {self.name}: the load ended before the restarts did: --rolling is too short", file=sys.stderr)
        worker.join()
        return result

    def cpu(self):
        return [node.cpu() for node in self.nodes]

    def catch_up(self, options, gigabytes):
        """
        Kills one node under load. Returns the seconds until it is in sync again, the MB/s that it received until then, and the p99 of the
        others' acknowledgements in each period, before and during that time.
        """
        topic, rate = "behind", 10_000
        foreground = ("produce", "--topic", topic, "--rate", rate, "--seconds", options.seconds)
        self.load("produce", "--topic", topic, "--replicas", NODES, "--seconds", options.warm)
        # A pause of the machine may spoil a period, so both phases need several.
        normal = [self.load(*foreground).get("p99_ms") for _ in range(PERIODS)]
        self.nodes[-1].stop(signal.SIGKILL)
        self.nodes[0].wait(lambda address: answers(address, topic), 60)
        self.load_alive("produce", "--topic", topic, "--seconds", 3600, "--requests", int(gigabytes * 1e9 / (6 * 16 * 1033)))
        self.nodes[0].wait(lambda address: not answers(address, topic, in_sync=NODES), 60)
        done, noticed = threading.Event(), []

        def produce():
            while not done.is_set():
                noticed.append(self.load_alive(*foreground).get("p99_ms"))

        clients = threading.Thread(target=produce)
        clients.start()
        try:
            started = self.nodes[-1].start()
            began = time.monotonic()
            self.nodes[0].wait(lambda address: answers(address, topic, in_sync=NODES), 1800)
            seconds = time.monotonic() - began
        finally:
            done.set()
            clients.join()
        normal, during = ([p99 for p99 in periods if p99 is not None] for periods in (normal, noticed))
        print(f"  {self.name}: ack p99 in periods of {options.seconds:g} s before {normal} ms, meanwhile {during}", file=sys.stderr)
        return started + seconds, gigabytes * 1000 / seconds + rate * 1033 / 1e6, normal, during

    def add_catch_up(self, options, table, label, bound, speed, cache):
        """Measures the speed, and compares it with the speed of the bottleneck, in MB/s."""
        seconds, mb_s, normal, during = self.catch_up(options, options.catchup_gb)
        table.add(f"{label}: process start to in sync", "s", self.name, seconds, cache=("<=", 1) if cache else None)
        table.add(f"{label}: catching up", "MB/s", self.name, mb_s, cache=(">=", 1) if cache else None)
        table.add(f"{label}: catching up, part of {bound}", "x", self.name, mb_s / speed, absolute=(">=", 0.8))
        for which, of in (("median", statistics.median), ("worst", max)):
            name = f"{label}: ack p99 of others at 10 MB/s, the {which} of {options.seconds:g} s"
            if normal and during:
                table.add(f"{name}, before", "ms", self.name, of(normal))
                table.add(f"{name}, meanwhile", "ms", self.name, of(during))
                table.add(f"{name}, meanwhile to before", "x", self.name, of(during) / of(normal), absolute=("<=", 2))

    def load_alive(self, *arguments):
        """Like load, with the nodes that run."""
        return load(self.name, self.nodes[0].address, [node.process.pid for node in self.nodes[:-1]], arguments)


def chronik_nodes(options, folder, port, later=0, name=OURS, host=lambda node: "127.0.0.1"):
    """Nodes of Chronik. Each uses three ports: for clients, health checks and other nodes. Some may join later."""
    def address(node, which):
        return f"{host(node)}:{port + 3 * (node - 1) + which}"

    nodes = []
    for node in range(1, NODES + later + 1):
        own = own_folder(folder, node, NODES, options.last)
        command = [executable(options, name), "--node-id", str(node), "--data", os.path.join(own, "data"), "--kafka", address(node, 0)]
        command += ["--http", address(node, 1), "--akka", address(node, 2), "--bootstrap-expect", str(NODES)]
        for seed in range(1, NODES + 1):
            command += ["--seed", address(seed, 2)]
        command += ["--set", "chronik.broker.min.insync.replicas=2"]
        nodes.append(Broker(name, own, port + 3 * (node - 1), command, host(node)))
    return nodes


def disk_speed(folder, gigabytes=1):
    """MB/s for writing one file sequentially, with a sync."""
    path, block = os.path.join(folder, "disk"), os.urandom(1 << 20)
    began = time.monotonic()
    with open(path, "wb", buffering=0) as file:
        for _ in range(int(gigabytes * 1000)):
            file.write(block)
        os.fsync(file.fileno())
    seconds = time.monotonic() - began
    os.remove(path)
    return gigabytes * 1000 * 1.048576 / seconds


def measure(options, rows, home, work, brokers, table):
    def progress(text):
        print(f"[{time.strftime('%H:%M:%S')}] {text}", file=sys.stderr)

    clusters = [Cluster(OURS, chronik_nodes(options, os.path.join(work, "ours-3"), options.port))]
    if home:
        port = options.port + 3 * NODES
        clusters.append(Cluster(CACHE, kafka_nodes(CACHE, home, os.path.join(work, "kafka-3"), port, NODES, last=options.last)))
    if options.baseline:
        port = options.port + 5 * NODES
        clusters.append(Cluster(BASELINE, chronik_nodes(options, os.path.join(work, "baseline-3"), port, name=BASELINE)))
    for cluster in clusters:
        brokers.extend(cluster.nodes)
    progress("starting clusters")
    for cluster in clusters:
        cluster.start()

    rf = ("--replicas", NODES)
    if {"cluster-produce", "cluster-open"} & set(rows):
        for cluster in clusters:
            warm_up(options, cluster, *rf)
            cluster.load("produce", "--topic", "six", *rf, "--seconds", 1)

    def turns(row, text, run):
        if row in rows:
            for turn in range(options.rounds):
                progress(f"cluster: {text} ({turn + 1} of {options.rounds})")
                for cluster in in_turn(clusters, turn):
                    run(cluster)

    speeds = {}

    def produce(cluster):
        label = "3 nodes: produce, 6 partitions"
        before = None if cluster.name == CACHE else garbage.count(cluster.nodes)
        r = cluster.load("produce", "--topic", "six", "--seconds", options.seconds)
        if r.get("mb_s"):
            speeds.setdefault(cluster.name, []).append(r["mb_s"])
        table.add(label, "MB/s", cluster.name, r.get("mb_s"))
        table.add(label + ": CPU of all brokers", "s/GB", cluster.name, r.get("broker_cpu_s_per_gb"))
        table.add(label + ": ack p99", "ms", cluster.name, r.get("p99_ms"))
        if before:
            garbage.add(table, label, cluster.nodes, before, r)

    def half_load(cluster):
        # All clusters get the same rate. Records have 1,033 bytes on the wire.
        rate = int(min(map(statistics.median, speeds.values()), default=0) / 2 * 1e6 / 1033)
        if rate > 0:
            r = cluster.load("produce", "--topic", "six", "--rate", rate, "--seconds", options.seconds)
            table.add(f"3 nodes: ack p99 at {rate * 1033 / 1e6:.0f} MB/s, half of the slowest cluster's speed", "ms", cluster.name,
                      r.get("p99_ms"), cache=("<=", 1), absolute=("<=", 50))

    def open_loop(cluster):
        r = cluster.load("produce", "--topic", "six", "--rate", 10000, "--seconds", options.seconds)
        table.add("3 nodes: open loop 10 MB/s: ack p50", "ms", cluster.name, r.get("p50_ms"))
        table.add("3 nodes: open loop 10 MB/s: ack p99", "ms", cluster.name, r.get("p99_ms"), cache=("<=", 1))

    def failover(cluster):
        r = cluster.gap("--topic", "gap", "--partitions", 30, *rf, "--seconds", options.failover)
        label, gap = "leader killed: longest time without an append", r.get("victim_ms")
        progress(f"{cluster.name}: {label}: {gap} ms")
        table.add(f"{label}, the median of {options.rounds}", "ms", cluster.name, gap, cache=("<=", 0.1), absolute=("<=", 150))
        table.add(f"{label}, the worst of {options.rounds}", "ms", cluster.name, gap, summary=max)
        table.add("leader killed: partitions of others", "ms", cluster.name, r.get("other_ms"))
        label = f"leader killed: partitions of others, the worst of {options.rounds}"
        table.add(label, "ms", cluster.name, r.get("other_ms"), absolute=("<=", 50), summary=max)

    def rolling(cluster):
        r = cluster.rolling(5, "--topic", "rolling", "--partitions", 30, *rf, "--seconds", options.rolling)
        gaps = [r.get("victim_ms"), r.get("other_ms")]
        longest = None if None in gaps else max(gaps)
        label = "rolling restart: longest time without an append"
        table.add(label, "ms", cluster.name, longest, cache=("<=", 0.5), absolute=("<=", 500))
        table.add("rolling restart: the median partition's", "ms", cluster.name, r.get("all_median_ms"), absolute=("<=", 100))
        table.add("rolling restart: errors after a client's retries", "", cluster.name, r.get("failed"), absolute=("<=", 0))

    turns("cluster-produce", "produce, 6 partitions", produce)
    turns("cluster-produce", "half load", half_load)
    turns("cluster-open", "open loop", open_loop)
    if "cluster-small" in rows:
        cluster_small.measure(options, clusters, table)
    turns("cluster-failover", "leader killed", failover)
    turns("cluster-rolling", "rolling restart", rolling)

    if "cluster-catchup" in rows:
        for cluster in clusters:
            progress(f"cluster: {cluster.name}: {options.catchup_gb:g} GB are written while a node is down")
            cluster.add_catch_up(options, table, f"{options.catchup_gb:g} GB behind", "the disk's speed", options.disk_mb_s, cache=True)

    if "cluster-idle" in rows:
        progress("cluster: 1,000 partitions")
        for cluster in clusters:
            cluster.load("create", "--topic", "idle", "--topics", 100, "--partitions", 10, *rf)
        time.sleep(options.large_pause)
        # All in the same seconds, because a process still compiles for minutes: a later turn would look better.
        starts = [cluster.cpu() for cluster in clusters]
        time.sleep(10)
        for cluster, before in zip(clusters, starts):
            for first, last in zip(before, cluster.cpu()):
                table.add("idle with 1,000 partitions: CPU of a node", "% of a core", cluster.name, (last - first) * 10, absolute=("<=", 2))
            for node in cluster.nodes:
                table.add("idle with 1,000 partitions: memory of a node", "MiB", cluster.name, node.memory(), absolute=("<=", 200))

    if "cluster-create" in rows:
        progress("cluster: 3,000 partitions")
        for cluster in clusters:
            r = cluster.load("create", "--topic", "many", "--topics", 300, "--partitions", 10, *rf)
            table.add("3,000 partitions created and led", "s", cluster.name, r.get("led_s"), absolute=("<=", 10))
    for node in brokers:
        node.stop(signal.SIGKILL)
