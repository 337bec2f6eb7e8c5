"""The few Kafka requests with which a script watches a cluster. They go to the broker that the caller names, without retries."""
import socket
import struct
import time
from collections.abc import Iterable
from typing import NamedTuple

from rig.aged_store import crc32c

Address = tuple[str, int]

PRODUCE, METADATA, OFFSET_FETCH, FIND_COORDINATOR, CREATE_TOPICS, DESCRIBE_QUORUM = 0, 3, 9, 10, 19, 55
TOPIC_EXISTS = 36


class Partition(NamedTuple):
    topic: str
    number: int
    leader: int  # -1 for none.
    replicas: list[int]  # The first is the preferred leader.
    in_sync: int


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def array(items: Iterable[bytes]) -> bytes:
    parts = list(items)
    return struct.pack(">i", len(parts)) + b"".join(parts)


def numbers(values: Iterable[int]) -> bytes:
    return array(struct.pack(">i", value) for value in values)


def batch(value: str, producer: int = -1, sequence: int = -1) -> bytes:
    """A batch of one record without a key. The value must be short enough for lengths of one byte."""
    record = bytes([0, 0, 0, 1, 2 * len(value)]) + value.encode() + b"\0"
    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 0, 0, now, now, producer, min(producer, 0), sequence, 1) + bytes([2 * len(record)]) + record
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


class Answer:
    def __init__(self, content: bytes) -> None:
        self.content, self.at = content, 0

    def number(self, form: str) -> int:
        value: int = struct.unpack_from(">" + form, self.content, self.at)[0]
        self.at += struct.calcsize(form)
        return value

    def skip(self, size: int) -> None:
        self.at += size

    def text(self) -> str:
        size = max(0, self.number("h"))
        self.skip(size)
        return self.content[self.at - size:self.at].decode()

    def items(self) -> range:
        return range(self.number("i"))

    def numbers(self) -> list[int]:
        return [self.number("i") for _ in self.items()]


class Connection:
    """Connects when it is first used, and again after a failure. A broker that does not answer causes an OSError."""

    def __init__(self, address: Address, timeout: float = 10) -> None:
        self.address, self.timeout = address, timeout
        self.socket: socket.socket | None = None

    def close(self) -> None:
        if self.socket:
            self.socket.close()
            self.socket = None

    def ask(self, api: int, version: int, body: bytes) -> Answer:
        request = struct.pack(">hhi", api, version, 0) + text("bench") + body
        try:
            self.socket = self.socket or socket.create_connection(self.address, self.timeout)
            self.socket.sendall(struct.pack(">i", len(request)) + request)
            with self.socket.makefile("rb") as stream:
                size = int.from_bytes(stream.read(4), "big")
                content = stream.read(size)
            if not content or len(content) < size:
                raise ConnectionResetError("the broker has closed the connection")
        except OSError:
            self.close()
            raise
        return Answer(content[4:])

    def partitions(self, *topics: str) -> list[Partition]:
        """Without names, those of all topics."""
        answer = self.ask(METADATA, 4, (array(map(text, topics)) if topics else struct.pack(">i", -1)) + b"\0")
        answer.skip(4)
        for _ in answer.items():
            answer.skip(4)
            answer.text()
            answer.skip(4)
            answer.text()
        answer.text()
        answer.skip(4)
        found = []
        for _ in answer.items():
            answer.skip(2)
            topic = answer.text()
            answer.skip(1)
            for _ in answer.items():
                answer.skip(2)
                number, leader, replicas = answer.number("i"), answer.number("i"), answer.numbers()
                found.append(Partition(topic, number, leader, replicas, len(answer.numbers())))
        return found

    def create_topic(self, name: str, partitions: int, replicas: int) -> bool:
        topic = text(name) + struct.pack(">ih", partitions, replicas) + array([]) + array([])
        answer = self.ask(CREATE_TOPICS, 2, array([topic]) + struct.pack(">i?", int(self.timeout * 1000), False))
        answer.skip(8)
        answer.text()
        return answer.number("h") in (0, TOPIC_EXISTS)

    def controller(self) -> int:
        """-1 for none. Metadata cannot tell, because Kafka names a random broker there."""
        topic = b"__cluster_metadata"
        answer = self.ask(DESCRIBE_QUORUM, 0, bytes([0, 2, len(topic) + 1]) + topic + bytes([2, 0, 0, 0, 0, 0, 0, 0]))
        answer.skip(1)
        if answer.number("h"):
            return -1
        answer.skip(len(topic) + 7)
        return -1 if answer.number("h") else answer.number("i")

    def coordinator(self, key: str, of_transactions: bool = False) -> int:
        """-1 for none."""
        answer = self.ask(FIND_COORDINATOR, 1, text(key) + bytes([of_transactions]))
        answer.skip(4)
        error = answer.number("h")
        answer.text()
        return -1 if error else answer.number("i")

    def committed(self, group: str, topic: str, partitions: int) -> dict[int, int]:
        """The group's offset in each partition, or -1."""
        answer = self.ask(OFFSET_FETCH, 2, text(group) + array([text(topic) + numbers(range(partitions))]))
        offsets = dict.fromkeys(range(partitions), -1)
        for _ in answer.items():
            answer.text()
            for _ in answer.items():
                partition = answer.number("i")
                offsets[partition] = answer.number("q")
                answer.text()
                answer.skip(2)
        return offsets

    def write(self, topic: str, partitions: Iterable[int], value: str) -> dict[int, int]:
        """Sends the value to each partition with acks=all. Returns its offset in those that have taken it."""
        records = batch(value)
        data = array(struct.pack(">ii", partition, len(records)) + records for partition in partitions)
        answer = self.ask(PRODUCE, 3, struct.pack(">hhi", -1, -1, int(self.timeout * 1000)) + array([text(topic) + data]))
        offsets = {}
        for _ in answer.items():
            answer.text()
            for _ in answer.items():
                partition, error, offset = answer.number("i"), answer.number("h"), answer.number("q")
                answer.skip(8)
                if not error:
                    offsets[partition] = offset
        return offsets
