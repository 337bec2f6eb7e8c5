"""The row of `run` for the backup, on one node with a folder as its store: restores beside a plain copy, and the requests while idle."""
import os
import shutil
import signal
import subprocess
import time
from argparse import Namespace

from brokers import OURS, Broker, chronik
from rig.common import Table, progress
from store import metric, until

ROWS = ["restore"]
SIZES = ((1, 10), (1, 100), (1, 1000), (10, 10))  # Gigabytes and partitions.
TOPIC_PARTITIONS = 100  # A request has a batch for each partition, so larger topics would need too large requests.
BATCH_BYTES = 16 * 1033
IDLE_SECONDS = 60


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    for gigabytes, partitions in SIZES:
        label, folder = f"{gigabytes} GB in {partitions} partitions", os.path.join(work, "restore")
        os.makedirs(os.path.join(folder, "store"))
        progress(f"restore: writing {label}")
        old = start(options, folder, "old", brokers)
        fill(old, gigabytes, partitions)
        if partitions == max(count for _, count in SIZES):
            table.add(f"{label}: requests while idle, without the hourly check", "/h", OURS, idle_requests(old))
        lose(old)
        for _ in range(options.rounds):
            progress(f"restore: restoring {label}")
            table.add(f"{label}: cp -r and sync", "s", OURS, copy_seconds(folder))
            new = start(options, folder, "new", brokers)
            table.add(f"{label}: cluster restore", "s", OURS, restore_seconds(options, folder))
            lose(new)
        shutil.rmtree(folder)


def start(options: Namespace, folder: str, name: str, brokers: list[Broker]) -> Broker:
    node: Broker = chronik(options, os.path.join(folder, name), options.port)
    for setting in (f"remote.store={folder}/store", "remote.upload-interval=10s", "broker.log.remote.storage.enable=true"):
        node.command += ["--set", f"chronik.{setting}"]
    brokers.append(node)
    node.start()
    return node


def lose(node: Broker) -> None:
    node.stop(signal.SIGKILL)
    shutil.rmtree(node.folder)


def fill(node: Broker, gigabytes: int, partitions: int) -> None:
    each, requests = min(partitions, TOPIC_PARTITIONS), round(gigabytes * 1e9 / (partitions * BATCH_BYTES))
    for topic in range(partitions // each):
        node.load("produce", "--topic", f"t{topic}", "--partitions", each, "--seconds", 3600, "--requests", requests)
    time.sleep(2)  # The metric is renewed once a second.
    until(lambda: metric(node, "chronik_remote_pending_bytes") == 0, "the copy of the last record")


def idle_requests(node: Broker) -> float:
    time.sleep(IDLE_SECONDS / 6)  # Each partition is listed once after its first upload.
    before = metric(node, "chronik_remote_requests_total")
    time.sleep(IDLE_SECONDS)
    return float(metric(node, "chronik_remote_requests_total") - before) * 3600 / IDLE_SECONDS


def copy_seconds(folder: str) -> float:
    target = os.path.join(folder, "copy")
    seconds = timed(folder, ["cp", "-r", "--reflink=never", os.path.join(folder, "store"), target])
    shutil.rmtree(target)
    return seconds


def restore_seconds(options: Namespace, folder: str) -> float:
    return timed(folder, [options.chronik, "cluster", "restore", "--force", "--http", f"127.0.0.1:{options.port + 1}"])


def timed(folder: str, command: list[str]) -> float:
    """The seconds for a command that reads the store from the disk, until all that it wrote is on the disk."""
    os.sync()
    for path, _, names in os.walk(os.path.join(folder, "store")):
        for name in names:
            with open(os.path.join(path, name), "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    began = time.monotonic()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    os.sync()
    return time.monotonic() - began
