"""The row of `run` with a client that waits for each answer. It shows what one request costs when no other one shares the work."""
import contextlib
from argparse import Namespace
from pathlib import Path

from brokers import in_turn
from rig.common import Table, checked_load, progress
from rig.contestants import names, new_cluster
from rig.warm_up import warm_up

from rows.promises import SINGLE

ROWS = ["waiting"]
LABEL = "one request at a time"
SHAPE = ("--partitions", 1, "--batch", 1, "--inflight", 1)
PRODUCE = ("produce", "--topic", "waiting", *SHAPE)


def switches(pid: int) -> dict[str, int]:
    """Voluntary and forced switches. They are kept by thread, because a thread that ends would take its whole past out of a sum."""
    counts = {}
    for thread in Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            lines = (thread / "status").read_text().splitlines()
            counts[thread.name] = sum(int(line.split()[1]) for line in lines if "ctxt_switches:" in line)
    return counts


def measure(options: Namespace, home: str | None, work: str, table: Table) -> None:
    with contextlib.ExitStack() as stack:
        brokers = []
        for place, name in enumerate(names(options, home)):
            (broker,) = stack.enter_context(new_cluster(options, home, work, name, 1, place)).nodes
            broker.start()
            warm_up(options, broker, *SHAPE)
            broker.load(*PRODUCE, "--requests", 1)  # Creating the topic belongs to no turn.
            brokers.append(broker)
        for turn in range(options.rounds):
            progress(f"{LABEL} ({turn + 1} of {options.rounds})")
            for broker in in_turn(brokers, turn):
                before = switches(broker.process.pid)
                report = checked_load(broker, *PRODUCE, "--seconds", options.seconds)
                switched = sum(count - before.get(thread, 0) for thread, count in switches(broker.process.pid).items())
                table.add(LABEL, "requests/s", broker.name, report["records_s"])
                table.add(f"{LABEL}: ack p99", "ms", broker.name, report["p99_ms"])
                table.add(f"{LABEL}: broker CPU", "µs/request", broker.name, report["broker_cpu_s"] * 1e6 / report["records"])
                table.add(f"{LABEL}: thread switches", "per request", broker.name, switched / report["records"])
                two = checked_load(broker, "produce", "--topic", "waiting", *SINGLE, "--seconds", options.seconds)
                table.add("two requests in flight", "requests/s", broker.name, two["records_s"], cache=(">=", 0.75))
