"""Runs a client or a tool in the background, while a row watches it."""
import contextlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn, TypeVar

POLL_SECONDS = 0.1
PATIENCE_SECONDS = 120

T = TypeVar("T")


@dataclass
class Program:
    name: str
    process: subprocess.Popen[bytes]
    output: Path

    def lines(self) -> list[str]:
        """The output so far, without a line that is still being written."""
        return self.output.read_text(errors="replace").split("\n")[:-1]

    def fail(self, reason: str) -> NoReturn:
        sys.exit("\n".join([f"{self.name}: {reason}", *self.lines()[-20:]]))

    def wait_for(self, what: str, find: Callable[[], T]) -> T:
        """The first result that is neither empty nor zero. Ends the run if the program has ended, or takes too long."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not (found := find()):
            if self.process.poll() is not None:
                self.fail(f"ended with exit code {self.process.returncode} before {what}")
            if time.monotonic() > deadline:
                self.fail(f"{what} did not come within {PATIENCE_SECONDS} s")
            time.sleep(POLL_SECONDS)
        return found

    def peak_mib(self) -> float:
        """The most resident memory since the start."""
        with open(f"/proc/{self.process.pid}/status") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) / 1024


@contextlib.contextmanager
def started(name: str, command: list[str]) -> Iterator[Program]:
    with tempfile.NamedTemporaryFile() as output:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            yield Program(name, process, Path(output.name))
        finally:
            process.kill()
            process.wait()
