"""
The row of `run` for a distant object store, which is MinIO behind a delay: the first copy and a restore beside rclone, and the downloads
for a consumer of tiered partitions. Needs minio, rclone and kcat.
"""
import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys
import time
import urllib.request
from argparse import Namespace
from typing import Self

from brokers import OURS, Broker, chronik
from rig.common import Table, checked_load, progress
from rig.delay import DelayingProxy
from store import until

from rows.restore import BATCH_BYTES, TOPIC_PARTITIONS, lose

ROWS = ["distant"]
ROUND_TRIP_SECONDS = 0.05
PARTITIONS_PER_GB = 1000
TIERED_PARTITIONS = 48
TIERED_BYTES = 17e6  # In each partition, for --distant-gb 1. That fills an object of the largest size.
CONSUMER_BYTES_PER_SECOND = 20e6
RECORD_BYTES = 1024
SEGMENT_BYTES = 1 << 20
CHART_HEAP_BYTES = 768 << 20  # 75 % of the memory limit in the Helm chart.
USER, PASSWORD = "bench", "only-for-this-run"


class DistantStore:
    """MinIO and its proxy. Its bucket is "backups", which rclone knows as "distant:backups"."""

    def __init__(self, folder: str, port: int, brokers: list[Broker]) -> None:
        os.makedirs(folder)
        settings = [f"MINIO_ROOT_USER={USER}", f"MINIO_ROOT_PASSWORD={PASSWORD}", "MINIO_UPDATE=off", "MINIO_BROWSER=off"]
        command = ["env", *settings, "minio", "server", "data", "--config-dir", "config", "--address", f"127.0.0.1:{port}"]
        self.server = Broker("minio", folder, port, command)
        brokers.append(self.server)
        self.server.launch()
        until(lambda: is_healthy(port), "the start of MinIO", 60)
        self.proxy = DelayingProxy(port + 1, port, ROUND_TRIP_SECONDS)
        self.url = f"http://127.0.0.1:{port + 1}"
        self.rclone("mkdir", "distant:backups")

    def rclone(self, *arguments: str) -> None:
        remote = {"TYPE": "s3", "PROVIDER": "Minio", "ENDPOINT": self.url, "ACCESS_KEY_ID": USER, "SECRET_ACCESS_KEY": PASSWORD}
        variables = {f"RCLONE_CONFIG_DISTANT_{key}": value for key, value in remote.items()}
        variables |= {"PATH": os.environ["PATH"], "AWS_EC2_METADATA_DISABLED": "true"}
        subprocess.run(["rclone", "--config", os.devnull, "--quiet", *arguments], check=True, env=variables)

    def stop(self) -> None:
        self.proxy.close()
        self.server.stop(signal.SIGKILL)


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    if missing := [program for program in ("minio", "rclone", "kcat") if not shutil.which(program)]:
        sys.exit(f"distant: install {', '.join(missing)}")
    folder = os.path.join(work, "distant")
    for _ in range(options.rounds):
        store = DistantStore(os.path.join(folder, "minio"), options.port + 2, brokers)
        measure_backup(options, folder, store, brokers, table)
        measure_tiered_read(options, folder, store, brokers, table)
        store.stop()
        shutil.rmtree(folder)


def measure_backup(options: Namespace, folder: str, store: DistantStore, brokers: list[Broker], table: Table) -> None:
    topics = max(1, round(options.distant_gb * PARTITIONS_PER_GB / TOPIC_PARTITIONS))
    label = f"{options.distant_gb:g} GB in {topics * TOPIC_PARTITIONS} partitions"
    progress(f"distant: writing {label}")
    old = start(options, os.path.join(folder, "old"), f"{store.url}/backups/cluster", brokers)
    run(options, old, "cluster", "config", "log.remote.storage.enable=false")  # The first copy is measured by itself.
    for topic in range(topics):
        fill(old, f"t{topic}", TOPIC_PARTITIONS, options.distant_gb * 1e9 / topics / TOPIC_PARTITIONS)
    written = log_bytes(old)

    progress("distant: the first copy")
    with Stopwatch() as first_copy:
        run(options, old, "cluster", "config", "log.remote.storage.enable=true")
        run(options, old, "cluster", "backup")
    lose(old)

    progress("distant: rclone")
    files = os.path.join(folder, "files")
    with Stopwatch() as download:
        store.rclone("copy", "--transfers", "16", "distant:backups/cluster", files)
    with Stopwatch() as upload:
        store.rclone("copy", "--transfers", "16", files, "distant:backups/rclone")
    shutil.rmtree(files)

    progress("distant: the restore")
    new = start(options, os.path.join(folder, "new"), f"{store.url}/backups/cluster", brokers)
    with Stopwatch() as restore:
        run(options, new, "cluster", "restore", "--force")
    if (restored := log_bytes(new)) < 0.99 * written:
        sys.exit(f"distant: the restore has brought back {restored} of {written} bytes")
    lose(new)

    for name, ours, theirs in (("first copy", first_copy, upload), ("restore", restore, download)):
        table.add(f"{label}: {name}", "s", OURS, ours.seconds)
        table.add(f"{label}: {name}: rclone", "s", OURS, theirs.seconds)
        table.add(f"{label}: {name}: speed compared with rclone", "x", OURS, theirs.seconds / ours.seconds, absolute=(">=", 0.5))


def measure_tiered_read(options: Namespace, folder: str, store: DistantStore, brokers: list[Broker], table: Table) -> None:
    label = f"one consumer of {TIERED_PARTITIONS} tiered partitions"
    progress(f"distant: writing {TIERED_PARTITIONS} tiered partitions")
    node = start(options, os.path.join(folder, "tiered"), f"{store.url}/backups/tiered", brokers, is_tiered=True)
    run(options, node, "topic", "create", "tiered", "-p", str(TIERED_PARTITIONS), "-c", f"segment.bytes={SEGMENT_BYTES}")
    records = fill(node, "tiered", TIERED_PARTITIONS, max(3 * SEGMENT_BYTES, options.distant_gb * TIERED_BYTES))
    run(options, node, "topic", "config", "tiered", "remote.storage.enable=true", "local.retention.ms=1000")
    run(options, node, "cluster", "backup")
    until(lambda: log_bytes(node) <= TIERED_PARTITIONS * SEGMENT_BYTES, "the deletion of the local segments", 60)

    progress(f"distant: {label}")
    local, before = log_bytes(node), store.proxy.downloaded_bytes
    with Stopwatch() as reading:
        read = consume(node, "tiered")
    if read != records * RECORD_BYTES:
        sys.exit(f"distant: the consumer has read {read} of {records * RECORD_BYTES} bytes")
    downloaded = store.proxy.downloaded_bytes - before
    table.add(f"{label}: bytes downloaded for each byte read", "x", OURS, downloaded / (read - local), absolute=("<=", 1.2))
    table.add(label, "MB/s", OURS, read / 1e6 / reading.seconds)
    lose(node)


class Stopwatch:
    """The seconds for a block, until all that it wrote is on the disk."""

    seconds = 0.0

    def __enter__(self) -> Self:
        os.sync()
        self._began = time.monotonic()
        return self

    def __exit__(self, *_: object) -> None:
        os.sync()
        self.seconds = time.monotonic() - self._began


def is_healthy(port: int) -> bool:
    with contextlib.suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{port}/minio/health/cluster", timeout=5):
        return True
    return False


def start(options: Namespace, folder: str, location: str, brokers: list[Broker], is_tiered: bool = False) -> Broker:
    node: Broker = chronik(options, folder, options.port)
    variables = [f"AWS_ACCESS_KEY_ID={USER}", f"AWS_SECRET_ACCESS_KEY={PASSWORD}", "AWS_REGION=us-east-1", "AWS_EC2_METADATA_DISABLED=true"]
    if is_tiered:
        variables.append(f"DOTNET_GCHeapHardLimit={CHART_HEAP_BYTES:x}")
        node.command += ["--set", "chronik.retention-check-interval=1s"]  # By default, the local segments would stay for 5 minutes.
    node.command = ["env", *variables, *node.command, "--set", f"chronik.remote.store={location}"]
    brokers.append(node)
    node.start()
    return node


def run(options: Namespace, node: Broker, *words: str) -> None:
    subprocess.run([options.chronik, *words, "-b", "{}:{}".format(*node.address)], check=True, stdout=subprocess.DEVNULL)


def fill(node: Broker, topic: str, partitions: int, bytes_each: float) -> int:
    """Returns the number of records."""
    amount = ("--requests", round(bytes_each / BATCH_BYTES), "--record-size", RECORD_BYTES, "--seconds", 3600)
    return int(checked_load(node, "produce", "--topic", topic, "--partitions", partitions, *amount)["records"])


def consume(node: Broker, topic: str) -> int:
    """Returns the bytes of the values. A consumer without a pace would empty each download before the broker's cache drops it."""
    command = ["kcat", "-C", "-b", "{}:{}".format(*node.address), "-t", topic, "-e", "-q", "-f", "%s"]
    total = 0
    with subprocess.Popen(command, stdout=subprocess.PIPE) as kcat:
        while kcat.stdout and (values := kcat.stdout.read(1 << 20)):
            total += len(values)
            time.sleep(len(values) / CONSUMER_BYTES_PER_SECOND)
    return total


def log_bytes(node: Broker) -> int:
    total = 0
    for segment in glob.glob(os.path.join(glob.escape(node.folder), "data/logs/*/*.log")):
        with contextlib.suppress(FileNotFoundError):  # The broker may be deleting it.
            total += os.path.getsize(segment)
    return total
