"""The row of `run` that compares clients, not brokers: awaited sends through Chronik.Client and Confluent.Kafka, to one node of ours."""
from argparse import Namespace

from brokers import OURS, in_turn
from rig.common import Report, Table, progress
from rig.contestants import new_cluster

from rows.applications import connected, require_program, warm_up

ROWS = ["sends"]
TASKS = {1: "1 task", 50: "50 tasks"}
OUR_LOAD = "send"
OTHER_LOADS = {"await": "Confluent.Kafka with linger.ms=0", "linger": "Confluent.Kafka with its default linger"}
CLIENTS = {OUR_LOAD: "Chronik.Client", **OTHER_LOADS}
GOAL = (">=", 1.2)


def measure(options: Namespace, work: str, table: Table) -> None:
    require_program("sends")
    with new_cluster(options, None, work, OURS, 1) as cluster:
        cluster.start()
        with connected(cluster) as application:
            warm_up(options, application, [f"{load}-{tasks}" for tasks in TASKS for load in CLIENTS])
            for turn in range(options.rounds):
                progress(f"sends ({turn + 1} of {options.rounds})")
                for tasks, label in TASKS.items():
                    reports = {load: application.run(f"{load}-{tasks}", options.seconds) for load in in_turn(list(CLIENTS), turn)}
                    add(table, f"awaited sends, {label}", reports)


def add(table: Table, label: str, reports: dict[str, Report]) -> None:
    """Each round has its own ratios, because the speed of a disk drifts during a run."""
    for load, client in CLIENTS.items():
        table.add(f"{label}: {client}", "records/s", OURS, reports[load]["steps_s"])
        table.add(f"{label}: {client}: p99", "ms", OURS, reports[load]["p99_ms"])
    for load, client in OTHER_LOADS.items():
        table.add(f"{label}: ratio to {client}", "x", OURS, reports[OUR_LOAD]["steps_s"] / reports[load]["steps_s"], absolute=GOAL)
