"""What can be wrong with a node, and how it is imitated. Needs root, a mount namespace of its own, and a C compiler."""
import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from brokers import Broker
from links import NODES, Network, ip

DISK_SIZE = "8g"  # Only what is written takes memory.
MARK = "marked-"  # The bad sector will be at a record with this text, because the folders of Chronik do not name their topics.
NOWHERE = "02:00:00:00:00:01"


def compile_ill_disk(work: Path) -> Path:
    library = work / "ill_disk.so"
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("ill_disk.c")], check=True)
    return library


class Patient:
    """A node that can fall ill."""

    def __init__(self, number: int, broker: Broker, network: Network, library: Path) -> None:
        self.number, self.broker, self.network = number, broker, network
        self.data, self.switch = Path(broker.folder, "data"), Path(broker.folder, "illness")
        self.switch.write_bytes(b"-")
        variables = [f"LD_PRELOAD={library}", f"ILL_SWITCH={self.switch}", f"ILL_FOLDER={self.data}/", f"ILL_SECTOR_TEXT={MARK}"]
        broker.command = ["ip", "netns", "exec", network.space(number), "env", *variables, *broker.command]

    def set_disk(self, illness: bytes = b"-") -> None:
        """ill_disk.c has the letters. The node has mapped the file, so it must never be empty."""
        with self.switch.open("r+b") as file:
            file.write(illness)

    def mount_disk(self) -> None:
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_SIZE}", "tmpfs", self.data], check=True)

    def resize_disk(self, size: str = DISK_SIZE) -> None:
        subprocess.run(["mount", "-o", f"remount,size={size}", self.data], check=True)

    def fill_disk(self) -> None:
        """Shrinks the disk first, so that filling it takes no time."""
        self.resize_disk(str(shutil.disk_usage(self.data).used + (128 << 20)))
        with (self.data / "filler").open("wb", buffering=0) as file, contextlib.suppress(OSError):
            while True:
                file.write(bytes(1 << 20))

    def remove_folder(self) -> None:
        """The node may create files meanwhile."""
        while self.data.exists():
            shutil.rmtree(self.data, ignore_errors=True)

    def links(self) -> list[tuple[str, str]]:
        """Both directions between this node and each other one, as the sender's namespace and the receiver's address."""
        pairs = [(self.number, other) for other in range(1, NODES + 1) if other != self.number]
        return [(self.network.space(a), self.network.host(b)) for pair in pairs for a, b in (pair, pair[::-1])]

    def cut_off(self) -> None:
        """Frames go to an address that does not exist, so they vanish without an error."""
        for space, host in self.links():
            ip("-n", space, "neigh", "replace", host, "lladdr", NOWHERE, "dev", "eth0", "nud", "permanent")

    def reconnect(self) -> None:
        for space, host in self.links():
            ip("-n", space, "neigh", "flush", "to", host, "nud", "permanent")

    def discard(self) -> None:
        """Ends the node and its illness, and removes its data."""
        self.broker.stop(signal.SIGKILL)
        self.set_disk()
        self.reconnect()
        if os.path.ismount(self.data):
            subprocess.run(["umount", "--lazy", self.data], check=True)
        self.remove_folder()


class Illness(NamedTuple):
    label: str
    begin: Callable[[Patient], None]
    end: Callable[[Patient], None] | None = None
    needs_own_disk: bool = False
    hits_one_partition: bool = False  # The node then keeps its other leaderships.


ILLNESSES = {
    "writes-hang": Illness("writes and syncs hang", lambda node: node.set_disk(b"w"), Patient.set_disk),
    "writes-slow": Illness("each write takes 400 ms", lambda node: node.set_disk(b"s"), Patient.set_disk),
    "reads-hang": Illness("reads hang", lambda node: node.set_disk(b"r"), Patient.set_disk),
    "bad-sector": Illness("one sector is unreadable", lambda node: node.set_disk(b"b"), hits_one_partition=True),
    "disk-full": Illness("the disk is full", Patient.fill_disk, Patient.resize_disk, needs_own_disk=True),
    "folder-gone": Illness("the data folder is gone", Patient.remove_folder),
    "cut-off": Illness("it is cut off from its peers", Patient.cut_off, Patient.reconnect),
    "killed": Illness("it is killed", lambda node: node.broker.stop(signal.SIGKILL)),
}
