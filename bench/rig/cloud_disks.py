"""Imitates the disk of a cloud machine for each broker: a preloaded library delays its syncs, and a cgroup limits its writes.

This favours Kafka. Version 1 of cgroups does not limit what the kernel writes back later, which is nearly all that Kafka writes. And
msync, which Kafka uses for its indexes, has no delay. Needs root and a C compiler.
"""
import contextlib
import os
import shutil
import subprocess
import sys
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path

from cluster import Cluster
from rows.own_disks import CGROUPS, NoLimit, device_of, new_disks

from rig.contestants import new_cluster

SYNC_DELAY_NS = 2_000_000
WRITES_PER_SECOND = 3000
MB_S = 125
# Finds the function as .NET does. The call fails at once, so its time is only the delay.
TIME_A_SYNC = "import ctypes, timeit; sync = ctypes.CDLL('libc.so.6').fdatasync; print(min(timeit.repeat(lambda: sync(-1), number=1)))"


def own_cgroup() -> Path:
    """The disks' cgroups go below this one, so that its limits still apply."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        if "blkio" in controllers.split(","):
            return CGROUPS / path.lstrip("/")
    raise NoLimit("needs version 1 of cgroups, with the blkio controller")


def compile_delay(work: str) -> Path:
    if not shutil.which("cc"):
        raise NoLimit("needs a C compiler, but cc is not on the PATH")
    source, library = Path(__file__).with_name("sync_delay.c"), Path(work, "sync_delay.so")
    command = ["cc", "-O2", "-shared", "-fPIC", f"-DDELAY_NS={SYNC_DELAY_NS}", "-o", str(library), str(source)]
    compiler = subprocess.run(command, capture_output=True, text=True, check=False)
    if compiler.returncode:
        raise NoLimit(f"cc cannot compile {source.name}: {compiler.stderr.strip()}")
    return library


class CloudDisks:
    """Raises NoLimit if this machine cannot imitate them."""

    def __init__(self, options: Namespace, home: str | None, work: str) -> None:
        if options.last:
            raise NoLimit("all nodes must be on one device, so it cannot run with --last-disk")
        self.options, self.home, self.work = options, home, work
        self.library = compile_delay(work)
        with self.prefixes(1) as (prefix,):
            probe = subprocess.run([*prefix, sys.executable, "-c", TIME_A_SYNC], capture_output=True, text=True, check=False)
        if probe.returncode or float(probe.stdout) < SYNC_DELAY_NS / 1e9:
            raise NoLimit(f"a test program's sync was not delayed: {probe.stderr.strip() or 'the library needs glibc 2.34 or later'}")

    @contextlib.contextmanager
    def prefixes(self, count: int) -> Iterator[list[list[str]]]:
        """For each new disk, the words that put a command on it."""
        with new_disks(device_of(self.work), count, MB_S, own_cgroup()) as disks:
            for disk in disks:
                (disk.cgroup / "blkio.throttle.write_iops_device").write_text(f"{disk.number} {WRITES_PER_SECOND}")
            yield [disk.inside(["env", f"LD_PRELOAD={self.library}"]) for disk in disks]

    @contextlib.contextmanager
    def running(self, name: str, size: int) -> Iterator[Cluster]:
        """A new cluster with a disk for each node. Its data and cgroups are removed afterwards."""
        with self.prefixes(size) as prefixes, new_cluster(self.options, self.home, self.work, name, size) as cluster:
            for node, prefix in zip(cluster.nodes, prefixes, strict=True):
                node.command = prefix + node.command
            cluster.start()
            yield cluster
        os.sync()
