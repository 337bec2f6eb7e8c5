"""The row of `run` for scheduled records, on three nodes: lateness, failover, a burst, and idle schedules. It needs kcat."""
import http.client
import json
import os
import signal
import subprocess
import threading
import time
import urllib.request
from argparse import Namespace
from itertools import pairwise

from brokers import OURS, Broker
from cluster import Cluster, chronik_nodes
from rig.common import Table, progress

ROWS = ["schedules"]
PORT = 29480
SERVERS = ",".join(f"127.0.0.1:{PORT + 3 * node}" for node in range(3))
RECORD = b"x" * 100 + b"\n"


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    nodes = chronik_nodes(options, os.path.join(work, "schedules"), PORT)
    brokers += nodes
    Cluster(OURS, nodes).start()
    lateness(options, table)
    burst(options, nodes, table)
    idle(options, nodes, table)
    for count in (100_000, 1_000_000):
        failover(options, nodes, count, table)
    for node in nodes:
        node.stop(signal.SIGKILL)


def create(options: Namespace, target: str, delay_ms: int) -> str:
    """Creates a target and its schedule, and returns the schedule's name."""
    progress(f"schedules: {target}")
    line = [options.chronik, "topic", "create", "-b", SERVERS, "-p", "1", "-r", "3", "-c", "message.timestamp.type=LogAppendTime"]
    for words in ([target], [f"{target}-later", "-c", f"schedule.target={target}", "-c", f"schedule.delay.ms={delay_ms}"]):
        subprocess.run(line + words, stdout=subprocess.DEVNULL, check=True)
    return f"{target}-later"


def kcat(topic: str, *words: str) -> list[str]:
    return ["kcat", "-q", "-b", SERVERS, "-t", topic, *words]


def fill(topic: str, count: int, due: float) -> None:
    header = f"chronik.deliver.at={int(due * 1000)}"
    subprocess.run(kcat(topic, "-P", "-H", header, "-X", "batch.size=65536"), input=RECORD * count, check=True)


def trickle(topic: str, rate: int, seconds: int) -> None:
    with subprocess.Popen(kcat(topic, "-P"), stdin=subprocess.PIPE, bufsize=0) as producer:
        assert producer.stdin is not None
        began = time.monotonic()
        for tick in range(seconds * 100):
            time.sleep(max(0.0, began + tick / 100 - time.monotonic()))
            producer.stdin.write(RECORD * (rate // 100))


def append_times(topic: str, count: int) -> list[int]:
    """Waits for so many records."""
    return [int(line) for line in subprocess.check_output(kcat(topic, "-C", "-c", str(count), "-f", "%T\n"), timeout=120).split()]


def metric(node: Broker, name: str) -> float:
    with urllib.request.urlopen(f"http://127.0.0.1:{node.address[1] + 1}/metrics") as answer:
        return sum(float(line.split("} ")[1].split()[0]) for line in answer.read().decode().splitlines() if line.startswith(name))


def add_times(table: Table, label: str, times: list[float]) -> None:
    for percent in (50, 99):
        table.add(f"{label}, p{percent}", "ms", OURS, sorted(times)[len(times) * percent // 100])


def lateness(options: Namespace, table: Table) -> None:
    """From the due time until a consumer has the record. The first two thirds warm up."""
    rate, seconds = 10_000, 30
    schedule = create(options, "steady", 1_000)
    producer = threading.Thread(target=trickle, args=(schedule, rate, seconds))
    producer.start()
    with subprocess.Popen(kcat("steady", "-C", "-u", "-c", str(rate * seconds), "-f", "\n"), stdout=subprocess.PIPE) as consumer:
        arrivals = [time.time() * 1000 for _ in consumer.stdout or []]
    producer.join()
    late = [arrival - appended - 1_000 for arrival, appended in zip(arrivals, append_times(schedule, rate * seconds), strict=True)]
    add_times(table, "lateness at 10,000 records a second", late[len(late) * 2 // 3:])


def burst(options: Namespace, nodes: list[Broker], table: Table) -> None:
    """Another producer writes one record at a time over HTTP, before and while a million records are delivered."""
    create(options, "other", 0)
    due = time.time() + 15
    fill(create(options, "burst", 0), 1_000_000, due)
    console = http.client.HTTPConnection("127.0.0.1", PORT + 1)
    writes: list[tuple[float, float]] = []
    while time.time() < due or any(metric(node, "chronik_schedule_waiting") for node in nodes):
        for _ in range(200):
            began = time.time()
            console.request("POST", "/api/v1/topics/other/records", b'{"value": "x"}', {"Content-Type": "application/json"})
            answer = console.getresponse()
            content = answer.read()
            if answer.status >= 300:
                raise RuntimeError(content)
            writes.append((began, (time.time() - began) * 1000))
    end = append_times("burst", 1_000_000)[-1] / 1000
    table.add("a million records that are due together", "s", OURS, end - due)
    add_times(table, "another producer before", [took for began, took in writes if due - 4 < began < due])
    add_times(table, "another producer meanwhile", [took for began, took in writes if due < began < end])


def leader_of(nodes: list[Broker], topic: str) -> Broker:
    return nodes[int(json.loads(subprocess.check_output(kcat(topic, "-L", "-J")))["topics"][0]["partitions"][0]["leader"]) - 1]


def failover(options: Namespace, nodes: list[Broker], count: int, table: Table) -> None:
    """The longest pause between deliveries, while records fall due all the time and the others wait for an hour."""
    target = f"waiting-{count}"
    schedule = create(options, target, 3_000)
    before = [node.memory() for node in nodes]
    fill(schedule, count, time.time() + 3_600)
    trickle(schedule, 1_000, 4)
    leader = leader_of(nodes, schedule)
    table.add(f"{count:,} waiting: growth of the leader's memory", "MiB", OURS, leader.memory() - before[nodes.index(leader)])
    table.add(f"{count:,} waiting: the leader's memory", "MiB", OURS, leader.memory())
    leader.stop(signal.SIGKILL)
    pause = max(second - first for first, second in pairwise(append_times(target, 4_000)))
    table.add(f"{count:,} waiting: from the leader's death to the next delivery", "s", OURS, pause / 1000)
    Cluster(OURS, nodes).start()


def idle(options: Namespace, nodes: list[Broker], table: Table) -> None:
    fill(create(options, "idle", 0), 1_000, time.time() + 3_600)
    counts = []
    for _ in range(2):
        time.sleep(5)
        counts.append(sum(metric(node, "chronik_raft_append_entries") for node in nodes))
    table.add("Raft appends in 5 s, while records wait", "messages", OURS, counts[1] - counts[0])
