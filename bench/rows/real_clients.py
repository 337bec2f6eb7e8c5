"""The row of `run` that repeats the loads where Kafka is strongest with three clients: Confluent.Kafka, Java's, and Chronik.Client."""
import contextlib
import os
import subprocess
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import secure
from brokers import CACHE, Broker, evict, in_turn
from rig.common import Table, checked_load, progress

from rows.applications import PROGRAM, Application, require_program, started, warm_up
from rows.workloads import REQUEST_BYTES

ROWS = ["real-clients"]
CODECS = ("none", "lz4", "zstd")
BACKLOG_BYTES = 800_000_000
GOAL = (">=", 0.9)
# For each client: the start of its loads that write batches, its load that reads the backlog, and whether it commits offsets.
CLIENTS = {
    "Confluent.Kafka": ("codec", "backlog", True),
    "Java": ("codec", "backlog", True),
    "Chronik.Client": ("burst", "broadcast", False),
}


def measure(options: Namespace, home: str | None, work: str, brokers: list[Broker], table: Table) -> None:
    require_program("real-clients")
    pem = secure.certificate(os.path.join(work, "real-certificate"))
    brokers.append(secure.ours(options, os.path.join(work, "real-ours"), options.port, pem))
    if home:
        brokers.append(secure.kafka(home, os.path.join(work, "real-kafka"), options.port + 4, pem))
        source = Path(__file__).parent.parent / "rig/Application.java"
        subprocess.run(["javac", "-proc:none", "-cp", f"{home}/libs/*", "-d", work, source], check=True)
    for broker in brokers:
        broker.start()
        checked_load(broker, "produce", "--topic", "backlog", "--seconds", 600, "--requests", BACKLOG_BYTES // REQUEST_BYTES)
    for client in (name for name in CLIENTS if home or name != "Java"):
        with contextlib.ExitStack() as stack:
            def start(broker: Broker, ca: str | None, client: str = client, stack: contextlib.ExitStack = stack) -> Application:
                assert broker.process
                port = broker.address[1] + (0 if ca is None else 2 if broker.name == CACHE else 1)
                java = ["java", "-cp", f"{work}:{home}/libs/*", "Application", f"127.0.0.1:{port}", *([ca] if ca else [])]
                dotnet = [PROGRAM, *(["--ca", ca] if ca else []), f"127.0.0.1:{port}", str(broker.process.pid)]
                return stack.enter_context(started(broker.name, java if client == "Java" else dotnet))

            compare(options, client, [(broker, start(broker, None), start(broker, pem)) for broker in brokers], table)


def compare(options: Namespace, client: str, contestants: list[tuple[Broker, Application, Application]], table: Table) -> None:
    write, read, commits = CLIENTS[client]
    loads = [f"{write}-{codec}" for codec in CODECS]
    for _, plain, tls in contestants:
        warm_up(options, plain, [*loads, *(["commits"] if commits else [])])
        tls.run(loads[0], options.warm / 2)
        plain.run(read, 0)
    for turn in range(options.rounds):
        progress(f"{client} ({turn + 1} of {options.rounds})")
        for broker, plain, tls in in_turn(contestants, turn):
            for codec, load in zip(CODECS, loads, strict=True):
                table.add(f"{client}: batches, {codec}", "MB/s", broker.name, plain.run(load, options.seconds)["mb_s"], cache=GOAL)
            table.add(f"{client}: batches with TLS", "MB/s", broker.name, tls.run(loads[0], options.seconds)["mb_s"], cache=GOAL)
            if commits:
                table.add(f"{client}: a commit after each record", "1/s", broker.name, plain.run("commits", options.seconds)["steps_s"])
            table.add(f"{client}: from the disk, beside a producer", "MB/s", broker.name, read_backlog(broker, plain, read), cache=GOAL)


def read_backlog(broker: Broker, application: Application, load: str) -> float:
    os.sync()
    evict(broker.folder)
    with ThreadPoolExecutor() as pool:
        reader = pool.submit(application.run, load, 0)
        while not reader.done():
            checked_load(broker, "produce", "--topic", "new", "--rate", 20_000, "--seconds", 1)
    return float(reader.result()["mb_s"])
