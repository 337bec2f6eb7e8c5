"""The types that the rows of `run` share, and their progress messages."""
import sys
import time
from typing import Any, Protocol

Goal = tuple[str, float] | None
Report = dict[str, Any]  # What the load generator prints. It is empty when the load failed.


class Table(Protocol):
    """The table of `run`."""

    def add(
            self, label: str, unit: str, broker: str, value: float | None, *,
            cache: Goal = None, fsync: Goal = None, absolute: Goal = None, baseline: Goal = None) -> None: ...


class Contestant(Protocol):
    """A broker or a cluster."""

    name: str
    address: tuple[str, int]

    def load(self, *arguments: object) -> Report: ...


def progress(text: str) -> None:
    print(f"[{time.strftime('%H:%M:%S')}] {text}", file=sys.stderr)


def checked_load(contestant: Contestant, *arguments: object) -> Report:
    """Ends the run if the load had errors. They are printed already."""
    report = contestant.load(*arguments)
    if not report.get("records") or report.get("errors"):
        sys.exit(f"{contestant.name}: the load failed")
    return report
