"""The row of `run` that compares three replicas with one node, when each node has a disk of its own. A cgroup imitates each disk.

Version 1 of cgroups limits only what a process sends to the disk itself, not what the kernel writes back later. So Kafka takes part
with fsync only, and the table shows how much of the real disk's writes went through the limits. Needs root.
"""
import contextlib
import os
import statistics
import subprocess
import time
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path

from brokers import FSYNC, builds
from cluster import NODES, Cluster
from rig.common import Table, checked_load, progress
from rig.contestants import new_cluster
from rig.warm_up import warm_up

from rows.workloads import REQUEST_BYTES

ROWS = ["own-disks"]
CGROUPS = Path("/sys/fs/cgroup/blkio")
LIMIT = "blkio.throttle.write_bps_device"
SECTOR_BYTES = 512
PRODUCE = ("produce", "--topic", "six")


class NoLimit(Exception):
    """This machine cannot imitate the disks."""


class Disk:
    """A cgroup that limits and counts the writes to a real device."""

    def __init__(self, cgroup: Path, device: Path) -> None:
        self.cgroup, self.number = cgroup, (device / "dev").read_text().strip()

    def limit(self, mb_s: float) -> None:
        """Zero lifts the limit."""
        (self.cgroup / LIMIT).write_text(f"{self.number} {int(mb_s * 1e6)}")

    def inside(self, command: list[str]) -> list[str]:
        """The process joins before the program starts, so that its first writes are limited, too."""
        return ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(self.cgroup / "cgroup.procs"), *command]

    def written(self) -> int:
        lines = (self.cgroup / "blkio.throttle.io_service_bytes").read_text().splitlines()
        return sum(int(line.split()[2]) for line in lines if line.startswith(f"{self.number} Write "))


def device_of(folder: str) -> Path:
    """The whole disk, because a partition cannot be limited."""
    number = os.stat(folder).st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    if not device.exists():
        raise NoLimit(f"{folder} is not on a block device (see --work)")
    return device.parent if (device / "partition").exists() else device


def written_to(device: Path) -> int:
    return int((device / "stat").read_text().split()[6]) * SECTOR_BYTES


@contextlib.contextmanager
def new_disks(device: Path, count: int, mb_s: float, parent: Path = CGROUPS) -> Iterator[list[Disk]]:
    if not (CGROUPS / LIMIT).exists():
        raise NoLimit(f"needs version 1 of cgroups, with {CGROUPS / LIMIT}")
    disks = [Disk(parent / f"chronik-bench-{os.getpid()}-{node}", device) for node in range(count)]
    with contextlib.ExitStack() as stack:
        try:
            for disk in disks:
                disk.cgroup.mkdir()
                stack.callback(disk.cgroup.rmdir)
                disk.limit(mb_s)
        except OSError as error:
            raise NoLimit(f"cannot set up a cgroup, which needs root: {error}") from error
        yield disks


def probe(device: Path, work: str, mb_s: float) -> float:
    """Writes to all disks at once. That shows both that the limits hold, and that the real disk is fast enough for all."""
    megabytes = max(1, round(3 * mb_s))
    files = [Path(work, f"probe-{node}") for node in range(NODES)]
    write = ["dd", "if=/dev/zero", "bs=1MB", f"count={megabytes}", "conv=fdatasync", "status=none"]
    os.sync()
    with new_disks(device, NODES, mb_s) as disks:
        began = time.monotonic()
        writers = [subprocess.Popen(disk.inside([*write, f"of={file}"])) for disk, file in zip(disks, files, strict=True)]
        codes = [writer.wait() for writer in writers]
        speed = megabytes / (time.monotonic() - began)
    for file in files:
        file.unlink(missing_ok=True)
    if any(codes):
        raise NoLimit("dd failed inside a cgroup")
    if not 0.75 <= speed / mb_s <= 1.15:
        raise NoLimit(f"{NODES} disks with a limit of {mb_s:g} MB/s wrote {speed:.0f} MB/s each")
    return speed


def measure(options: Namespace, home: str | None, work: str, table: Table) -> None:
    try:
        if options.last:
            raise NoLimit("all nodes must be on one device, so it cannot run with --last-disk")
        progress(f"own-disks: each disk alone writes {probe(device_of(work), work, options.disk_limit):.1f} MB/s")
    except NoLimit as reason:
        progress(f"own-disks is left out: {reason}")
        return
    # One after the other: in a pause between turns, the kernel would write a node's dirty pages past its limit.
    for name in [*builds(options), *([FSYNC] if home and not options.no_fsync_kafka else [])]:
        one, three = (run(options, home, work, name, size, table) for size in (1, NODES))
        for phase in one:
            table.add(f"disks of {options.disk_limit:g} MB/s, {phase}: {NODES} nodes to one", "x", name, three[phase] / one[phase])


def run(options: Namespace, home: str | None, work: str, name: str, size: int, table: Table) -> dict[str, float]:
    """Returns the MB/s of each phase."""
    device, first = device_of(work), f"the first {options.disk_first:g} s"

    def period(cluster: Cluster, disks: list[Disk], phase: str, seconds: float) -> float:
        label = f"disks of {options.disk_limit:g} MB/s, {phase}, {'1 node' if size == 1 else f'{size} nodes'}"
        limited_before, all_before = sum(disk.written() for disk in disks), written_to(device)
        report = checked_load(cluster, *PRODUCE, "--seconds", seconds)
        limited, everything = sum(disk.written() for disk in disks) - limited_before, written_to(device) - all_before
        node_mb = limited / size / 1e6
        progress(f"{name}: {label}: {report['mb_s']} MB/s")
        table.add(label, "MB/s", name, report["mb_s"])
        table.add(f"{label}: what producers get of the limit", "x", name, report["mb_s"] / options.disk_limit, absolute=(">=", 0.8))
        table.add(f"{label}: bytes on a node's disk", "per produced byte", name, node_mb / report["mb"])
        table.add(f"{label}: use of the limit", "%", name, 100 * node_mb / report["wall_s"] / options.disk_limit)
        table.add(f"{label}: writes that the limits saw", "%", name, 100 * limited / everything, absolute=(">=", 90))
        return float(report["mb_s"])

    with new_disks(device, size, options.disk_limit) as disks, new_cluster(options, home, work, name, size) as cluster:
        for node, disk in zip(cluster.nodes, disks, strict=True):
            node.command = disk.inside(node.command)
        os.sync()
        cluster.start()
        cluster.load(*PRODUCE, "--replicas", size, "--requests", 1)
        rates = {first: period(cluster, disks, first, options.disk_first)}
        # The nodes age sooner without the limit. Kafka needs time to compile; ours need bytes, until they reuse their WAL files.
        for disk in disks:
            disk.limit(0)
        if name == FSYNC:
            warm_up(options, cluster, "--replicas", size)
        else:
            checked_load(cluster, *PRODUCE, "--seconds", 600, "--requests", max(1, int(options.disk_age_gb * 1e9 / REQUEST_BYTES)))
        os.sync()
        for disk in disks:
            disk.limit(options.disk_limit)
        rates["later"] = statistics.median(period(cluster, disks, "later", options.seconds) for _ in range(options.rounds))
        return rates
