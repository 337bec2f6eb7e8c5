"""Warms a broker or a cluster until its rate is flat. A JVM that still compiles would make Kafka look slower than it is."""
import socket
import statistics
import struct
import sys
import time
from argparse import Namespace
from collections.abc import Callable, Sequence

from rig.common import Contestant, Report, progress

PERIOD_SECONDS = 4
RISE = 1.05
CONFIRMATIONS = 3
DELETION_SECONDS = 2  # Kafka removes the files of a deleted topic within this time; see kafka_nodes.
NOT_FLAT: list[str] = []  # For the lines below the table.


def may_rise(rates: Sequence[float]) -> bool:
    """Compares the last third of the periods with the third before it. The thirds grow, so that a slow rise shows, too."""
    third = len(rates) // 3
    return third < 2 or statistics.median(rates[-third:]) > RISE * statistics.median(rates[-2 * third:-third])


def is_flat(rates: Sequence[float]) -> bool:
    """One slow period of the machine can hide a rise, so several periods in a row must show none."""
    return len(rates) > CONFIRMATIONS and not any(may_rise(rates[:len(rates) - back]) for back in range(CONFIRMATIONS))


def delete_topic(contestant: Contestant, topic: str) -> None:
    body = struct.pack(">hhih", 20, 1, 1, 5) + b"bench" + struct.pack(">ih", 1, len(topic)) + topic.encode() + struct.pack(">i", 30_000)
    with socket.create_connection(contestant.address, timeout=60) as connection, connection.makefile("rb") as stream:
        connection.sendall(struct.pack(">i", len(body)) + body)
        answer = stream.read(struct.unpack(">i", stream.read(4))[0])
    if error := struct.unpack(">h", answer[-2:])[0]:
        print(f"  {contestant.name}: could not delete the topic {topic}: error {error}", file=sys.stderr)


def warm_up(options: Namespace, contestant: Contestant, *shape: object, loads: Sequence[Callable[..., Report]] = ()) -> None:
    """Produces with the flags in `shape`. If `loads` replace the contestant's own, they share each period, and their rates are added."""
    loads = loads or [contestant.load]
    seconds = min(PERIOD_SECONDS, max(options.warm, options.warm_max))
    rates: list[float] = []
    progress(f"{contestant.name}: warming up")
    while len(rates) * seconds < options.warm or (len(rates) * seconds < options.warm_max and not is_flat(rates)):
        # Each period deletes its topic, so that the records fill neither the disk nor the page cache.
        topic = f"warm-{time.monotonic_ns()}"
        reports = [load("produce", "--topic", topic, *shape, "--seconds", seconds / len(loads)) for load in loads]
        rates.append(sum(report.get("mb_s", 0) for report in reports))
        delete_topic(contestant, topic)
    time.sleep(DELETION_SECONDS)
    result = "flat" if is_flat(rates) else "NOT flat"
    line = f"{contestant.name}: {result} after {len(rates) * seconds:g} s of load; MB/s: {' '.join(f'{rate:.1f}' for rate in rates)}"
    progress(line)
    if not is_flat(rates):
        NOT_FLAT.append(line)
