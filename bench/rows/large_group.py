"""The row of `run` in which 1,000 members of 200 topics join and leave at once, while another group of their coordinator commits."""
import contextlib
import os
import resource
import sys
import threading
import time
from argparse import Namespace
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from brokers import CACHE, Broker, chronik, in_turn, kafka_nodes
from rig import pipelined, questions
from rig.common import Table, progress
from rig.contestants import names
from rig.group_member import Member, subscription

ROWS = ["large-group"]
MEMBERS, PARTITIONS_EACH = 1000, 2
TOPICS = [f"wide-{number}" for number in range(200)]
LABEL = f"{MEMBERS:,} members of {len(TOPICS)} topics"
ONE_COORDINATOR = "offsets.topic.num.partitions=1"
WARM_ROUNDS = 3
PAUSE_SECONDS = 0.1
SECONDS_MAX = 300
NO_SLOWER = ("<=", 1.0)


def measure(options: Namespace, home: str | None, work: str, brokers: list[Broker], table: Table) -> None:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))  # Each member has a connection.
    for place, name in enumerate(names(options, home)):
        folder, port = os.path.join(work, f"large-group-{name}"), options.port + 2 * place
        if name == CACHE:
            broker = kafka_nodes(name, home, folder, port, 1, [ONE_COORDINATOR])[0]
        else:
            broker = chronik(options, folder, port, name)
            broker.command += ["--set", f"chronik.broker.{ONE_COORDINATOR}"]
        brokers.append(broker)
        broker.start()
        create_topics(broker)

    for turn in range(-WARM_ROUNDS, options.rounds):
        progress(f"{LABEL}: " + ("warm-up" if turn < 0 else f"{turn + 1} of {options.rounds}"))
        for broker in in_turn(brokers, turn):
            cpu_before = broker.cpu()
            with other_group(broker) as waits:
                joined, assigned, left = join_and_leave(broker, f"large{turn}")
            if turn < 0:
                continue
            table.add(f"{LABEL}: all joins are answered", "ms", broker.name, 1000 * joined, cache=NO_SLOWER)
            table.add(f"{LABEL}: all have their partitions", "ms", broker.name, 1000 * assigned, cache=NO_SLOWER)
            table.add(f"{LABEL}: all have left", "ms", broker.name, 1000 * left, cache=NO_SLOWER)
            table.add(f"{LABEL}: broker CPU", "s", broker.name, broker.cpu() - cpu_before)
            table.add(f"{LABEL}: longest commit of another group", "ms", broker.name, 1000 * max(waits), absolute=("<=", 1000))


def create_topics(broker: Broker) -> None:
    with contextlib.closing(questions.Connection(broker.address, timeout=60)) as admin:
        for topic in TOPICS:
            if not admin.create_topic(topic, MEMBERS * PARTITIONS_EACH // len(TOPICS), 1):
                sys.exit(f"{broker.name} has not created {topic}")
        broker.ready(TOPICS[-1])
        broker.wait(lambda _: admin.coordinator("other") >= 0, SECONDS_MAX)
    with contextlib.closing(pipelined.Connection(broker.address)) as client:
        broker.wait(lambda _: commits(client), SECONDS_MAX)


def commits(client: pipelined.Connection) -> bool:
    return not pipelined.commit_failed(client.ask(pipelined.commit("other", TOPICS[0], range(1), 1)))


@contextlib.contextmanager
def other_group(broker: Broker) -> Iterator[list[float]]:
    """Commits every 10 ms. The list gets the seconds that each commit took, with its retries."""
    waits: list[float] = []
    is_over = threading.Event()

    def commit_steadily() -> None:
        with contextlib.closing(pipelined.Connection(broker.address)) as client:
            client.socket.settimeout(SECONDS_MAX)
            while not is_over.wait(0.01):
                began = time.monotonic()
                broker.wait(lambda _: commits(client), SECONDS_MAX)
                waits.append(time.monotonic() - began)

    with ThreadPoolExecutor() as pool:
        steady = pool.submit(commit_steadily)
        try:
            yield waits
        finally:
            is_over.set()
        steady.result()


def join_and_leave(broker: Broker, group: str) -> tuple[float, float, float]:
    """The seconds from the first join to the last answer, from the first join until all have their partitions, and for the leaves."""
    topics = subscription(TOPICS)
    with contextlib.ExitStack() as stack:
        members = [
            stack.enter_context(contextlib.closing(Member(broker.address, group, f"member-{number}", topics, SECONDS_MAX)))
            for number in range(MEMBERS)]
        began = time.monotonic()
        exchange(broker, members)
        joined = time.monotonic() - began

        # The members ignore the broker's interval, which would hide its work.
        while any(member.partitions != PARTITIONS_EACH for member in members):
            if time.monotonic() - began > SECONDS_MAX:
                sys.exit(f"{broker.name}: the members have not got their partitions within {SECONDS_MAX} s")
            time.sleep(PAUSE_SECONDS)
            exchange(broker, members)
        assigned = time.monotonic() - began

        for member in members:
            member.epoch = -1
        began = time.monotonic()
        exchange(broker, members)
        return joined, assigned, time.monotonic() - began


def exchange(broker: Broker, members: list[Member]) -> None:
    """All members send a heartbeat at once. Those that are told to try again do so."""
    end = time.monotonic() + SECONDS_MAX
    while members:
        if time.monotonic() > end:
            sys.exit(f"{broker.name}: {len(members)} members were refused for {SECONDS_MAX} s")
        for member in members:
            member.send_heartbeat()
        members = [member for member in members if not member.read_answer()]
