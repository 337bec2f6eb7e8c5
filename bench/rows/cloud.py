"""The rows of `run` on the disk of a cloud machine: steady loads on one node and on three, and restarts with many partitions.

Each turn has new brokers, and no others run meanwhile.
"""
import contextlib
import math
import resource
import signal
import socket
import struct
import subprocess
import sys
import time
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor, wait
from pathlib import Path
from typing import NamedTuple

from brokers import CACHE, Broker, in_turn, load
from cluster import NODES, Cluster
from large import leaders
from rig import garbage
from rig.cloud_disks import SYNC_DELAY_NS, CloudDisks
from rig.common import Goal, Report, Table, progress
from rig.contestants import names

from rows.own_disks import NoLimit

ROWS = ["cloud-disk", "cloud-cluster", "cloud-restart"]
TOPIC = "cloud"
PRODUCE = ("produce", "--topic", TOPIC, "--record-size", 1024, "--batch", 1, "--inflight", 5)
PATIENCE_SECONDS = 600
PARTITIONS_PER_STEP = 2000  # Kafka refuses to create 10,000 with one request.


class Load(NamedTuple):
    partitions: int
    records_s: int

    def __str__(self) -> str:
        return f"{self.partitions:,} partitions, {self.records_s:,} records/s"


class Goals(NamedTuple):
    p50_ms: Goal = None
    p99_ms: Goal = None
    p99_to_kafka: Goal = None
    wal_mib: Goal = None
    paused_ms: Goal = None


ONE_NODE_GOALS = {
    Load(20, 20_000): Goals(p50_ms=("<=", 2 * (SYNC_DELAY_NS / 1e6 + 0.5))),  # Two syncs, each with 0.5 ms for the real disk.
    Load(1000, 20_000): Goals(p99_to_kafka=("<=", 2)),
    Load(1000, 40_000): Goals(p99_ms=("<=", 150), wal_mib=("<=", 1024)),
    Load(4000, 20_000): Goals(p99_ms=("<=", 300), p99_to_kafka=("<=", 1.5), wal_mib=("<=", 1024), paused_ms=("<=", 10)),
}


class TurnFailed(Exception):
    """The other turns can still run."""


def parse_loads(text: str) -> list[Load]:
    loads = []
    for item in text.split(","):
        numbers = item.split("x")
        if len(numbers) != 2 or not all(number.isdecimal() and int(number) > 0 for number in numbers):
            raise ArgumentTypeError(f"'{item}' is not PARTITIONSxRECORDS_A_SECOND with both above 0, such as 1000x20000")
        loads.append(Load(*map(int, numbers)))
    return loads


def parse_seconds(text: str) -> float:
    with contextlib.suppress(ValueError):
        if 0 < float(text) < math.inf:
            return float(text)
    raise ArgumentTypeError(f"'{text}' is not a number of seconds above 0")


def add_options(parser: ArgumentParser) -> None:
    for option, row, default in (
            ("--cloud-loads", "cloud-disk", "20x20000,200x20000,1000x20000,1000x40000,4000x20000"),
            ("--cloud-cluster-loads", "cloud-cluster", "200x5000"),
            ("--cloud-restart-loads", "cloud-restart", "10000x20000")):
        text = f"{row}: PARTITIONSxRECORDS_A_SECOND, comma separated; a record has 1 KiB ({default})"
        parser.add_argument(option, type=parse_loads, default=default, help=text)
    parser.add_argument("--cloud-warm", type=parse_seconds, default=15, help="cloud-*: seconds of load before measuring or stopping (15)")
    parser.add_argument("--cloud-seconds", type=parse_seconds, default=70, help="cloud-disk, cloud-cluster: length of a measured load (70)")


def measure(options: Namespace, rows: list[str], home: str | None, work: str, table: Table) -> None:
    def refuse(cause: str) -> None:
        """Ends the run, unless it has other rows."""
        if set(rows) <= set(ROWS):
            sys.exit(cause)
        progress(f"left out: {cause}")

    try:
        disks = CloudDisks(options, home, work)
    except NoLimit as reason:
        refuse(f"cannot imitate a cloud disk: {reason}")
        return

    def turns(row: str, size: int, loads: list[Load], run: Callable[[Turn], None]) -> None:
        for chosen in loads if row in rows else []:
            label = f"{row}, {chosen}"
            if reason := lack_of_files(chosen):
                refuse(f"{label}: {reason}")
                continue
            for round_number in range(options.rounds):
                for name in in_turn(names(options, home), round_number):
                    progress(f"{name}: {label} ({round_number + 1} of {options.rounds})")
                    # The brokers end first, which also ends a load that the pool would wait for.
                    with ThreadPoolExecutor(1) as pool, disks.running(name, size) as cluster:
                        try:
                            run(Turn(options, cluster, chosen, pool, table, label))
                        except TurnFailed as failure:
                            progress(f"{name}: {label}: {failure}")
                            table.add(f"{label}: **failed** in round {round_number + 1}", "turns", name, 1)

    # SIGTERM acts like Ctrl+C, so that no cgroup stays behind.
    previous = signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        turns("cloud-disk", 1, options.cloud_loads, Turn.steady)
        turns("cloud-cluster", NODES, options.cloud_cluster_loads, Turn.steady)
        turns("cloud-restart", 1, options.cloud_restart_loads, Turn.restart)
    finally:
        signal.signal(signal.SIGTERM, previous)


def lack_of_files(chosen: Load) -> str | None:
    """Chronik keeps two files of each partition open, and needs some more for other uses."""
    needed, limit = 2 * chosen.partitions + 2000, resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    return f"needs {needed:,} open files, but `ulimit -Hn` is {limit:,}; raise it, or choose fewer partitions" if needed > limit else None


def wal_mib(node: Broker) -> float:
    """The space that the WAL's folder takes, including files that wait for reuse."""
    blocks = 0
    for file in Path(node.folder, "data", "wal").iterdir():
        with contextlib.suppress(FileNotFoundError):
            blocks += file.stat().st_blocks
    return blocks * 512 / (1 << 20)


def times_aside(node: Broker) -> int:
    return Path(node.folder, "output.txt").read_text(errors="replace").count("steps aside")


def grow_topic(address: tuple[str, int], partitions: int) -> None:
    """Sends version 0 of CreatePartitions."""
    topic = struct.pack(">ih", 1, len(TOPIC)) + TOPIC.encode()
    request = struct.pack(">hhih", 37, 0, 1, 5) + b"bench" + topic + struct.pack(">iii?", partitions, -1, PATIENCE_SECONDS * 1000, False)
    try:
        with socket.create_connection(address, timeout=PATIENCE_SECONDS) as connection, connection.makefile("rb") as stream:
            connection.sendall(struct.pack(">i", len(request)) + request)
            response = stream.read(struct.unpack(">i", stream.read(4))[0])
    except (OSError, struct.error) as cause:
        raise TurnFailed(f"no answer to CreatePartitions: {cause}") from cause
    result = response[8 + len(topic):]  # After the correlation id, the throttle time and the topic.
    if error := struct.unpack_from(">h", result)[0]:
        raise TurnFailed(f"cannot create {partitions:,} partitions: error {error} {result[4:].decode(errors='replace')}")


class Turn:
    """One load on one new cluster."""

    def __init__(self, options: Namespace, cluster: Cluster, chosen: Load, pool: ThreadPoolExecutor, table: Table, label: str) -> None:
        self.options, self.cluster, self.load, self.pool, self.table, self.label = options, cluster, chosen, pool, table, label

    def steady(self) -> None:
        self.prepare()
        before = None if self.cluster.name == CACHE else garbage.count(self.cluster.nodes)
        producer, largest_wal = self.start_load(self.options.cloud_seconds), 0.0
        while self.cluster.name != CACHE and not producer.done():
            wait([producer], timeout=0.5)
            largest_wal = max(largest_wal, *map(wal_mib, self.cluster.nodes))
        if self.cluster.name != CACHE and len(self.cluster.nodes) > 1:
            self.add("times that a node stepped aside", "times", sum(map(times_aside, self.cluster.nodes)), absolute=("<=", 0))
        report = self.checked(producer)
        goals = ONE_NODE_GOALS.get(self.load, Goals()) if len(self.cluster.nodes) == 1 else Goals()
        self.add("achieved", "MB/s", report["mb_s"])
        self.add("ack p50", "ms", report["p50_ms"], absolute=goals.p50_ms)
        self.add("ack p99", "ms", report["p99_ms"], absolute=goals.p99_ms, cache=goals.p99_to_kafka)
        self.add("CPU of all brokers", "s/GB", report["broker_cpu_s_per_gb"])
        if before:
            paused = garbage.count(self.cluster.nodes).paused_seconds - before.paused_seconds
            self.add("pauses for garbage collection", "ms/s", 1000 * paused / report["wall_s"], absolute=goals.paused_ms)
        if largest_wal:
            self.add("largest WAL", "MiB", largest_wal, absolute=goals.wal_mib)

    def restart(self) -> None:
        self.prepare()
        self.add("stop", "s", self.timed_stop(), absolute=("<=", 10))
        self.add("start after a stop", "s", self.timed_start(), cache=("<=", 0.5))
        producer = self.start_load(self.options.cloud_warm + PATIENCE_SECONDS, with_cpu=False)
        if wait([producer], timeout=self.options.cloud_warm).done:
            raise TurnFailed("the load ended before the kill")
        progress("  kill -9, so the load will report an error")
        self.cluster.nodes[0].stop(signal.SIGKILL)
        if not producer.result().get("records"):
            raise TurnFailed("nothing was written before the kill; raise --cloud-warm")
        self.add("start after kill -9", "s", self.timed_start(), cache=("<=", 0.5))

    def add(self, what: str, unit: str, value: float, absolute: Goal = None, cache: Goal = None) -> None:
        progress(f"  {what}: {value:,.1f} {unit}")
        self.table.add(f"{self.label}: {what}", unit, self.cluster.name, value, absolute=absolute, cache=cache)

    def prepare(self) -> None:
        """Creates the topic, and warms the brokers up."""
        partitions = min(self.load.partitions, PARTITIONS_PER_STEP)
        self.cluster.load(*PRODUCE, "--partitions", partitions, "--replicas", len(self.cluster.nodes), "--requests", 0)
        while partitions < self.load.partitions:
            partitions = min(self.load.partitions, partitions + PARTITIONS_PER_STEP)
            grow_topic(self.cluster.address, partitions)
        self.until_writable()
        self.checked(self.start_load(self.options.cloud_warm))

    def start_load(self, seconds: float, with_cpu: bool = True) -> Future[Report]:
        pids = [node.process.pid for node in self.cluster.nodes] if with_cpu else []
        arguments = (*PRODUCE, "--rate", self.load.records_s, "--seconds", seconds)
        return self.pool.submit(load, self.cluster.name, self.cluster.address, pids, arguments)

    @staticmethod
    def checked(producer: Future[Report]) -> Report:
        report = producer.result()
        if not report.get("records") or report["errors"]:
            raise TurnFailed("the load had errors")
        return report

    def until_writable(self) -> None:
        """Waits until one write to all partitions succeeds."""
        began = time.monotonic()
        while time.monotonic() - began < PATIENCE_SECONDS:
            for node in self.cluster.nodes:
                if node.process.poll() is not None:
                    raise TurnFailed("a broker has ended:\n" + Path(node.folder, "output.txt").read_text(errors="replace")[-2000:])
            # Metadata comes first: it costs less than the load generator, which would also create a missing topic.
            led = sum(count for leader, count in leaders(self.cluster.address).items() if leader >= 0)
            if led >= self.load.partitions:
                if self.cluster.load(*PRODUCE, "--requests", 1).get("records") == self.load.partitions:
                    return
                time.sleep((time.monotonic() - began) / 20)  # Failed writes slow the start, so accept an error of 5 % for fewer of them.
            time.sleep(0.1)
        raise TurnFailed(f"no write to all partitions succeeded within {PATIENCE_SECONDS} s")

    def timed_stop(self) -> float:
        """Broker.stop would kill the process after 30 s."""
        process, began = self.cluster.nodes[0].process, time.monotonic()
        process.terminate()
        try:
            code = process.wait(PATIENCE_SECONDS)
        except subprocess.TimeoutExpired as cause:
            raise TurnFailed(f"the broker did not stop within {PATIENCE_SECONDS} s") from cause
        if code not in (0, 128 + signal.SIGTERM):  # The second is Java's.
            raise TurnFailed(f"the stop ended after {time.monotonic() - began:.1f} s with exit code {code}")
        return time.monotonic() - began

    def timed_start(self) -> float:
        began = time.monotonic()
        self.cluster.nodes[0].launch()
        self.until_writable()
        return time.monotonic() - began
