#!/usr/bin/env python3
"""One of three nodes falls ill. Prints the longest pause of running producers and consumers, as a Markdown table.

Needs root, cc, ip, kcat, a JDK, and Kafka's jars in $CHRONIK_KAFKA_HOME/libs. bench/README.md describes the method.
"""
import argparse
import contextlib
import os
import shutil
import subprocess
import tempfile
import time
from argparse import Namespace
from pathlib import Path

from brokers import CACHE, OURS, ROOT
from rig.common import progress
from rig.ill_clients import CLIENTS, JAVA, LIBRDKAFKA, Clients, compile_java
from rig.ill_cluster import (
    BUSY,
    IDLE,
    INSIDE,
    PARTITIONS,
    POLL_SECONDS,
    IllCluster,
    isolate,
)
from rig.illnesses import ILLNESSES, Illness
from rows.applications import PROGRAM, PROJECT

LONGEST_SECONDS = 30
LEAST_WATCH_SECONDS = 8
FLOWING_SECONDS = 1  # A client whose last record is older is in a pause.
TITLES = {OURS: "Chronik", CACHE: "Kafka"}


def watch(cluster: IllCluster, clients: Clients, began: float) -> None:
    """Returns when no longer pause is to be expected: all clients have left the ill node, or it has been ill for the longest pause."""
    ends: list[int] = []
    have_left = False
    while (watched := time.monotonic() - began) < 2 * LONGEST_SECONDS:
        time.sleep(POLL_SECONDS)
        with contextlib.suppress(OSError):
            if not ends and not cluster.led_by_patient(BUSY):
                progress(f"  the node leads no partition of the clients after {watched:.1f} s")
                ends = clients.ends()
            # A consumer that stays with its old coordinator reads on at first, and loses its partitions later.
            have_left = have_left or (bool(ends) and all(clients.has_committed(name, ends) for name in (LIBRDKAFKA, JAVA)))
        is_pausing = any(FLOWING_SECONDS < flow.silence() <= LONGEST_SECONDS for flow in clients.flows.values())
        if not is_pausing and watched > (LEAST_WATCH_SECONDS if have_left else LONGEST_SECONDS):
            break
    for program in (name for name, process in clients.processes.items() if process.poll() is not None):
        progress(f"  {program} has given up")
    if ends and not have_left:
        progress("  a group has not committed at another node")


def shown(seconds: float) -> str:
    return f"over {LONGEST_SECONDS}" if seconds > LONGEST_SECONDS else f"{seconds:.1f}"


def measure(cluster: IllCluster, illness: Illness, options: Namespace, work: Path) -> list[str]:
    """A cell for each client."""
    progress(f"{cluster.name}: {illness.label}")
    with cluster.running(illness, {BUSY: PARTITIONS} | ({IDLE: options.idle} if options.idle else {})):
        clients = Clients(cluster, options, work)
        with clients.running():
            cluster.await_leadership()
            began = time.monotonic()
            progress(f"  node {cluster.patient.number} falls ill at {time.time():.3f}")
            illness.begin(cluster.patient)
            watch(cluster, clients, began)
            cells = [" / ".join(shown(side[name].longest_pause(began)) for side in (clients.written, clients.read)) for name in CLIENTS]
    progress(f"  {' | '.join(cells)}")
    return cells


def print_table(options: Namespace, rows: dict[str, list[str]]) -> None:
    titles = [f"{client} on {TITLES[broker]}" for broker in options.brokers for client in CLIENTS]
    print(f"| one node: pause of producer / consumer, in s | {' | '.join(titles)} |\n{'|---' * (len(titles) + 1)}|")
    for label, cells in rows.items():
        print(f"| {label} | {' | '.join(cells + [''] * (len(titles) - len(cells)))} |")


def parse_options() -> Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("chronik", type=os.path.abspath, help="the published executable")
    parser.add_argument("--brokers", nargs="+", choices=TITLES, default=list(TITLES), help="whom to measure (both)")
    parser.add_argument("--illnesses", nargs="+", choices=ILLNESSES, default=list(ILLNESSES), help="which rows (all)")
    parser.add_argument("--idle", type=int, default=0, help="further partitions that no client uses (0)")
    parser.add_argument("--logs", type=Path, help="a folder that gets the output of nodes and clients")
    parser.add_argument("--debug", action="store_true", help="let librdkafka and Java's client write debug logs")
    parser.add_argument("--work", type=os.path.abspath, default=os.path.join(ROOT, "bench/work"), help="parent of the data (bench/work)")
    parser.add_argument("--no-build", action="store_true", help="take the .NET client that is built")
    parser.set_defaults(dotnet_client=PROGRAM, kafka_home=os.path.abspath(os.environ.get("CHRONIK_KAFKA_HOME", "")))
    options = parser.parse_args()
    if options.idle and options.idle < PARTITIONS:
        parser.error(f"--idle must be 0, or at least {PARTITIONS}")
    if not os.path.isfile(options.chronik):
        parser.error(f"{options.chronik} is not a file")
    if not any(Path(options.kafka_home).glob("libs/kafka-clients-*.jar")):
        parser.error("set CHRONIK_KAFKA_HOME to a folder that has Kafka's jars in libs/")
    if missing := [program for program in ("cc", "ip", "kcat", "javac", "unshare") if not shutil.which(program)]:
        parser.error(f"not on the PATH: {', '.join(missing)}")
    return options


def main() -> None:
    options = parse_options()
    if not options.no_build and INSIDE not in os.environ:
        subprocess.run(["dotnet", "build", "-c", "Release", "-v", "q", "--nologo", PROJECT], check=True, stdout=2)
    isolate()
    os.makedirs(options.work, exist_ok=True)
    rows: dict[str, list[str]] = {ILLNESSES[name].label: [] for name in options.illnesses}
    with tempfile.TemporaryDirectory(dir=options.work) as folder:
        work = Path(folder).resolve()
        try:
            compile_java(options.kafka_home, work)
            for broker in options.brokers:
                cluster = IllCluster(broker, options, work)
                for name in options.illnesses:
                    try:
                        rows[ILLNESSES[name].label] += measure(cluster, ILLNESSES[name], options, work)
                    finally:
                        cluster.move_logs(options.logs / broker / name if options.logs else work / "logs")
        finally:
            print_table(options, rows)  # Also after a failure: the rows so far have taken minutes.


if __name__ == "__main__":
    main()
