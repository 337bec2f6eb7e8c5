"""The row of `run` for queues that keep each key's order: one worker of Chronik.Client with 64 handlers, on one partition of one node."""
import contextlib
import time
from argparse import Namespace

from brokers import BASELINE, OURS, in_turn
from rig.common import Table, progress
from rig.contestants import new_cluster

from rows.applications import Application, connected, require_program

ROWS = ["ordered"]
ORDERED, UNORDERED, GROUP, FAILING = (f"{kind}-1000-10" for kind in ("ordered", "unordered", "group", "failing"))
HOT, EMPTY = "ordered-1-0", "unordered-1000-0"
LABELS = {
    ORDERED: "1,000 keys, jobs of 10 ms: with order",
    UNORDERED: "1,000 keys, jobs of 10 ms: without order",
    GROUP: "1,000 keys, jobs of 10 ms: a consumer group",
    FAILING: "1,000 keys, jobs of 10 ms: with order, one key fails",
    HOT: "one key, empty jobs: with order",
    "ordered-1-10": "one key, jobs of 10 ms: with order",
    "ordered-1-50": "one key, jobs of 50 ms: with order",
    "ordered-1000-0": "1,000 keys, empty jobs: with order",
    EMPTY: "1,000 keys, empty jobs: without order",
}
RATIOS = [
    ("with order, to without", ORDERED, UNORDERED, 0.8),
    ("with order, to a consumer group", ORDERED, GROUP, 30),
    ("with a failing key, to without one", FAILING, ORDERED, 0.9),
]
WARM_TURN_SECONDS = 0.5
TURN_SECONDS_MAX = 3  # Keeps the row short, and the failing key's backlog within the window of 2,000 records.


def measure(options: Namespace, work: str, table: Table) -> None:
    require_program("ordered")
    seconds = min(options.seconds, TURN_SECONDS_MAX)
    with contextlib.ExitStack() as stack:
        runs: list[tuple[Application, str]] = []
        for place, name in enumerate([OURS, BASELINE] if options.baseline else [OURS]):
            cluster = stack.enter_context(new_cluster(options, None, work, name, 1, place))
            cluster.start()
            application = stack.enter_context(connected(cluster))
            loads = list(LABELS) if name == OURS else [UNORDERED, EMPTY]  # An earlier build may not know order.
            warm_up(options, application, loads)
            runs += [(application, load) for load in loads]
        for turn in range(options.rounds):
            progress(f"ordered ({turn + 1} of {options.rounds})")
            rates = {(one.name, load): one.run(load, seconds)["jobs_s"] for one, load in in_turn(runs, turn)}
            add(table, rates)


def warm_up(options: Namespace, application: Application, loads: list[str]) -> None:
    progress(f"{application.name}: warming up")
    for load in loads:
        application.run(load, 0)  # Creates the topic, and joins the group.
    end = time.monotonic() + 2 * options.warm
    while time.monotonic() < end:
        for load in loads:
            application.run(load, WARM_TURN_SECONDS)


def add(table: Table, rates: dict[tuple[str, str], float]) -> None:
    """Each round has its own ratios, because the speed of a disk drifts during a run."""
    for (name, load), rate in rates.items():
        table.add(LABELS[load], "jobs/s", name, rate, absolute=(">=", 200) if load == HOT else None, baseline=(">=", 0.95))
    for label, load, other, goal in RATIOS:
        table.add(f"1,000 keys, jobs of 10 ms: {label}", "x", OURS, rates[OURS, load] / rates[OURS, other], absolute=(">=", goal))
