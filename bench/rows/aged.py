"""
The row of `run` for a backup that has aged: quiet partitions have uploaded one small object every ten minutes to a distant store. It
measures the restore of such a partition, the joining of its objects, and the restore of many that are joined. Needs kcat.
"""
import contextlib
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from argparse import Namespace
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

from brokers import OURS, Broker, chronik
from rig.aged_store import (
    KINDS,
    UPLOADS_A_DAY,
    Bucket,
    History,
    Range,
    Server,
    value_at,
)
from rig.common import Table, progress
from store import until

from rows.distant import CHART_HEAP_BYTES, PASSWORD, USER, Stopwatch, run
from rows.restore import lose

ROWS = ["aged"]
TOPIC = "aged"
JOINED_PARTITIONS = 100
OBJECTS_MAX = 200  # The goal for a partition whose objects are joined.
UNJOINED_TAIL = 31  # One more would be joined.
QUIET_SECONDS = 30  # Without an upload, a download or a deletion for this long, the joining has ended.
JOINING_SECONDS_MAX = 7200
PROGRESS_SECONDS = 15
EXPECTED_WARNINGS = ("the memory limits add up to", "so this cluster copies nothing there")  # For the heap's limit; before a restore.


@dataclass
class Restored:
    node: Broker
    bucket: Bucket
    prefix: str  # Of the topic's objects.
    seconds: float
    peak_mib: float
    ended_at: float
    requests: Counter[str]  # Until then.


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    if not shutil.which("kcat"):
        sys.exit("aged: install kcat")
    if options.aged_days < 1:
        sys.exit("--aged-days must be 1 or more")
    folder = os.path.join(work, "aged")
    records = options.aged_days * UPLOADS_A_DAY
    progress(f"aged: making up {options.aged_days} days of records")
    tenth, whole = History(records // 10), History(records)
    for _ in range(options.rounds):
        measure_unjoined(options, folder, tenth, brokers, table, then_joins=False)
        measure_unjoined(options, folder, whole, brokers, table, then_joins=True)
        measure_joined(options, folder, whole, brokers, table)


def measure_unjoined(options: Namespace, folder: str, history: History, brokers: list[Broker], table: Table, then_joins: bool) -> None:
    label = f"one partition in {history.records:,} unjoined objects"
    progress(f"aged: {label}")
    settings = ["--set", "chronik.remote.keep-deleted=0"] if then_joins else []  # It plays no part in the restore.
    with restore(options, folder, 1, history.unjoined(0, history.records), [], settings, brokers) as restored:
        goal = (">=", 250) if then_joins else None  # In the short history, the fixed time of a restore counts for too much.
        table.add(f"{label}: restore", "objects/s", OURS, history.records / restored.seconds, absolute=goal)
        table.add(f"{label}: restore: peak memory", "MiB", OURS, restored.peak_mib)
        if then_joins:
            measure_joining(options, restored, history, f"{label}: joining", table)


def measure_joining(options: Namespace, restored: Restored, history: History, label: str, table: Table) -> None:
    progress(f"aged: {label}")
    bucket, began = restored.bucket, restored.ended_at  # The node may make a restore point, and so begin, by itself.
    requests, counted_at = bucket.requests(), began

    def has_ended() -> bool:
        nonlocal requests, counted_at
        if bucket.changed_at > counted_at:  # The requests of the quiet time do not count.
            counted_at, requests = time.monotonic(), bucket.requests()
        return time.monotonic() - max(backed_up_at, bucket.changed_at, bucket.read_at) > QUIET_SECONDS

    with showing_progress(bucket, restored.prefix):
        run(options, restored.node, "cluster", "backup")
        backed_up_at = time.monotonic()
        until(has_ended, "the end of the joining", JOINING_SECONDS_MAX)
    table.add(f"{label}: left in the store", "objects", OURS, bucket.count(restored.prefix), absolute=("<=", OBJECTS_MAX))
    table.add(label, "s", OURS, max(0, bucket.changed_at - began))
    table.add(f"{label}: bytes uploaded for each byte of records", "x", OURS, bucket.uploaded_bytes / history.record_bytes)
    for kind in KINDS:
        table.add(f"{label}: {kind}", "requests", OURS, requests[kind] - restored.requests[kind])


def measure_joined(options: Namespace, folder: str, history: History, brokers: list[Broker], table: Table) -> None:
    joined_end = history.records - UNJOINED_TAIL
    ranges = history.joined(joined_end, min(OBJECTS_MAX - UNJOINED_TAIL, joined_end // 2)) + history.unjoined(joined_end, history.records)
    unused = history.unjoined(max(0, joined_end - UPLOADS_A_DAY), joined_end)
    label = f"{JOINED_PARTITIONS} partitions, each with {options.aged_days} days in {len(ranges)} objects"
    progress(f"aged: {label}")
    with restore(options, folder, JOINED_PARTITIONS, ranges, unused, [], brokers) as restored:
        table.add(f"{label}: restore", "s", OURS, restored.seconds, absolute=("<=", 120))
        table.add(f"{label}: restore: peak memory", "MiB", OURS, restored.peak_mib)


@contextlib.contextmanager
def restore(
        options: Namespace, folder: str, partitions: int, ranges: list[Range], unused: list[Range], settings: list[str],
        brokers: list[Broker]) -> Iterator[Restored]:
    """Restores a new node from a new store, in which each partition has these ranges. Both run until the block ends."""
    bucket = Bucket()
    with contextlib.closing(Server(bucket, options.port + 2)) as server:
        # A real broker writes the store's owner and the topic's description.
        old = start(options, os.path.join(folder, "old"), server.location, [], brokers)
        run(options, old, "topic", "create", TOPIC, "-p", str(partitions), "-c", "remote.storage.enable=true", "-c", "retention.ms=-1")
        run(options, old, "cluster", "backup")
        lose(old)
        prefix = bucket.make_up(TOPIC, ranges, unused)

        new = start(options, os.path.join(folder, "new"), server.location, settings, brokers)
        try:
            downloads_before = bucket.requests()["GET"]
            with showing_progress(bucket, prefix), Stopwatch() as stopwatch:
                run(options, new, "cluster", "restore", "--force", "--wait")
                peak_mib, ended_at, requests = peak_memory(new), time.monotonic(), bucket.requests()
            if (downloads := requests["GET"] - downloads_before) < partitions * len(ranges):
                sys.exit(f"aged: the restore has downloaded {downloads} of {partitions * len(ranges)} objects")
            check_records(new, partitions, ranges[-1].next)
            yield Restored(new, bucket, prefix, stopwatch.seconds, peak_mib, ended_at, requests)
        finally:
            show_warnings(new)
        lose(new)


def start(options: Namespace, folder: str, location: str, settings: list[str], brokers: list[Broker]) -> Broker:
    node: Broker = chronik(options, folder, options.port)
    variables = [f"AWS_ACCESS_KEY_ID={USER}", f"AWS_SECRET_ACCESS_KEY={PASSWORD}", "AWS_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true"]
    variables.append(f"DOTNET_GCHeapHardLimit={CHART_HEAP_BYTES:x}")
    node.command = ["env", *variables, *node.command, "--set", f"chronik.remote.store={location}", *settings]
    brokers.append(node)
    node.start()
    return node


def check_records(node: Broker, partitions: int, end: int) -> None:
    """Checks the end offsets of all partitions, and the first and the last record of one."""
    ends = kcat(node, "-Q", *(f"-t{TOPIC}:{partition}:-1" for partition in range(partitions))).splitlines()
    if wrong := {f"{TOPIC} [{partition}] offset {end}" for partition in range(partitions)} ^ set(ends):
        sys.exit(f"aged: not all partitions end at offset {end}: {sorted(wrong)[:4]}")
    for position, offset in (("beginning", 0), ("-1", end - 1)):
        found = kcat(node, "-C", "-t", TOPIC, "-p", str(partitions - 1), "-o", position, "-c", "1", "-e", "-f", "%o %s")
        if found != f"{offset} {value_at(offset).decode()}":
            sys.exit(f"aged: the record at offset {offset} is wrong: {found!r}")


def kcat(node: Broker, *arguments: str) -> str:
    command = ["kcat", "-q", "-b", "{}:{}".format(*node.address), *arguments]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout


def peak_memory(node: Broker) -> float:
    """In MiB."""
    assert node.process
    with open(f"/proc/{node.process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) / 1024


def show_warnings(node: Broker) -> None:
    """The broker's output is deleted with its folder."""
    with open(os.path.join(node.folder, "output.txt"), errors="replace") as output:
        warnings = [line.rstrip() for line in output if re.match(r"\S+ (Warning|Error|Critical) ", line)]
    for line in [line for line in warnings if not any(text in line for text in EXPECTED_WARNINGS)][:10]:
        progress(f"aged: the broker has logged: {line}")


@contextlib.contextmanager
def showing_progress(bucket: Bucket, prefix: str) -> Iterator[None]:
    before, has_ended = bucket.requests(), threading.Event()

    def show() -> None:
        while not has_ended.wait(PROGRESS_SECONDS):
            requests = ", ".join(f"{count:,} {kind}" for kind, count in (bucket.requests() - before).items())
            progress(f"aged: {bucket.count(prefix):,} objects in the store; requests so far: {requests or 'none'}")

    threading.Thread(target=show, daemon=True).start()
    try:
        yield
    finally:
        has_ended.set()
