"""The row of `run` with one long run at full speed for each broker. It shows what a cache hides for some seconds."""
import os
import statistics
from argparse import Namespace

from brokers import Broker
from rig.common import Table, progress
from rig.contestants import names, running
from rig.warm_up import warm_up

ROWS = ["sustained"]
PERIODS = 10
# The 6 partitions keep about 7 GB together.
RETENTION = ("--config", f"retention.bytes={1 << 30}", "--config", f"segment.bytes={128 << 20}")


def measure(options: Namespace, home: str | None, work: str, table: Table) -> None:
    for name in names(options, home):
        with running(options, home, work, [name]) as (broker,):
            warm_up(options, broker)
            os.sync()
            run(options, broker, table)


def run(options: Namespace, broker: Broker, table: Table) -> None:
    seconds = options.sustained_seconds / PERIODS
    rates: list[float] = []
    tails: list[float] = []
    for period in range(1, PERIODS + 1):
        report = broker.load("produce", "--topic", "long", *RETENTION, "--seconds", seconds)
        if "p99_ms" not in report:
            progress(f"{broker.name}: sustained: the load failed, so the table has no figures for this broker")
            return
        rates.append(report["mb_s"])
        tails.append(report["p99_ms"])
        progress(f"{broker.name}: sustained ({period} of {PERIODS}): {rates[-1]} MB/s, p99 {tails[-1]} ms, {broker.memory():.0f} MiB")
    for what, unit, value in (
            (f"the first {seconds:g} s", "MB/s", rates[0]),
            (f"the last {seconds:g} s", "MB/s", rates[-1]),
            (f"the slowest {seconds:g} s", "MB/s", min(rates)),
            (f"ack p99 of the median {seconds:g} s", "ms", statistics.median(tails)),
            (f"ack p99 of the worst {seconds:g} s", "ms", max(tails)),
            ("memory at the end", "MiB", broker.memory())):
        table.add(f"produce for {options.sustained_seconds:g} s: {what}", unit, broker.name, value)
