"""The row of `run` that times every interface, on a usual cluster and on a larger one. bench/sweep has the table of calls."""
import base64
import contextlib
import json
import os
import random
import signal
import statistics
import subprocess
import sys
import threading
import time
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

from brokers import CACHE, ROOT, Broker, chronik, kafka_nodes
from rig.common import progress

ROWS = ["sweep"]
PROJECT = os.path.join(ROOT, "bench/Chronik.Benchmarks")
PROGRAM = os.path.join(PROJECT, "bin/Release/net11.0/Chronik.Benchmarks")
USER, PASSWORD = "sweep", "only-on-loopback"
PORTS = 4  # For each broker: without logins, HTTP or the controller, with logins, and the registry.
SETTINGS = {
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "delegation.token.secret.key": PASSWORD,
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    # The members of the large groups send no heartbeats.
    **{f"group.{kind}.{bound}session.timeout.ms": 36_000_000 for kind in ("consumer", "share", "streams") for bound in ("", "max.")},
}


def add_options(parser: ArgumentParser) -> None:
    parser.add_argument("--sweep-only", default="", help="sweep: a regular expression for the calls or their files (all)")
    parser.add_argument("--sweep-seconds", type=float, default=0.5, help="sweep: how long each story repeats on each broker (0.5)")
    parser.add_argument("--sweep-scale", type=int, default=10, help="sweep: the large cluster, as a multiple of the usual one (10)")
    parser.add_argument("--sweep-seed", type=int, default=random.randrange(1 << 31), help="sweep: the seed of all inputs (a new one)")


class Collector(BaseHTTPRequestHandler):
    """Takes the metrics of clients, which a broker without a collector does not ask for."""

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.send_response_only(200)
        self.end_headers()


def new_chronik(options: Namespace, folder: Path, port: int, collector: int) -> Broker:
    folder.mkdir()
    config = folder / "chronik.conf"
    settings = {
        "data": str(folder / "data"),
        "kafka.listeners": [f"PLAINTEXT://127.0.0.1:{port}", f"SASL_PLAINTEXT://127.0.0.1:{port + 2}"],
        "kafka.acls": "on",
        "http": f"127.0.0.1:{port + 1}",
        "registry": f"127.0.0.1:{port + 3}",
        "remote.store": str(folder / "store"),
        "client-metrics": f"http://127.0.0.1:{collector}",
        **{f"broker.{key}": value for key, value in SETTINGS.items()},
    }
    (folder / "store").mkdir()
    config.write_text("".join(f"chronik.{key} = {json.dumps(value)}\n" for key, value in settings.items()))
    return Broker("chronik", str(folder), port, [options.chronik, "--config", str(config)])


def new_kafka(home: str, folder: Path, port: int) -> Broker:
    listeners = f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{port + 2}"
    settings = {
        **SETTINGS,
        "listeners": f"{listeners},CONTROLLER://127.0.0.1:{port + 1}",
        "advertised.listeners": listeners,
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    }
    broker: Broker = kafka_nodes(CACHE, home, str(folder), port, 1, [f"{key}={value}" for key, value in settings.items()])[0]
    return broker


def admit(options: Namespace, broker: Broker, scale: int, source: Broker) -> dict[str, Any]:
    """Creates the sweep's user, and describes the broker. That is no super user, so each call is checked against the ACLs."""
    port, folder = broker.address[1], Path(broker.folder)
    (folder / "password").write_text(PASSWORD)
    (folder / "int.avsc").write_text('"int"')
    environment = {**os.environ, "CHRONIK_PROFILES": str(folder / "profiles")}
    for command in (
            f"user create {USER} --password-file password -b 127.0.0.1:{port}",
            f"acl allow {USER} --operation All --topic * --group * --transactional-id * --cluster -b 127.0.0.1:{port}",
            f"profile create sweep -b 127.0.0.1:{port + 2} --http 127.0.0.1:{port + 1} --user {USER} --password-file password"):
        subprocess.run([options.chronik, *command.split()], cwd=folder, env=environment, check=True, stdout=subprocess.DEVNULL)
    values = {"chronik": options.chronik, "user": USER, "password": PASSWORD, "source": "{}:{}".format(*source.address),
              "http": str(port + 1), "port": str(port + 2), "registry": str(port + 3), "salted": base64.b64encode(bytes(64)).decode()}
    assert broker.process
    return {"isKafka": broker.name == CACHE, "scale": scale, "pid": broker.process.pid, "folder": str(folder), "values": values}


def sync_ms(folder: Path) -> float:
    """The median of small writes into an existing file, each with a sync."""
    times = []
    with open(folder / "sync", "wb", buffering=0) as file:
        file.write(bytes(1 << 20))
        os.fsync(file.fileno())
        for turn in range(1000):
            began = time.perf_counter()
            os.pwrite(file.fileno(), os.urandom(200), 200 * turn)
            os.fdatasync(file.fileno())
            times.append(time.perf_counter() - began)
    return statistics.median(times) * 1000


@contextlib.contextmanager
def planned(options: Namespace, home: str | None, work: Path) -> Iterator[Path]:
    """Starts the brokers, and writes the file that describes them."""
    plan = {"table": os.path.join(ROOT, "bench/sweep"), "seed": options.sweep_seed, "only": options.sweep_only,
            "leastRounds": 2 * options.rounds - 1, "seconds": options.sweep_seconds, "syncMs": sync_ms(work), "targets": []}
    with contextlib.ExitStack() as stack:
        collector = stack.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Collector))
        threading.Thread(target=collector.serve_forever, daemon=True).start()

        def start(broker: Broker) -> Broker:
            stack.callback(broker.stop, signal.SIGKILL)
            broker.start()
            return broker

        source = start(chronik(options, str(work / "source"), options.port))
        for place, scale in enumerate((1, options.sweep_scale)):
            port = options.port + PORTS * (2 * place + 1)
            brokers = [new_chronik(options, work / f"chronik-{scale}", port, collector.server_port)]
            brokers += [new_kafka(home, work / f"kafka-{scale}", port + PORTS)] if home else []
            plan["targets"] += [admit(options, start(broker), scale, source) for broker in brokers]
        (work / "plan.json").write_text(json.dumps(plan))
        yield work / "plan.json"


def measure(options: Namespace, home: str | None, work: str) -> None:
    if options.sweep_scale < 2:
        sys.exit("--sweep-scale must be at least 2")
    if not options.no_build:
        subprocess.run(["dotnet", "build", "-c", "Release", "-v", "q", "--nologo", PROJECT], check=True)
    folder = Path(work, "sweep")
    folder.mkdir()
    progress("sweep: starting")
    # `chronik local` gets ports behind those of the brokers.
    ports = {f"CHRONIK_{name}_PORT": str(options.port + 5 * PORTS + 4 * n) for n, name in enumerate(("KAFKA", "AKKA", "HTTP"))}
    with planned(options, home, folder) as plan:
        for part in ("fill", "time"):
            if subprocess.run([PROGRAM, "sweep", part, plan], env={**os.environ, **ports}, check=False).returncode:
                sys.exit("sweep: a step has failed; the lines with FAILED say which")
