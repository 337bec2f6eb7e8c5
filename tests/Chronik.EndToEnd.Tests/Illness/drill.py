"""drill.py CHRONIK DOTNET_CLIENT ILLNESS heals|stays LOGS: one node falls ill, in the rig of bench/illness.py.

Fails unless all work goes on without that node, nothing is lost or doubled, and a node that heals leads again.
"""
import collections
import os
import subprocess
import sys
import tempfile
import time
from argparse import Namespace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[3] / "bench"))

from brokers import OURS
from rig.ill_clients import CLIENTS, JAVA, LIBRDKAFKA, Clients, compile_java
from rig.ill_cluster import (
    BUSY,
    IDLE,
    PARTITIONS,
    PATIENCE_SECONDS,
    PAYMENTS,
    IllCluster,
    isolate,
    until,
)
from rig.illnesses import ILLNESSES, Illness

IDLE_PARTITIONS = 12
JOBS_AT_ONCE = 200  # With one at a time, each job waits for a commit, and the worker falls behind on a busy machine.

Log = dict[tuple[int, int], str]  # The value at each partition and offset.


def require(is_true: object, problem: str) -> None:
    if not is_true:
        sys.exit(problem)


def read_log(cluster: IllCluster, topic: str) -> Log:
    """All committed records."""
    servers = ",".join("{}:{}".format(*node.broker.address) for node in cluster.healthy)
    command = ["kcat", "-b", servers, "-C", "-e", "-q", "-t", topic, "-X", "isolation.level=read_committed", "-f", r"%p %o %s\n"]
    command += ["-X", "fetch.wait.max.ms=1"]  # kcat ends at an empty answer, and the producers still run.
    lines = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True, timeout=PATIENCE_SECONDS).stdout.splitlines()
    return {(int(partition), int(offset)): value for partition, offset, value in map(str.split, lines)}


def await_idle_partitions(cluster: IllCluster) -> None:
    left = set(range(IDLE_PARTITIONS))

    def write() -> bool:
        for one in cluster.witness.partitions(IDLE):
            if one.number in left and one.leader in cluster.connections:
                left.difference_update(cluster.connections[one.leader].write(IDLE, [one.number], "late"))
        return not left

    until("each idle partition takes a write", write)


def await_progress(clients: Clients) -> None:
    since, ends = time.monotonic(), clients.ends()
    for name, flow in clients.flows.items():
        clients.await_flow(name, flow, since)
    clients.await_flow("the producer of transactions", clients.transactions, since)
    for name in (LIBRDKAFKA, JAVA):
        until(f"the group of {name} commits", lambda name=name: clients.has_committed(name, ends))


def check_records(cluster: IllCluster, clients: Clients) -> int:
    written = [
        (name, (partition, event.offset), event.value)
        for name in CLIENTS for partition, events in enumerate(clients.written[name].partitions) for event in list(events)]
    log = read_log(cluster, BUSY)
    for name, place, value in written:
        is_there = log.get(place) == value if value else log.get(place, "").startswith(name)
        require(is_there, f"{name} has written {value} to {place}, but the log has {log.get(place)}")
    doubled = [value for value, count in collections.Counter(log.values()).items() if count > 1]
    require(not doubled, f"{len(doubled)} records are in the log twice, such as {doubled[:5]}")

    def has_read_all(name: str) -> bool:
        partitions = enumerate(clients.read[name].partitions)
        return log.items() <= {((partition, event.offset), event.value) for partition, events in partitions for event in list(events)}

    for name in CLIENTS:
        until(f"the consumer of {name} has read each record of the log", lambda name=name: has_read_all(name))
    return len(log)


def check_transactions(cluster: IllCluster, clients: Clients) -> int:
    committed = [event.value for event in clients.transactions.partitions[0]]

    def are_visible() -> bool:
        """A commit is confirmed before its markers are written."""
        counts = collections.Counter((partition, value) for (partition, _), value in read_log(cluster, PAYMENTS).items())
        require(set(counts.values()) <= {1}, f"a transaction's record is there twice: {counts.most_common(3)}")
        aborted = {value for _, value in counts if int(value) < int(committed[-1])} - set(committed)
        require(not aborted, f"aborted transactions are visible: {sorted(aborted)}")
        return all((partition, value) in counts for partition in range(PARTITIONS) for value in committed)

    until("each committed transaction is in all its partitions", are_visible)
    return len(committed)


def leads_its_own(cluster: IllCluster) -> bool:
    node = cluster.patient.number
    return {one.leader for one in cluster.witness.partitions(BUSY, IDLE, PAYMENTS) if one.replicas[0] == node} == {node}


def drill(cluster: IllCluster, clients: Clients, illness: Illness) -> None:
    cluster.await_leadership()
    led = {one.number for one in cluster.led_by_patient(BUSY)}
    began = time.monotonic()
    illness.begin(cluster.patient)
    if illness.hits_one_partition:
        until("the damaged partition has another leader", lambda: led - {one.number for one in cluster.led_by_patient(BUSY)})
    else:
        until("all partitions have other leaders", lambda: all(
            one.leader not in (-1, cluster.patient.number) for one in cluster.witness.partitions()))
    print(f"node {cluster.patient.number} has stepped aside after {time.monotonic() - began:.1f} s")
    await_idle_partitions(cluster)
    await_progress(clients)
    for name, flow in (clients.flows | {"transactions": clients.transactions}).items():
        print(f"longest pause of {name}: {flow.longest_pause(began):.1f} s")
    if illness.end:
        ended = time.monotonic()
        illness.end(cluster.patient)
        # The node's wait doubles with each time that the others have missed it, and a busy machine adds such times.
        until("the node has its leaderships back", lambda: leads_its_own(cluster), 2 * PATIENCE_SECONDS)
        print(f"it has its leaderships back {time.monotonic() - ended:.1f} s after its illness")
        since = time.monotonic()
        for name, flow in clients.flows.items():
            clients.await_flow(name, flow, since)
    print(f"{check_records(cluster, clients)} records and {check_transactions(cluster, clients)} transactions are complete")


def main() -> None:
    isolate()
    chronik, dotnet_client, name, course, logs = sys.argv[1:]
    illness = ILLNESSES[name] if course == "heals" else ILLNESSES[name]._replace(end=None)
    options = Namespace(chronik=chronik, dotnet_client=dotnet_client, kafka_home=os.environ["CHRONIK_KAFKA_HOME"], debug=False)
    with tempfile.TemporaryDirectory(prefix="chronik-drill-") as folder:
        work = Path(folder).resolve()
        compile_java(options.kafka_home, work)
        cluster = IllCluster(OURS, options, work)
        try:
            with cluster.running(illness, {BUSY: PARTITIONS, PAYMENTS: PARTITIONS, IDLE: IDLE_PARTITIONS}):
                clients = Clients(cluster, options, work)
                with clients.running(with_transactions=True, jobs_at_once=JOBS_AT_ONCE):
                    drill(cluster, clients, illness)
        except BaseException:
            cluster.move_logs(Path(logs))
            print(f"The logs are in {logs}.", file=sys.stderr)
            raise


if __name__ == "__main__":
    main()
