"""
The rows of `run` for what a node collects with age. `replay` starts a node whose write-ahead log is full of small batches. In `departed`,
producers and groups each come once and leave, beside a steady client. The node has the heap of the Helm chart.
"""
import contextlib
import itertools
import multiprocessing
import os
import shutil
import signal
import sys
import time
import uuid
from argparse import Namespace
from collections.abc import Iterator
from multiprocessing.connection import Connection as Pipe

from brokers import OURS, Broker, chronik
from rig.common import Table, progress
from rig.pipelined import (
    Connection,
    commit,
    commit_failed,
    find_coordinator,
    produce,
    produce_failed,
)
from rig.questions import batch
from store import until

from rows.aged import peak_memory
from rows.distant import CHART_HEAP_BYTES

ROWS = ["replay", "departed"]
REPLAYED_PARTITIONS = range(20)
REPLAYED_ENTRIES = (200_000, 3_000_000)  # The second number fills the write-ahead log.
PARTITIONS = 100
PRODUCERS = 1_000_000
GROUPS = 100_000
GROUP_PARTITIONS = range(10)
ONE = range(1)


def measure(options: Namespace, rows: list[str], work: str, brokers: list[Broker], table: Table) -> None:
    for entries in REPLAYED_ENTRIES if "replay" in rows else ():
        with new_node(options, work, brokers) as node:
            measure_replay(options, node, entries, table)
    if "departed" in rows:
        with new_node(options, work, brokers) as node:
            measure_departed(node, table)


@contextlib.contextmanager
def new_node(options: Namespace, work: str, brokers: list[Broker]) -> Iterator[Broker]:
    node = chronik(options, os.path.join(work, "old-node"), options.port)
    node.command = ["env", f"DOTNET_GCHeapHardLimit={CHART_HEAP_BYTES:x}", *node.command]
    brokers.append(node)
    node.start()
    yield node
    brokers.pop().stop(signal.SIGKILL)
    with open(os.path.join(node.folder, "output.txt"), errors="replace") as output:
        if "OutOfMemory" in output.read():
            sys.exit("the node has run out of memory")
    shutil.rmtree(node.folder)


def open_files(node: Broker) -> int:
    assert node.process
    return len(os.listdir(f"/proc/{node.process.pid}/fd"))


def create(node: Broker, topic: str, partitions: int) -> None:
    node.load("produce", "--topic", topic, "--partitions", partitions, "--requests", 1, "--conns", 1)


def restart(node: Broker, write: bytes) -> float:
    """Kills the node. Returns the seconds from its start until all partitions take the write."""
    node.stop(signal.SIGKILL)
    node.start()
    with contextlib.closing(Connection(node.address)) as connection:
        while produce_failed(connection.ask(write)):
            if time.monotonic() - node.began > 120:
                sys.exit("the node takes no writes after its start")
            time.sleep(0.01)
    return float(time.monotonic() - node.began)


def measure_replay(options: Namespace, node: Broker, entries: int, table: Table) -> None:
    progress(f"replay: writing {entries:,} small batches")
    create(node, "replayed", len(REPLAYED_PARTITIONS))
    write = produce("replayed", REPLAYED_PARTITIONS, batch("x"))
    with contextlib.closing(Connection(node.address)) as connection:
        if any(map(produce_failed, connection.ask_all(itertools.repeat(write, entries // len(REPLAYED_PARTITIONS))))):
            sys.exit("replay: a write has failed")
    running = peak_memory(node)
    label = f"{entries:,} entries in the WAL"
    table.add(f"{label}: peak memory of the run", "MiB", OURS, running)
    for _ in range(options.rounds):
        goal = ("<=", 2.0) if entries == REPLAYED_ENTRIES[0] else None
        table.add(f"{label}: start until all partitions take a write", "s", OURS, restart(node, write), absolute=goal)
        table.add(f"{label}: peak memory of the start", "x the run's", OURS, peak_memory(node) / running, absolute=("<=", 1.25))


def steady_client(address: tuple[str, int], pipe: Pipe) -> None:
    """Writes and commits every 10 ms, until it gets a message. Sends one when it has begun, and at the end its errors and latencies."""
    connection = Connection(address)
    producer = next(connection.new_producers(1))
    connection.ask(find_coordinator("steady"))
    until(lambda: not commit_failed(connection.ask(commit("steady", "steady", ONE, 0))), "the steady client's first commit", 60)
    errors, latencies = 0, list[float]()
    while not pipe.poll(0.01):
        began = time.monotonic()
        errors += produce_failed(connection.ask(produce("steady", ONE, batch("x", producer, len(latencies)))))
        errors += commit_failed(connection.ask(commit("steady", "steady", ONE, len(latencies))))
        latencies.append(time.monotonic() - began)
        if len(latencies) == 1:
            pipe.send(None)
    pipe.send((errors, sorted(latencies)))


def measure_departed(node: Broker, table: Table) -> None:
    create(node, "jobs", PARTITIONS)
    create(node, "steady", 1)
    pipe, other_end = multiprocessing.Pipe()
    multiprocessing.Process(target=steady_client, args=(node.address, other_end), daemon=True).start()
    other_end.close()
    pipe.recv()
    with contextlib.closing(Connection(node.address)) as connection:
        progress(f"departed: {PRODUCERS:,} producers")
        writes = (
            produce("jobs", range(producer % PARTITIONS, producer % PARTITIONS + 1), batch("x", producer, 0))
            for producer in connection.new_producers(PRODUCERS))
        table.add("departed clients: accepted", "producers", OURS, PRODUCERS - sum(map(produce_failed, connection.ask_all(writes))))
        progress(f"departed: {GROUPS:,} groups")
        commits = (commit(str(uuid.uuid4()), "jobs", GROUP_PARTITIONS, 1) for _ in range(GROUPS))
        table.add("departed clients: accepted for their offsets", "groups", OURS, GROUPS - sum(map(commit_failed, connection.ask_all(commits))))
    pipe.send(None)
    errors, latencies = pipe.recv()
    table.add("departed clients: the steady client's errors", "requests", OURS, errors, absolute=("<=", 0))
    table.add("departed clients: its write and commit, p99", "ms", OURS, 1000 * latencies[len(latencies) * 99 // 100])
    table.add("departed clients: its longest write and commit", "ms", OURS, 1000 * latencies[-1])
    table.add("departed clients: peak memory of the run", "MiB", OURS, peak_memory(node))
    write = produce("jobs", range(PARTITIONS), batch("x"))
    table.add("departed clients: start until all partitions take a write", "s", OURS, restart(node, write))
    with contextlib.closing(Connection(node.address)) as connection:
        until(lambda: not commit_failed(connection.ask(commit("steady", "steady", ONE, 0))), "a commit after the start", 60)
    table.add("departed clients: peak memory of the start", "MiB", OURS, peak_memory(node))
    table.add("departed clients: open files", "files", OURS, open_files(node))
