"""The clients that run while a node is ill. All write to one topic, and each reads all of it in a group of its own.

The programs print a line for each event: "written PARTITION OFFSET VALUE", "read PARTITION OFFSET VALUE" or "committed VALUE".
"""
import contextlib
import itertools
import re
import subprocess
import sys
import threading
import time
import zlib
from argparse import Namespace
from collections import defaultdict
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from rig.ill_cluster import BUSY, PARTITIONS, PAYMENTS, IllCluster, until
from rig.illnesses import MARK
from rig.questions import Connection

LIBRDKAFKA, JAVA, DOTNET = "librdkafka", "Java", "Chronik.Client"
CLIENTS = [LIBRDKAFKA, JAVA, DOTNET]
INTERVAL_SECONDS = 0.1
KCAT_CONSUMER = "kcat-consumer"
KCAT_LINE_BYTES = 1024  # kcat reads its input in pieces of this size, and would hold shorter lines back.
KCAT_DELIVERY = re.compile(r"% Message delivered to partition (\d+) \(offset (\d+)\)")


class Event(NamedTuple):
    at: float
    offset: int
    value: str  # Empty if the client does not tell.


class Flow:
    """What a producer has had acknowledged, or what a consumer has read."""

    def __init__(self, partitions: int = PARTITIONS) -> None:
        self.partitions: list[list[Event]] = [[] for _ in range(partitions)]

    def add(self, partition: int, offset: int, value: str) -> None:
        self.partitions[partition].append(Event(time.monotonic(), offset, value))

    def count_since(self, moment: float) -> int:
        """The events of the partition that has the fewest."""
        return min(sum(event.at > moment for event in events) for events in self.partitions)

    def silence(self) -> float:
        """The longest pause that is not over."""
        return time.monotonic() - min(events[-1].at for events in self.partitions)

    def longest_pause(self, since: float) -> float:
        """In any one partition, including a pause that is not over."""
        times = [[since, *(event.at for event in events if event.at > since), time.monotonic()] for events in self.partitions]
        return max(later - earlier for one in times for earlier, later in itertools.pairwise(one))


def compile_java(home: str, work: Path) -> None:
    source = Path(__file__).with_name("SteadyClient.java")
    subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", f"{home}/libs/*", "-d", work, source], check=True)


class Clients:
    """The output that is no event goes to the cluster's folder, into a file for each program."""

    def __init__(self, cluster: IllCluster, options: Namespace, work: Path) -> None:
        self.cluster, self.options, self.work = cluster, options, work
        self.written: dict[str, Flow] = defaultdict(Flow)
        self.read: dict[str, Flow] = defaultdict(Flow)
        self.transactions = Flow(1)
        self.groups = {name: cluster.name_at_patient(name.lower()) for name in CLIENTS}
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.kcat_consumer: list[str] = []
        self.threads: list[threading.Thread] = []
        self.stopped = threading.Event()

    @property
    def flows(self) -> dict[str, Flow]:
        producers = {f"the producer of {name}": self.written[name] for name in CLIENTS}
        return producers | {f"the consumer of {name}": self.read[name] for name in CLIENTS}

    @contextlib.contextmanager
    def running(self, with_transactions: bool = False, jobs_at_once: int = 1) -> Iterator[None]:
        """Begins when all clients keep up."""
        flows = self.flows | ({"the producer of transactions": self.transactions} if with_transactions else {})
        try:
            self.start_kcat()
            self.start_java(with_transactions)
            steady = [self.options.dotnet_client, "steady", *self.arguments_of(DOTNET)]
            self.start(DOTNET, DOTNET, [*steady, self.cluster.name, str(jobs_at_once)])
            for partition in range(PARTITIONS):
                self.in_background(self.write_to_leader, partition)
            until("kcat reads", self.kcat_reads)
            for name, flow in flows.items():
                self.await_flow(name, flow, since=0)
            started = time.monotonic()
            for name, flow in flows.items():
                self.await_flow(name, flow, started)
            yield
        finally:
            self.stopped.set()
            for process in self.processes.values():
                process.kill()
                process.wait()
            for thread in self.threads:
                thread.join()

    def await_flow(self, name: str, flow: Flow, since: float) -> None:
        def goes_on() -> bool:
            self.require_running()
            return flow.count_since(since) >= 10

        until(f"{name} goes on in each partition", goes_on)

    def require_running(self) -> None:
        for program, process in self.processes.items():
            if process.poll() is not None:
                sys.exit(f"{program} has ended with exit code {process.returncode}")

    def ends(self) -> list[int]:
        """The last offset of each partition that a client has written."""
        return [max(self.written[name].partitions[partition][-1].offset for name in CLIENTS) for partition in range(PARTITIONS)]

    def has_committed(self, name: str, ends: list[int]) -> bool:
        return all(offset > ends[partition] for partition, offset in self.cluster.committed(self.groups[name]).items())

    def arguments_of(self, name: str) -> list[str]:
        return [self.cluster.servers, BUSY, str(PARTITIONS), self.groups[name]]

    def start_kcat(self) -> None:
        kcat = ["kcat", "-b", self.cluster.servers, *(["-d", "broker,topic,metadata,cgrp"] if self.options.debug else [])]
        producer = self.start(LIBRDKAFKA, "kcat-producer", [*kcat, "-P", "-vv", "-K:", "-t", BUSY, "-X", "enable.idempotence=true"])
        self.in_background(self.feed_kcat, producer)
        reading = ["-u", "-X", "auto.offset.reset=earliest", "-f", r"read %p %o %s\n", "-G", self.groups[LIBRDKAFKA], BUSY]
        self.kcat_consumer = [*kcat, *reading]
        self.start(LIBRDKAFKA, KCAT_CONSUMER, self.kcat_consumer)

    def kcat_reads(self) -> bool:
        """The start of the clients can cause elections. If its coordinator changes just as it gets its partitions, kcat gives up."""
        has_ended = self.processes[KCAT_CONSUMER].poll() is not None
        if has_ended and "Not coordinator" in (self.cluster.folder / f"{KCAT_CONSUMER}.txt").read_text():
            self.start(LIBRDKAFKA, KCAT_CONSUMER, self.kcat_consumer)
        return self.read[LIBRDKAFKA].count_since(0) > 0

    def start_java(self, with_transactions: bool) -> None:
        java = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
        java += [f"-Dlog4j2.level={'DEBUG' if self.options.debug else 'WARN'}", "-cp", f"{self.work}:{self.options.kafka_home}/libs/*"]
        transactions = [PAYMENTS, self.cluster.name_at_patient("payer", of_transactions=True)] if with_transactions else []
        self.start(JAVA, JAVA, [*java, "SteadyClient", *self.arguments_of(JAVA), *transactions])

    def start(self, client: str, program: str, command: list[str]) -> subprocess.Popen[bytes]:
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.processes[program] = process
        for stream in (process.stdout, process.stderr):
            self.in_background(self.listen, client, stream, self.cluster.folder / f"{program}.txt")
        return process

    def in_background(self, work: Callable[..., None], *arguments: object) -> None:
        self.threads.append(threading.Thread(target=work, args=arguments))
        self.threads[-1].start()

    def listen(self, client: str, lines: Iterator[bytes], log: Path) -> None:
        with log.open("a", buffering=1) as others:
            for line in (line.decode(errors="replace") for line in lines):
                if delivery := KCAT_DELIVERY.match(line):
                    line = "written {} {}".format(*delivery.groups())
                match line.split():
                    case ["written", partition, offset, *value]:
                        self.written[client].add(int(partition), int(offset), "".join(value))
                    case ["read", partition, offset, value]:
                        self.read[client].add(int(partition), int(offset), value)
                    case ["committed", value]:
                        self.transactions.add(0, -1, value)
                    case _:
                        others.write(f"{time.time():.3f} {line}")

    def feed_kcat(self, producer: subprocess.Popen[bytes]) -> None:
        """librdkafka chooses the partition by the key's CRC."""
        keys = {zlib.crc32(key) % PARTITIONS: key for key in (b"%d" % number for number in range(100))}.values()
        numbers = itertools.count()
        with contextlib.suppress(BrokenPipeError):
            while producer.stdin and not self.stopped.wait(INTERVAL_SECONDS):
                for key in keys:
                    producer.stdin.write((b"%s:%s-%d" % (key, LIBRDKAFKA.encode(), next(numbers))).ljust(KCAT_LINE_BYTES - 1) + b"\n")
                producer.stdin.flush()

    def write_to_leader(self, partition: int) -> None:
        """Asks a healthy node for the leader before each write. So consumers get records, even while all other producers are stuck."""
        connections = {number: Connection(node.broker.address, timeout=1) for number, node in self.cluster.nodes.items()}
        witness = connections[self.cluster.healthy[0].number]
        numbers = itertools.count()
        while not self.stopped.wait(INTERVAL_SECONDS):
            with contextlib.suppress(OSError):
                for found in witness.partitions(BUSY):
                    if found.number == partition and found.leader in connections:
                        connections[found.leader].write(BUSY, [partition], f"{MARK}{partition}-{next(numbers)}")
        for connection in connections.values():
            connection.close()
