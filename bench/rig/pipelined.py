"""A connection that sends many small Kafka requests without waiting for each answer, and the few requests that rows need for that."""
import itertools
import socket
import struct
from collections.abc import Iterable, Iterator

from rig.questions import text

PRODUCE, OFFSET_COMMIT, FIND_COORDINATOR, INIT_PRODUCER_ID = 0, 8, 10, 22
WINDOW = 200  # Requests without an answer. A broker takes 256.


def request(api: int, version: int, body: bytes) -> bytes:
    header = struct.pack(">hhi", api, version, 0) + text("bench")
    return struct.pack(">i", len(header) + len(body)) + header + body


def produce(topic: str, partitions: range, records: bytes) -> bytes:
    parts = b"".join(struct.pack(">ii", partition, len(records)) + records for partition in partitions)
    return request(PRODUCE, 3, struct.pack(">hhii", -1, -1, 30_000, 1) + text(topic) + struct.pack(">i", len(partitions)) + parts)


def produce_failed(answer: bytes) -> bool:
    first = 14 + struct.unpack_from(">h", answer, 8)[0]
    return any(error for (error,) in struct.iter_unpack(">4xh16x", answer[first:-4]))


def find_coordinator(group: str) -> bytes:
    """The first one makes the broker create the topic for offsets."""
    return request(FIND_COORDINATOR, 0, text(group))


def commit(group: str, topic: str, partitions: range, offset: int) -> bytes:
    """As from a consumer that is no member."""
    parts = b"".join(struct.pack(">iqh", partition, offset, 0) for partition in partitions)
    member = text(group) + struct.pack(">i", -1) + text("")
    return request(OFFSET_COMMIT, 2, member + struct.pack(">qi", -1, 1) + text(topic) + struct.pack(">i", len(partitions)) + parts)


def commit_failed(answer: bytes) -> bool:
    first = 14 + struct.unpack_from(">h", answer, 8)[0]
    return any(error for (error,) in struct.iter_unpack(">4xh", answer[first:]))


class Connection:
    def __init__(self, address: tuple[str, int]) -> None:
        self.socket = socket.create_connection(address, timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.reader = self.socket.makefile("rb")

    def close(self) -> None:
        self.reader.close()
        self.socket.close()

    def ask(self, one: bytes) -> bytes:
        return next(self.ask_all([one]))

    def ask_all(self, requests: Iterable[bytes]) -> Iterator[bytes]:
        rest = iter(requests)
        while window := list(itertools.islice(rest, WINDOW)):
            self.socket.sendall(b"".join(window))
            yield from [self.reader.read(struct.unpack(">i", self.reader.read(4))[0]) for _ in window]

    def new_producers(self, count: int) -> Iterator[int]:
        for answer in self.ask_all(itertools.repeat(request(INIT_PRODUCER_ID, 0, struct.pack(">hi", -1, 60_000)), count)):
            error, producer = struct.unpack_from(">hq", answer, 8)
            if error:
                raise OSError(f"InitProducerId has failed with error {error}")
            yield producer
