"""
The rows of `run` for a migration from one Kafka node to one new Chronik node. `import` measures `chronik import run` beside MirrorMaker 2.
With --baseline, it takes turns with that importer instead. `import-switch` measures the pause of a producer that moves.
"""
import contextlib
import functools
import json
import math
import os
import struct
import subprocess
import sys
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from dataclasses import dataclass

from brokers import (
    BASELINE,
    CACHE,
    OURS,
    Broker,
    chronik,
    executable,
    in_turn,
    kafka_nodes,
)
from links import Client
from rig import mirror_maker
from rig.common import Goal, Table, checked_load, progress
from rig.delay import DelayingProxy
from rig.programs import PATIENCE_SECONDS, POLL_SECONDS, Program, started
from store import metric

from rows.restore import BATCH_BYTES, TOPIC_PARTITIONS, lose

ROWS = ["import", "import-switch"]
ROUND_TRIP_MS = 20
SWITCH_PARTITIONS = 10
SWITCH_RECORDS_PER_SECOND = 100
UNRELATED_GROUPS = 1500
KAFKA_PORT, CONTROLLER_PORT, BEHIND_PROXY_PORT, PROXY_PORT = range(2, 6)  # Added to --port. Chronik has the first two.

Offsets = dict[tuple[str, int], int]


@dataclass
class Backlog:
    """What Kafka holds. All records have the same size."""

    topics: list[str]
    ends: Offsets
    megabytes: float


@dataclass
class Copy:
    """The figures of one tool."""

    start_seconds: float
    mb_per_second: float
    peak_mib: float
    is_complete: bool


@dataclass
class Acknowledgement:
    seconds: float
    partition: int
    offset: int


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--import-gb", type=float, default=5, help="import: what Kafka holds (5)")
    parser.add_argument("--import-partitions", default="10,1000", help="import: how many partitions, comma separated (10,1000)")
    parser.add_argument("--mirror-seconds", type=float, default=50, help="import: MirrorMaker stops so long after its first record (50)")
    parser.add_argument("--mirror-set", action="append", default=[], metavar="KEY=VALUE", help="import: a further setting of MirrorMaker")


def measure(options: Namespace, rows: list[str], home: str | None, work: str, table: Table) -> None:
    if home is None:
        progress("rows about the import: need Kafka; left out")
        return
    if "import" in rows and not options.baseline and not mirror_maker.is_installed(home):
        progress("import: needs MirrorMaker's jars, as in Kafka's download; left out")
    elif "import" in rows:
        for partitions in options.import_partitions.split(","):
            measure_copies(options, home, work, int(partitions), table)
    if "import-switch" in rows:
        measure_switches(options, home, work, table)


def measure_switches(options: Namespace, home: str, work: str, table: Table) -> None:
    label = f"a producer's pause at the switch, with {UNRELATED_GROUPS:,} other groups, {ROUND_TRIP_MS} ms away"
    proxy = DelayingProxy(options.port + PROXY_PORT, options.port + BEHIND_PROXY_PORT, ROUND_TRIP_MS / 1000)
    with contextlib.closing(proxy), running(new_source(options, home, work)) as source, running(new_target(options, work)) as target:
        add_unrelated_groups(source)
        for turn in range(options.rounds):
            report(table, label, "s", switch_seconds(options, home, source, target, f"switch{turn}"), ("<=", 3))


def add_unrelated_groups(source: Broker) -> None:
    """Each has an offset in another topic, from OffsetCommit 2."""
    [topic], _ = create_topics(source, "other", 1, 1)
    client = Client(*source.address)

    def text(value: str) -> bytes:
        return struct.pack(">h", len(value)) + value.encode()

    def commit(group: str, _address: object) -> bool:
        client.ask(10, 0, text(group))  # FindCoordinator creates the topic of the offsets.
        offsets = struct.pack(">i", 1) + text(topic) + struct.pack(">iiq", 1, 0, 0) + text("")
        answer = client.ask(8, 2, text(group) + struct.pack(">i", -1) + text("") + struct.pack(">q", -1) + offsets)
        return bytes(answer[-2:]) == bytes(2)

    with client.socket, client.input:
        for number in range(UNRELATED_GROUPS):
            source.wait(functools.partial(commit, f"reader-{number}"), PATIENCE_SECONDS)


def report(table: Table, label: str, unit: str, value: float, goal: Goal = None) -> None:
    """Also prints the figure at once, because the table comes minutes later."""
    progress(f"{label}: {value:.1f} {unit}")
    table.add(label, unit, OURS, value, absolute=goal)


def address(options: Namespace, port: int = 0) -> str:
    return f"127.0.0.1:{options.port + port}"


def import_command(options: Namespace, action: str, topics: list[str], source_port: int = PROXY_PORT, name: str = OURS) -> list[str]:
    return [executable(options, name), "import", action, *topics, "--from", address(options, source_port), "-b", address(options)]


def new_source(options: Namespace, home: str, work: str) -> Broker:
    """A second listener advertises the proxy. Otherwise clients would use the proxy only for their first request."""
    direct = f"PLAINTEXT://{address(options, KAFKA_PORT)}"
    settings = [
        f"listeners={direct},CONTROLLER://{address(options, CONTROLLER_PORT)},DISTANT://{address(options, BEHIND_PROXY_PORT)}",
        f"advertised.listeners={direct},DISTANT://{address(options, PROXY_PORT)}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,DISTANT:PLAINTEXT"]
    node: Broker = kafka_nodes(CACHE, home, os.path.join(work, "import-source"), options.port + KAFKA_PORT, 1, settings)[0]
    return node


def new_target(options: Namespace, work: str, name: str = OURS) -> Broker:
    node: Broker = chronik(options, os.path.join(work, "import-target"), options.port, name)
    return node


@contextlib.contextmanager
def running(node: Broker) -> Iterator[Broker]:
    try:
        os.sync()  # No tool should pay for earlier writes and deletions.
        node.start()
        yield node
    finally:
        lose(node)


def end_offsets(node: Broker, partitions: list[tuple[str, int]]) -> Offsets:
    """Asks with ListOffsets 1, which creates no topic. A partition that is not served yet is left out."""
    by_topic: dict[bytes, list[bytes]] = {}
    for topic, partition in partitions:
        by_topic.setdefault(topic.encode(), []).append(struct.pack(">iq", partition, -1))
    body = struct.pack(">ii", -1, len(by_topic))
    for name, entries in by_topic.items():
        body += struct.pack(">h", len(name)) + name + struct.pack(">i", len(entries)) + b"".join(entries)
    client = Client(*node.address)
    with client.socket, client.input:
        rest = client.ask(2, 1, body)[4:]
    ends: Offsets = {}
    entry = struct.Struct(">ihqq")
    while rest:
        header = struct.Struct(f">2x{int.from_bytes(rest[:2], 'big')}si")
        name, count = header.unpack_from(rest)
        size = header.size + count * entry.size
        for partition, error, _, offset in entry.iter_unpack(rest[header.size:size]):
            if not error:
                ends[name.decode(), partition] = offset
        rest = rest[size:]
    return ends


def create_topics(source: Broker, prefix: str, count: int, each: int) -> tuple[list[str], list[tuple[str, int]]]:
    """The topics and their partitions, once Kafka serves them. It names a leader earlier, and the load generator does not retry."""
    source.load("create", "--topic", prefix, "--topics", count, "--partitions", each)
    topics = [f"{prefix}-{number}" for number in range(count)]
    partitions = [(topic, partition) for topic in topics for partition in range(each)]
    source.wait(lambda _: len(end_offsets(source, partitions)) == len(partitions), PATIENCE_SECONDS)
    return topics, partitions


def fill(source: Broker, gigabytes: float, partitions: int) -> Backlog:
    each, requests = math.gcd(partitions, TOPIC_PARTITIONS), math.ceil(gigabytes * 1e9 / (partitions * BATCH_BYTES))
    topics, names = create_topics(source, "backlog", partitions // each, each)
    shape = ["--seconds", 3600, "--requests", requests]
    megabytes = sum(checked_load(source, "produce", "--topic", topic, *shape)["mb"] for topic in topics)
    return Backlog(topics, end_offsets(source, names), megabytes)


def measure_copies(options: Namespace, home: str, work: str, partitions: int, table: Table) -> None:
    """Beside MirrorMaker, it copies once with each tool and distance, whatever --rounds says, because that takes minutes already."""
    size = f"{options.import_gb:g} GB in {partitions} partitions"
    progress(f"import: writing {size}")
    proxy = DelayingProxy(options.port + PROXY_PORT, options.port + BEHIND_PROXY_PORT, ROUND_TRIP_MS / 1000)
    with contextlib.closing(proxy), running(new_source(options, home, work)) as source:
        backlog = fill(source, options.import_gb, partitions)
        for label, port in ((size, KAFKA_PORT), (f"{size}, {ROUND_TRIP_MS} ms away", PROXY_PORT)):
            if options.baseline:
                for turn in range(options.rounds):
                    for name in in_turn([OURS, BASELINE], turn):
                        table.add(f"{label}: import", "MB/s", name, copy_once(options, work, backlog, port, name).mb_per_second)
                continue

            ours = copy_once(options, work, backlog, port, OURS)
            report_copy(table, f"{label}: import", ours, ("<=", 256))

            command = mirror_maker.command(home, work, address(options, port), address(options), options.mirror_set)
            with running(new_target(options, work)) as target, started("MirrorMaker", command) as mirror:
                theirs = watch(mirror, target, backlog, options.mirror_seconds)
            name = "MirrorMaker" if theirs.is_complete else f"MirrorMaker (stopped after {options.mirror_seconds:g} s)"
            report_copy(table, f"{label}: {name}", theirs)
            report(table, f"{label}: speed of the import, to MirrorMaker", "x", ours.mb_per_second / theirs.mb_per_second, (">=", 2))


def copy_once(options: Namespace, work: str, backlog: Backlog, port: int, name: str) -> Copy:
    command = import_command(options, "run", backlog.topics, port, name)
    with running(new_target(options, work, name)) as target, started("import", command) as importer:
        copy = watch(importer, target, backlog, math.inf)
        check_complete(importer, target, backlog)
    return copy


def report_copy(table: Table, label: str, copy: Copy, memory_goal: Goal = None) -> None:
    report(table, label, "MB/s", copy.mb_per_second)
    report(table, f"{label}: start to first record", "s", copy.start_seconds)
    report(table, f"{label}: peak memory", "MiB", copy.peak_mib, memory_goal)


def watch(tool: Program, target: Broker, backlog: Backlog, limit_seconds: float) -> Copy:
    """Follows a tool that has just started. The speed leaves out the time until records are first seen, and those records."""
    total, copied = sum(backlog.ends.values()), 0

    def new_records() -> int:
        return max(0, sum(end_offsets(target, list(backlog.ends)).values()) - copied)

    launched = time.monotonic()
    first = copied = tool.wait_for("the first record", new_records)
    if first >= total:
        tool.fail("the copy was too short to measure; raise --import-gb")
    began, pause = time.monotonic(), POLL_SECONDS
    while True:
        time.sleep(pause)
        copied += tool.wait_for("the next record", new_records)
        seconds = time.monotonic() - began
        rate = (copied - first) / seconds
        left = min((total - copied) / rate, limit_seconds - seconds)
        if left <= 0:
            return Copy(began - launched, rate * backlog.megabytes / total, tool.peak_mib(), copied >= total)
        # Asking costs the target some CPU, so it is frequent only at the start, when the rate is uncertain, and near the end.
        pause = max(POLL_SECONDS / 2, min(1, left / 4, seconds / 4))


def check_complete(importer: Program, target: Broker, backlog: Backlog) -> None:
    """Offsets alone prove little, because an import fills gaps. `import verify` would read both sides again, and prolong the run."""
    if end_offsets(target, list(backlog.ends)) != backlog.ends:
        importer.fail("the copy has other end offsets than Kafka")
    least_bytes = backlog.megabytes * 1e6 - 500 * len(backlog.topics)  # The load generator rounds to kilobytes.
    importer.wait_for("the last byte", lambda: metric(target, "chronik_partition_appended_bytes_total") >= least_bytes)


def switch_seconds(options: Namespace, home: str, source: Broker, target: Broker, prefix: str) -> float:
    """From the last acknowledgement by Kafka to the first by Chronik. It includes the restart of Kafka's Java client."""
    [topic], partitions = create_topics(source, prefix, 1, SWITCH_PARTITIONS)
    with started("import", import_command(options, "run", [topic])) as importer:
        with started("producer for Kafka", producer_command(home, source, topic)) as old:
            old.wait_for("two seconds of records", lambda: len(acknowledgements(old)) >= 2 * SWITCH_RECORDS_PER_SECOND)
            importer.wait_for("the first record", lambda: any(end_offsets(target, partitions).values()))
            old.process.terminate()
            old.process.wait(PATIENCE_SECONDS)
            last = acknowledgements(old)[-1]
        with started("producer for Chronik", producer_command(home, target, topic)) as new:
            subprocess.run(import_command(options, "finish", [topic]), check=True, stdout=subprocess.DEVNULL, timeout=PATIENCE_SECONDS)
            first = new.wait_for("the first acknowledgement", lambda: acknowledgements(new))[0]
    if first.offset != end_offsets(source, partitions)[topic, first.partition]:
        sys.exit(f"{topic}: the first record after the switch does not follow Kafka's last one")
    return first.seconds - last.seconds


def producer_command(home: str, node: Broker, topic: str) -> list[str]:
    path = os.path.join(node.folder, "producer.properties")
    with open(path, "w") as file:
        file.write(f"retries={2**31 - 1}\n")  # The client's default, which this tool replaces with 0.
    return [
        "java", "-cp", os.path.join(home, "libs", "*"), "org.apache.kafka.tools.VerifiableProducer", "--command-config", path,
        "--bootstrap-server", "{}:{}".format(*node.address), "--topic", topic, "--throughput", str(SWITCH_RECORDS_PER_SECOND),
        "--repeating-keys", str(10 * SWITCH_PARTITIONS)]  # Without keys, so few records would all go to one partition.


def acknowledgements(producer: Program) -> list[Acknowledgement]:
    lines = producer.lines()
    if failures := [line for line in lines if "producer_send_error" in line]:
        producer.fail(failures[0])
    events = [json.loads(line) for line in lines if "producer_send_success" in line]
    return [Acknowledgement(event["timestamp"] / 1000, event["partition"], event["offset"]) for event in events]
