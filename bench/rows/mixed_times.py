"""The row of `run` for scheduled records with random due times, beside ordered ones, on one node. It needs kcat."""
import os
import random
import signal
import subprocess
import time
from argparse import Namespace

from brokers import OURS, Broker, chronik
from rig.common import Table, progress

ROWS = ["mixed-times"]
PORT = 29490
SERVER = f"127.0.0.1:{PORT}"
RECORDS_PER_MS = 10


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    node = chronik(options, os.path.join(work, "mixed-times"), PORT)
    brokers.append(node)
    node.start()
    deliver(options, node, "warm-up", random.sample(range(200_000), 200_000))
    for count in (100_000, 1_000_000):
        for kind, order in (("ordered", list(range(count))), ("random", random.sample(range(count), count))):
            cpu, lateness = deliver(options, node, f"{kind}-{count}", order)
            table.add(f"{count:,} {kind} times: CPU", "s", OURS, cpu)
            table.add(f"{count:,} {kind} times: lateness, p99", "ms", OURS, lateness)
    node.stop(signal.SIGKILL)


def deliver(options: Namespace, node: Broker, target: str, order: list[int]) -> tuple[float, float]:
    """The broker's CPU from the first write to the last delivery, and the p99 from the due time until a consumer has the record."""
    progress(f"mixed times: {target}")
    for words in ([target], [f"{target}-later", "-c", f"schedule.target={target}"]):
        subprocess.run([options.chronik, "topic", "create", "-b", SERVER, "-p", "1", *words], stdout=subprocess.DEVNULL, check=True)
    first_ms = int(time.time() * 1000) + 4_000 + len(order) // 80
    path = os.path.join(node.folder, "records.json")
    with open(path, "w", encoding="ascii") as lines:
        for place in order:
            due = first_ms + place // RECORDS_PER_MS
            lines.write(f'{{"key":"{due}","value":"{random.getrandbits(128):0100x}","headers":{{"chronik.deliver.at":"{due}"}}}}\n')
    before = node.cpu()
    with open(path, encoding="ascii") as lines:
        subprocess.run([options.chronik, "produce", f"{target}-later", "-b", SERVER, "--json", "-z", "zstd"], stdin=lines, check=True)
    if time.time() * 1000 > first_ms:
        raise RuntimeError("the first record was due before the last one was written")
    reader = ["kcat", "-q", "-b", SERVER, "-t", target, "-C", "-u", "-c", str(len(order)), "-f", "%k\n"]
    with subprocess.Popen(reader, stdout=subprocess.PIPE) as consumer:
        late = sorted(time.time() * 1000 - int(key) for key in consumer.stdout or [])
    return node.cpu() - before, late[len(late) * 99 // 100]
