"""The row of `run` for the schema registry: many schemas, and what validation costs a producer. It needs kcat."""
import http.client
import json
import os
import random
import signal
import subprocess
import time
from argparse import Namespace
from typing import Any

from brokers import OURS, Broker, chronik, in_turn
from rig.common import Table, progress

ROWS = ["registry"]
PORT = 29460
REQUESTS = 2_000
RECORDS = 2_000_000
DELIMITER = "\x7f"  # No encoded order has this byte.
ORDER = {"customer": "anna", "item": "green tea", "note": "leave it at the door " * 3, "amount": 2}
CHECKS = {
    "none": [],
    "id": ["confluent.value.schema.validation=true"],
    "payload": ["confluent.value.schema.validation=true", "chronik.schema.validation=payload"],
}


def avro(name: str, fields: dict[str, str]) -> str:
    schema = {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}
    return json.dumps(schema, separators=(",", ":"))


SCHEMAS = {
    "avro": avro("Order", {"customer": "string", "item": "string", "note": "string", "amount": "int"}),
    "protobuf": 'syntax = "proto3"; message Order { string customer = 1; string item = 2; string note = 3; int32 amount = 4; }',
    "json": json.dumps({"type": "object", "properties": {name: {"type": "integer" if name == "amount" else "string"} for name in ORDER}}),
}


def measure(options: Namespace, work: str, brokers: list[Broker], table: Table) -> None:
    for count in (0, 10_000, 100_000):
        broker = chronik(options, os.path.join(work, f"registry-{count}"), PORT)
        broker.command += ["--registry", f"127.0.0.1:{PORT + 2}"]
        brokers.append(broker)
        broker.start()
        many_schemas(options, broker, max(1, count), table)
        if count == 0:
            validation(options, broker, table)
        broker.stop()


def command(options: Namespace, *words: str, text: str = "") -> bytes:
    line = [options.chronik, *words, "-b", f"127.0.0.1:{PORT}"]
    return subprocess.run(line, input=text.encode(), stdout=subprocess.PIPE, check=True).stdout


def ask(registry: http.client.HTTPConnection, path: str, schema: str | None = None) -> Any:
    body = None if schema is None else json.dumps({"schema": schema}).encode()
    registry.request("GET" if body is None else "POST", path, body, {"Content-Type": "application/json"})
    answer = registry.getresponse()
    content = answer.read()
    if answer.status != 200:
        raise RuntimeError(f"{path}: {content!r}")
    return json.loads(content)


def numbered(number: int) -> str:
    """A schema of about 400 bytes."""
    return avro(f"Event{number}", {f"field{i}": "string" for i in range(10)})


def record_of(number: int) -> str:
    """A record of _schemas, as MirrorMaker would bring it. Each subject has ten versions."""
    place = {"subject": f"topic{number // 10}-value", "version": number % 10 + 1}
    key = json.dumps({"keytype": "SCHEMA", **place, "magic": 1}, separators=(",", ":"))
    return f"{key}\t{json.dumps({**place, 'id': number, 'schema': numbered(number), 'deleted': False})}\n"


def many_schemas(options: Namespace, broker: Broker, count: int, table: Table) -> None:
    label = f"{count:,} schemas"
    progress(label)
    command(options, "topic", "create", "_schemas", "-p", "1", "-c", "cleanup.policy=compact")
    command(options, "produce", "_schemas", "-K", "\\t", text="".join(record_of(number + 1) for number in range(count)))
    for turn in range(options.rounds):
        broker.stop(signal.SIGKILL)
        began = time.monotonic()
        broker.start("_schemas")
        registry = http.client.HTTPConnection("127.0.0.1", PORT + 2)
        ask(registry, f"/schemas/ids/{count}")
        table.add(f"{label}: start after kill -9, until the last id is served", "s", OURS, time.monotonic() - began)
        began = time.monotonic()
        for _ in range(REQUESTS):
            ask(registry, f"/schemas/ids/{random.randint(1, count)}")
        table.add(f"{label}: look-up by id", "ms", OURS, (time.monotonic() - began) * 1000 / REQUESTS)
        table.add(f"{label}: memory", "MiB", OURS, broker.memory())
        began = time.monotonic()
        for number in range(200):
            ask(registry, f"/subjects/new{turn}-{number}/versions", numbered(count + 1 + 200 * turn + number))
        table.add(f"{label}: registering one more", "ms", OURS, (time.monotonic() - began) * 1000 / 200)


def validation(options: Namespace, broker: Broker, table: Table) -> None:
    file = os.path.join(broker.folder, "orders")
    for kind, schema in SCHEMAS.items():
        progress(f"validation of {kind}")
        for check, settings in CHECKS.items():
            command(options, "topic", "create", f"{kind}-{check}", "-p", "1", *(f"--config={one}" for one in settings))
            command(options, "schema", "register", f"{kind}-{check}-value", "-", "--type", kind, text=schema)
        command(options, "produce", f"{kind}-none", "--value-schema", "latest", text=json.dumps(ORDER))
        with open(file, "wb") as orders:
            orders.write(command(options, "consume", f"{kind}-none", "--format", f"%v{DELIMITER}") * RECORDS)
        for turn in range(-1, options.rounds):  # The first turn warms up.
            for check in in_turn(list(CHECKS), turn):
                began, cpu = time.monotonic(), broker.cpu()
                subprocess.run(["kcat", "-P", "-b", f"127.0.0.1:{PORT}", "-t", f"{kind}-{check}", "-D", DELIMITER, "-l", file], check=True)
                if turn >= 0:
                    table.add(f"{kind}, validation {check}", "records/s", OURS, RECORDS / (time.monotonic() - began))
                    table.add(f"{kind}, validation {check}: broker CPU", "ns/record", OURS, (broker.cpu() - cpu) * 1e9 / RECORDS)
