"""A cluster with thousands of partitions: creating them, losing a node, its return, and suspending a node."""
import collections
import os
import signal
import socket
import struct
import sys
import time

from brokers import CACHE, OURS, kafka_nodes
from cluster import NODES, Cluster, chronik_nodes

ROWS = ["large"]
TOPIC = 10  # Partitions of each topic.
PATIENCE = 300


def partitions(address, timeout=10):
    """The leader (-1 for none), the number of in-sync replicas and the preferred leader of each partition. Empty without an answer."""
    body = struct.pack(">hhih", 3, 5, 1, 5) + b"bench" + struct.pack(">i", -1) + b"\0"
    try:
        with socket.create_connection(address, timeout=timeout) as s:
            s.sendall(struct.pack(">i", len(body)) + body)
            stream = s.makefile("rb")
            answer = stream.read(struct.unpack(">i", stream.read(4))[0])
    except (OSError, struct.error):
        return []
    at = 8  # After the correlation id and the throttle time.

    def number(form):
        nonlocal at
        value = struct.unpack_from(form, answer, at)[0]
        at += struct.calcsize(form)
        return value

    def skip(form, size=1):
        nonlocal at
        count = number(form)  # This call also advances the position.
        at += max(0, count) * size
        return count

    for _ in range(number(">i")):
        at += 4
        skip(">h")
        at += 4
        skip(">h")
    skip(">h")
    at += 4
    found = []
    for _ in range(number(">i")):
        at += 2
        skip(">h")
        at += 1
        for _ in range(number(">i")):
            error, _, leader, _, preferred = struct.unpack_from(">hiiii", answer, at)
            at += 10
            _, in_sync, _ = (skip(">i", 4) for _ in ("all replicas", "in-sync ones", "offline ones"))
            found.append((-1 if error == 5 else leader, in_sync, preferred))
    return found


def leaders(address):
    """Number of partitions that each node leads; key -1 counts those without a leader. Empty without an answer."""
    return collections.Counter(leader for leader, _, _ in partitions(address))


def until_in_sync(node, count):
    """Seconds until every partition has all of its replicas in sync."""
    began = time.monotonic()
    while sum(in_sync == NODES for _, in_sync, _ in partitions(node.address)) < count:
        if time.monotonic() - began > PATIENCE:
            return None
        time.sleep(0.2)
    return time.monotonic() - began


def until_returned(node, count, began):
    """Seconds until every partition has its preferred leader."""
    while sum(leader == preferred for leader, _, preferred in partitions(node.address)) < count:
        if time.monotonic() - began > PATIENCE:
            return None
        time.sleep(1)
    return time.monotonic() - began


def until_led(node, partitions, dead=None, began=None):
    """Seconds until Metadata returns a living leader for every partition."""
    began = began or time.monotonic()
    while True:
        led = leaders(node.address)
        if sum(led.values()) >= partitions and led.get(-1, 0) == 0 and (dead is None or led.get(dead, 0) == 0):
            return time.monotonic() - began
        if time.monotonic() - began > PATIENCE:
            print(f"  {node.name}: after {PATIENCE} s: {led}", file=sys.stderr)
            return None
        time.sleep(0.1)


def busy(nodes, seconds):
    """CPU usage of each node, in percent of a core."""
    before = [node.cpu() for node in nodes]
    time.sleep(seconds)
    return [(after - first) / seconds * 100 for first, after in zip(before, (node.cpu() for node in nodes))]


def rest(nodes, seconds):
    """Waits until the nodes are idle, and returns the CPU seconds that they used until then."""
    before = sum(node.cpu() for node in nodes)
    time.sleep(seconds)
    return sum(node.cpu() for node in nodes) - before


def measure(options, home, work, table):
    for count in options.large_partitions.split(","):
        brokers = [Cluster(OURS, chronik_nodes(options, os.path.join(work, f"large-{count}"), options.port))]
        if home:
            port = options.port + 3 * NODES
            brokers.append(Cluster(CACHE, kafka_nodes(CACHE, home, os.path.join(work, f"kafka-large-{count}"), port, NODES)))
        for cluster in brokers:
            try:
                measure_one(options, cluster, int(count), table)
            finally:
                for node in cluster.nodes:
                    node.stop(signal.SIGKILL)


def measure_one(options, cluster, count, table):
    """All measurements for one cluster and one number of partitions."""
    label = f"{count:,} partitions"

    def add(what, unit, value, goal=None):
        print(f"[{time.strftime('%H:%M:%S')}] {cluster.name}: {label}: {what}: {value if value is None else round(value, 2)} {unit}", file=sys.stderr)
        table.add(f"{label}: {what}", unit, cluster.name, value, absolute=goal and ("<=", goal))

    def settle(event, node):
        """The next event must not meet leaderships on their way back. Kafka returns them only every 5 minutes."""
        if cluster.name == OURS:
            add(f"{event}: its leaderships are back", "s", until_returned(node, count, node.began))
        add(f"{event}: CPU of all afterwards", "s", rest(cluster.nodes, options.large_pause))

    cluster.start()
    first, victim, other = cluster.nodes
    time.sleep(2)
    began = time.monotonic()
    cluster.load("create", "--topic", "large", "--topics", count // TOPIC, "--partitions", TOPIC, "--replicas", NODES)
    add("created and led", "s", until_led(first, count, began=began), count / 1000)
    time.sleep(options.large_pause)
    add("idle CPU of a node", "% of a core", sum(busy(cluster.nodes, 10)) / NODES, 2)

    victim.stop(signal.SIGKILL)
    add("a node is killed: all led again", "s", until_led(first, count, dead=2), max(1, count / 2000))
    add("a node is killed: CPU of the others afterwards", "s", rest([first, other], options.large_pause))
    add("idle CPU of a node while one is dead", "% of a core", sum(busy([first, other], 10)) / 2, 2)

    victim.launch()
    victim.ready(brokers=NODES)
    add("the node returns: it answers", "s", time.monotonic() - victim.began)
    add("the node returns: all led", "s", until_led(victim, count, began=victim.began))
    settle("the node returns", victim)

    began = time.monotonic()
    other.stop()
    add("a node is stopped: it has ended", "s", time.monotonic() - began)
    add("a node is stopped: all led", "s", until_led(first, count, dead=3, began=began))
    other.launch()
    other.ready(brokers=NODES)
    add("a node is stopped and started: all led", "s", until_led(other, count, began=other.began))
    settle("a node is stopped and started", other)

    def still(at, node):
        return f"{at}) kill -STOP {node.process.pid}; sleep 3; kill -CONT {node.process.pid};;"

    cases = " ".join(still(at, node) for at, node in enumerate(cluster.nodes, 1))
    r = cluster.load("gap", "--topic", "large-0", "--seconds", 15, "--exec", f"case {{leader}} in {cases} esac")
    add("a leader stands still for 3 s: longest time without an append", "ms", r.get("victim_ms"))
    add("a leader stands still for 3 s: partitions of others", "ms", r.get("other_ms"))
    if cluster.name == OURS:
        until_returned(first, count, time.monotonic())
    add("a leader stands still for 3 s: CPU of all afterwards", "s", rest(cluster.nodes, options.large_pause))
    add("idle CPU of a node afterwards", "% of a core", sum(busy(cluster.nodes, 10)) / NODES, 2)
