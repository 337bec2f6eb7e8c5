#!/usr/bin/env python3
"""Measures workers of AddChronikQueue beside those of a RabbitMQ quorum queue, in turns, and prints a table.

  rate   one node: jobs a second from a backlog, for 1 and 8 workers
  idle   three nodes: the time from sending a job until one of 3 idle workers begins it, at 50 jobs a second
  kill   the same load: how long jobs wait after a fourth worker's process is killed

A job has 500 bytes and takes no time. Both systems confirm it after fsync, and get the same limit of unacknowledged jobs for each worker.
Our topic has three partitions; on three nodes, each leads one. The worker is built from this checkout.

Needs root, because everything runs in a new network namespace, and Debian's rabbitmq-server. To install that without its services:
  systemctl mask rabbitmq-server.service epmd.service epmd.socket && apt-get install rabbitmq-server
"""
import argparse
import contextlib
import json
import math
import os
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from argparse import Namespace
from collections.abc import Callable, Iterator

from brokers import OURS, ROOT, in_turn
from cluster import NODES
from rig.common import Goal, Report, progress
from rig.contestants import new_cluster
from rig.rabbit import RABBIT, SERVER, rabbit_nodes

PARTS = ["rate", "idle", "kill"]
PROJECT = os.path.join(ROOT, "bench/Chronik.Benchmarks")
PROGRAM = os.path.join(PROJECT, "bin/Release/net11.0/Chronik.Benchmarks")
WARM_TURN_SECONDS = 0.5
KILL_SECONDS = 1.5

Figures = dict[str, list[float]]  # By system.


class Client:
    """The sender and the workers of one system."""

    def __init__(self, name: str, process: subprocess.Popen[str]) -> None:
        self.name, self.process = name, process
        self.jobs_s = 0.0

    def run(self, load: str, amount: float) -> Report:
        assert self.process.stdout
        print(load, amount, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        if not answer:
            sys.exit(f"{self.name}: the load {load} failed")
        return dict(json.loads(answer))

    def drain(self, seconds: float, least: int) -> float:
        """The last rate decides the size of the backlog, so that a turn takes about the same time for both systems."""
        self.jobs_s = self.run("backlog", max(least, round(self.jobs_s * seconds)))["jobs_s"]
        return self.jobs_s


@contextlib.contextmanager
def brokers(options: Namespace, work: str, size: int) -> Iterator[dict[str, str]]:
    """Gives the addresses of each system."""
    progress(f"starting both systems, nodes: {size}")
    with rabbit_nodes(work, size) as theirs, new_cluster(options, None, work, OURS, size) as cluster:
        cluster.start()
        yield {OURS: ",".join("{}:{}".format(*node.address) for node in cluster.nodes), RABBIT: theirs}


def chronik(options: Namespace, servers: str, command: str) -> bytes:
    return subprocess.check_output([options.chronik, *command.split(), "-b", servers])


def until_each_node_leads(options: Namespace, servers: str, queue: str) -> None:
    while True:
        partitions = json.loads(chronik(options, servers, f"topic describe {queue} --json"))[0]["partitions"]
        if len({partition["leader"] for partition in partitions} - {-1}) == len(servers.split(",")):
            return
        progress("waiting until each node leads a partition")
        time.sleep(2)


def least_backlog(workers: int, limit: int) -> int:
    """The jobs that the workers hold before the clock starts must be a small part."""
    return max(100, 10 * workers * limit)


@contextlib.contextmanager
def warm_clients(options: Namespace, servers: dict[str, str], workers: int, limit: int, seconds: float) -> Iterator[list[Client]]:
    queue, clients = f"jobs-{workers}-{limit}", []
    chronik(options, servers[OURS], f"topic create {queue} -p {NODES}")
    chronik(options, servers[OURS], f"group config {queue} share.auto.offset.reset=earliest")
    with contextlib.ExitStack() as stack:
        for name, addresses in servers.items():
            command = [PROGRAM, "workers", name, addresses, queue, str(limit), str(workers)]
            process = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
            stack.callback(process.kill)
            clients.append(Client(name, process))
            clients[-1].drain(0, least_backlog(workers, limit))  # Connecting and joining must not use up the warm-up.
            rates, end = [], time.monotonic() + seconds
            while time.monotonic() < end:
                rates.append(clients[-1].drain(WARM_TURN_SECONDS, least_backlog(workers, limit)))
            progress(f"{name}, {queue}: jobs/s of the warm-up: {' '.join(f'{rate:.0f}' for rate in rates)}")
        until_each_node_leads(options, servers[OURS], queue)
        yield clients


def turns(options: Namespace, clients: list[Client]) -> Iterator[Client]:
    for turn in range(options.rounds):
        yield from in_turn(clients, turn)


def measure_rate(options: Namespace, servers: dict[str, str]) -> Iterator[str]:
    warm = 2 * options.warm  # At first the brokers are cold, too.
    for limit in sorted(set(options.limits), reverse=True):
        for workers in (1, 8):
            rates: Figures = {OURS: [], RABBIT: []}
            with warm_clients(options, servers, workers, limit, warm) as clients:
                for client in turns(options, clients):
                    rates[client.name].append(round(client.drain(options.seconds, least_backlog(workers, limit))))
            progress(f"jobs/s of the turns: {rates}")
            warm = options.warm
            yield row(f"{workers} worker{'s' if workers > 1 else ''}, limit {limit}, jobs/s", rates, statistics.median, (">=", 1.5))


def measure_waits(options: Namespace, servers: dict[str, str]) -> Iterator[str]:
    def known(waits: list[float | None]) -> list[float]:
        return [math.inf if wait is None else wait for wait in waits]

    label = f"{NODES} nodes, limit {min(options.limits)}"
    with warm_clients(options, servers, NODES, min(options.limits), 2 * options.warm) as clients:
        for client in clients:
            client.run("idle", options.warm)
        if "idle" in options.parts:
            waits: Figures = {OURS: [], RABBIT: []}
            for client in turns(options, clients):
                waits[client.name] += known(client.run("idle", 3 * options.seconds)["waits_ms"])
            yield row(f"{label}: send to begin, p50, ms", waits, statistics.median)
            yield row(f"{label}: send to begin, p99, ms", waits, lambda values: sorted(values)[len(values) * 99 // 100], ("<=", 1))
        if "kill" in options.parts:
            others: Figures = {OURS: [], RABBIT: []}
            held: Figures = {OURS: [], RABBIT: []}
            for client in turns(options, clients):
                report = client.run("kill", KILL_SECONDS)
                others[client.name] += known(report["waits_ms"])
                held[client.name] += known([report["held_ms"]])
            yield row(f"{label}: a worker is killed, longest wait of other jobs, ms", others, max, ("<=", 1000), "ms")
            yield row(f"{label}: a worker is killed, longest wait of its own job, ms", held, max)


def row(label: str, figures: Figures, summary: Callable[[list[float]], float], goal: Goal = None, goal_unit: str = "x") -> str:
    ours, theirs = summary(figures[OURS]), summary(figures[RABBIT])
    cells = ["over 10,000" if math.isinf(one) else f"{one:.3g}" if one < 100 else f"{one:,.0f}" for one in (ours, theirs)]
    ratio = f"{ours / theirs:.2f}" if math.isfinite(ours + theirs) else ""
    verdict = ""
    if goal:
        (sign, number), value = goal, ours / theirs if goal_unit == "x" else ours
        is_met = value >= number if sign == ">=" else value <= number
        verdict = f"{sign} {number} {goal_unit}: {'met' if is_met else '**missed**'}"
    return f"| {' | '.join([label, *cells, ratio, verdict])} |"


def measure(options: Namespace, work: str) -> None:
    rows = [f"\n| | {OURS} | {RABBIT} | ratio | goal |", "|---|---|---|---|---|"]
    try:
        if "rate" in options.parts:
            with brokers(options, work, 1) as servers:
                rows.extend(measure_rate(options, servers))
        if {"idle", "kill"} & set(options.parts):
            with brokers(options, work, NODES) as servers:
                rows.extend(measure_waits(options, servers))
    finally:
        print("\n".join(rows))  # Also after a failure: the rows so far have taken minutes.


def parse_options() -> Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("chronik", type=os.path.abspath, help="the published executable")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS, help="what to measure (all)")
    parser.add_argument("--limits", nargs="+", type=int, default=[1, 32], help="unacknowledged jobs; idle and kill use the least (1 32)")
    parser.add_argument("--rounds", type=int, default=3, help="turns of each system; rates are medians, and waits are pooled (3)")
    parser.add_argument("--seconds", type=float, default=2, help="length of a turn of rate; three times that for idle (2)")
    parser.add_argument("--warm", type=float, default=5, help="seconds of warm-up for each system and load; twice that on new brokers (5)")
    parser.add_argument("--time-limit", type=int, default=360, help="seconds after which the run fails, with the rows so far (360)")
    parser.add_argument("--work", type=os.path.abspath, default=os.path.join(ROOT, "bench/work"), help="parent of the data (bench/work)")
    parser.add_argument("--no-build", action="store_true", help="take the client that is built")
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    parser.set_defaults(port=29600, last=None)  # For new_cluster.
    options = parser.parse_args()
    for name in ("rounds", "seconds", "warm", "time_limit"):
        if not 0 < getattr(options, name) < math.inf:
            parser.error(f"--{name.replace('_', '-')} must be above 0")
    if not all(1 <= limit <= 2000 for limit in options.limits):
        parser.error("--limits must be from 1 to 2000, the most locks that a partition gives")
    if not os.path.isfile(options.chronik):
        parser.error(f"{options.chronik} is not a file")
    if not os.path.isfile(SERVER):
        parser.error(f"{SERVER} is missing; --help says how to install it")
    if options.no_build and not os.path.isfile(PROGRAM):
        parser.error("the client is not built; leave --no-build out")
    if os.geteuid() != 0:
        parser.error("only root can make the network namespace")
    return options


def main() -> None:
    options = parse_options()
    if not options.in_namespace:
        if not options.no_build:
            subprocess.run(["dotnet", "build", "-c", "Release", "-v", "q", "--nologo", PROJECT], check=True)
        os.execvp("unshare", ["unshare", "--net", sys.executable, __file__, "--in-namespace", *sys.argv[1:]])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for stop in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(stop, lambda *_: sys.exit("stopped"))  # An exit also ends the brokers.
    signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"not finished after --time-limit {options.time_limit}"))
    signal.alarm(options.time_limit)
    os.makedirs(options.work, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.work, ignore_cleanup_errors=True) as work:
        os.environ["CHRONIK_PROFILES"] = os.path.join(work, "profiles")  # The user's own profile may ask for a login.
        measure(options, work)


if __name__ == "__main__":
    main()
