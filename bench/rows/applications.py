"""The rows of `run` with what .NET applications do, through Confluent.Kafka: on one node, and on three."""
import contextlib
import json
import os
import statistics
import subprocess
import sys
import time
from argparse import Namespace
from collections.abc import Iterator

from brokers import ROOT, in_turn
from cluster import NODES, Cluster
from rig.common import Report, Table, progress
from rig.contestants import names, new_cluster
from rig.warm_up import NOT_FLAT, is_flat

ROWS = ["applications", "cluster-applications"]
PROJECT = os.path.join(ROOT, "bench/Chronik.Applications")
PROGRAM = os.path.join(PROJECT, "bin/Release/net11.0/applications")
WAITING = {
    "await-1": ("await ProduceAsync, 1 task", "records/s"),
    "await-50": ("await ProduceAsync, 50 tasks", "records/s"),
    "commits": ("a commit after each record", "records/s"),
    "transactions": ("transactions of 10 records", "transactions/s"),
}
LOADS = [*WAITING, *(f"codec-{codec}" for codec in ("none", "gzip", "snappy", "lz4", "zstd"))]
WARM_TURN_SECONDS = 0.25


class Application:
    """The client of one contestant. It runs through all turns, so that it is warm, too."""

    def __init__(self, name: str, process: subprocess.Popen[str]) -> None:
        self.name, self.process = name, process

    def run(self, load: str, seconds: float) -> Report:
        assert self.process.stdout
        print(load, seconds, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        if not answer:
            sys.exit(f"{self.name}: the load {load} failed")
        return dict(json.loads(answer))


def connected(cluster: Cluster) -> contextlib.AbstractContextManager[Application]:
    return started(cluster.name, [PROGRAM, "{}:{}".format(*cluster.address), *(str(node.process.pid) for node in cluster.nodes)])


@contextlib.contextmanager
def started(name: str, command: list[str]) -> Iterator[Application]:
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield Application(name, process)
        finally:
            process.kill()


def require_program(row: str) -> None:
    if not os.path.isfile(PROGRAM):
        sys.exit(f"{row}: the client is missing; run `dotnet build -c Release {PROJECT}`")


def measure(options: Namespace, rows: list[str], home: str | None, work: str, table: Table) -> None:
    for row, size, prefix in zip(ROWS, (1, NODES), ("", f"{NODES} nodes: "), strict=True):
        if row not in rows:
            continue
        require_program(row)
        progress(f"{row}: starting")
        with contextlib.ExitStack() as stack:
            applications = []
            for place, name in enumerate(names(options, home)):
                cluster = stack.enter_context(new_cluster(options, home, work, name, size, place))
                cluster.start()
                applications.append(stack.enter_context(connected(cluster)))
                warm_up(options, applications[-1], LOADS)
            for turn in range(options.rounds):
                progress(f"{row} ({turn + 1} of {options.rounds})")
                for load in LOADS:
                    for application in in_turn(applications, turn):
                        add(table, prefix, load, application.name, application.run(load, options.seconds))


def warm_up(options: Namespace, application: Application, loads: list[str]) -> None:
    """Uses the measured loads, because the load generator would leave codecs, commits and transactions cold."""
    progress(f"{application.name}: warming up")
    for load in loads:
        application.run(load, 0)  # Creates the topic, and connects.
    began = time.monotonic()
    rates: list[float] = []
    while (seconds := time.monotonic() - began) < options.warm or (seconds < options.warm_max and not is_flat(rates)):
        rates.append(statistics.geometric_mean(application.run(load, WARM_TURN_SECONDS)["mb_s"] for load in loads))
    result = "flat" if is_flat(rates) else "NOT flat"
    line = f"{application.name}: {result} after {seconds:.0f} s; mean MB/s of the loads: {' '.join(f'{rate:.1f}' for rate in rates)}"
    progress(line)
    if not is_flat(rates):
        NOT_FLAT.append(line)


def add(table: Table, prefix: str, load: str, name: str, report: Report) -> None:
    if load in WAITING:
        label, unit = WAITING[load]
        table.add(prefix + label, unit, name, report["steps_s"])
        table.add(f"{prefix}{label}: p99", "ms", name, report["p99_ms"])
    else:
        label = f"{prefix}JSON in batches of 16 KiB, {load.removeprefix('codec-')}"
        table.add(label, "MB/s", name, report["mb_s"])
        table.add(f"{label}: broker CPU", "s/GB", name, report["broker_cpu_s_per_gb"])
