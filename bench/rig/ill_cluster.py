"""Three nodes of Chronik or Kafka with their default settings, each in a network namespace. The controller is the one that falls ill."""
import contextlib
import itertools
import os
import shutil
import signal
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Iterator
from pathlib import Path

from brokers import CACHE, kafka_nodes
from cluster import NODES, Cluster, chronik_nodes
from links import Network

from rig.illnesses import Illness, Patient, compile_ill_disk
from rig.questions import Connection, Partition

BUSY, IDLE, PAYMENTS = "orders", "idle", "payments"
PARTITIONS = 3  # Each node leads one.
PORT = 9092
POLL_SECONDS = 0.2
PATIENCE_SECONDS = 90 * float(os.environ.get("CHRONIK_TEST_TIME_FACTOR", "1"))
INSIDE = "CHRONIK_BENCH_IS_ISOLATED"


def isolate() -> None:
    """Runs the script again in namespaces of its own. Its networks, mounts and processes then end with it, however it ends."""
    if INSIDE not in os.environ:
        if os.geteuid() != 0:
            sys.exit("only root can make the namespaces")
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", "--mount", "--pid", "--mount-proc", "--kill-child", sys.executable, "-B", *sys.argv])
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.makedirs("/run/netns", exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run/netns"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def until(what: str, condition: Callable[[], object], seconds: float = PATIENCE_SECONDS) -> None:
    """A broker that does not answer counts as "not yet"."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        with contextlib.suppress(OSError):
            if condition():
                return
        time.sleep(POLL_SECONDS)
    sys.exit(f"not true after {seconds:g} s: {what}")


class IllCluster:
    def __init__(self, name: str, options: Namespace, work: Path) -> None:
        self.name, self.folder, network = name, work / name, Network()
        if name == CACHE:
            brokers = kafka_nodes(name, options.kafka_home, str(self.folder), PORT, NODES, host=network.host)
        else:
            brokers = chronik_nodes(Namespace(chronik=options.chronik, last=None), str(self.folder), PORT, host=network.host)
        library = compile_ill_disk(self.folder)
        self.nodes = {number: Patient(number, broker, network, library) for number, broker in enumerate(brokers, 1)}
        self.connections = {number: Connection(node.broker.address) for number, node in self.nodes.items()}
        self.patient = self.nodes[1]
        self.patient_may_coordinate = False
        for node in self.nodes.values():
            # Kafka's tool takes seconds to format a folder, so each case gets a copy.
            node.data.mkdir(exist_ok=True)
            node.data.rename(node.data.with_name("empty"))

    @property
    def healthy(self) -> list[Patient]:
        return [node for node in self.nodes.values() if node is not self.patient]

    @property
    def witness(self) -> Connection:
        return self.connections[self.healthy[0].number]

    @property
    def servers(self) -> str:
        """The patient comes first, because some clients ask the first broker for all metadata."""
        return ",".join("{}:{}".format(*node.broker.address) for node in [self.patient, *self.healthy])

    @contextlib.contextmanager
    def running(self, illness: Illness, topics: dict[str, int]) -> Iterator[None]:
        """A new cluster that is prepared for the illness. It has these topics, with so many partitions."""
        self.patient_may_coordinate = illness.hits_one_partition
        try:
            for node in self.nodes.values():
                node.data.mkdir()
                if illness.needs_own_disk:
                    node.mount_disk()
                shutil.copytree(node.data.with_name("empty"), node.data, dirs_exist_ok=True)
            Cluster(self.name, [node.broker for node in self.nodes.values()]).start()
            for topic, partitions in topics.items():
                self.create_topic(topic, partitions)
            until("there is a controller", self.choose_patient)
            yield
        finally:
            for node in self.nodes.values():
                self.connections[node.number].close()
                node.discard()

    def create_topic(self, topic: str, partitions: int) -> None:
        def is_spread() -> bool:
            found = self.witness.partitions(topic)
            return {one.leader for one in found} == set(self.nodes) and all(one.in_sync == NODES for one in found)

        until(f"{topic} is created", lambda: self.witness.create_topic(topic, partitions, NODES))
        until(f"each node leads a partition of {topic}", is_spread)

    def choose_patient(self) -> bool:
        controller = self.witness.controller()
        self.patient = self.nodes.get(controller, self.patient)
        return controller in self.nodes

    def led_by_patient(self, *topics: str) -> list[Partition]:
        return [one for one in self.witness.partitions(*topics) if one.leader == self.patient.number]

    def await_leadership(self) -> None:
        """The start of the clients can cause elections on a busy machine. Without a leadership, the node's illness would show little."""
        until(f"node {self.patient.number} leads a partition of {BUSY}", lambda: self.led_by_patient(BUSY))

    def name_at_patient(self, prefix: str, of_transactions: bool = False) -> str:
        """A name for a group or for transactions, whose coordinator is the patient."""
        names = (f"{prefix}-{number}" for number in itertools.count())
        chosen = ""

        def try_some() -> bool:
            nonlocal chosen
            for chosen in itertools.islice(names, 10):
                if self.witness.coordinator(chosen, of_transactions) == self.patient.number:
                    return True
            return False

        until(f"node {self.patient.number} is a coordinator", try_some)
        return chosen

    def committed(self, group: str) -> dict[int, int]:
        """The offsets in the busy topic. A patient that should step aside is not asked, because it may not answer."""
        coordinator = self.witness.coordinator(group)
        if coordinator not in self.nodes or (coordinator == self.patient.number and not self.patient_may_coordinate):
            return dict.fromkeys(range(PARTITIONS), -1)
        return self.connections[coordinator].committed(group, BUSY, PARTITIONS)

    def move_logs(self, target: Path) -> None:
        """Takes the output of nodes and clients away, so that the next case begins without any."""
        target.mkdir(parents=True, exist_ok=True)
        for log in self.folder.glob("*.txt"):
            shutil.move(log, target / log.name)
        for log in self.folder.glob("*/output.txt"):
            shutil.move(log, target / f"node-{log.parent.name}.txt")
