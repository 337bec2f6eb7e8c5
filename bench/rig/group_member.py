"""A member of a consumer group (KIP-848) that only sends heartbeats. It gives partitions back at once."""
import struct

from rig import pipelined
from rig.questions import Address, Answer

API_VERSIONS, CONSUMER_GROUP_HEARTBEAT = 18, 68
RETRIABLE_ERRORS = (14, 15, 16)  # The coordinator is loading, not available, or another node.
NULL = NO_TAGS = b"\0"
TOPIC_ID_BYTES = 16


def length(count: int) -> bytes:
    """The length of a compact string or array: the count plus one, as a varint."""
    rest, encoded = count + 1, b""
    while rest >= 0x80:
        encoded += bytes([rest & 0x7F | 0x80])
        rest >>= 7
    return encoded + bytes([rest])


def read_length(answer: Answer) -> int:
    """0 for null, too."""
    value = shift = 0
    while True:
        part = answer.number("B")
        value |= (part & 0x7F) << shift
        shift += 7
        if part < 0x80:
            return max(0, value - 1)


def compact(value: str) -> bytes:
    return length(len(value)) + value.encode()


def subscription(topics: list[str]) -> bytes:
    return length(len(topics)) + b"".join(map(compact, topics))


class Member:
    def __init__(self, address: Address, group: str, name: str, topics: bytes, timeout: float) -> None:
        self.connection = pipelined.Connection(address)
        self.connection.socket.settimeout(timeout)
        self.connection.ask(pipelined.request(API_VERSIONS, 0, b""))  # Accepting the connection is no part of a join.
        self.ids, self.topics = compact(group) + compact(name), topics
        self.epoch = 0  # 0 joins, and -1 leaves.
        self.partitions = 0
        self.owned = length(0)  # A request lists partitions in the same form as a response.

    def close(self) -> None:
        self.connection.close()

    def send_heartbeat(self) -> None:
        timeout_ms, topics = (300_000, self.topics) if self.epoch == 0 else (-1, NULL)
        fields = struct.pack(">i", self.epoch) + NULL + NULL + struct.pack(">i", timeout_ms) + topics + NULL + NULL + self.owned
        self.connection.socket.sendall(pipelined.request(CONSUMER_GROUP_HEARTBEAT, 1, NO_TAGS + self.ids + fields + NO_TAGS))

    def read_answer(self) -> bool:
        """False if the member must try again."""
        reader = self.connection.reader
        answer = Answer(reader.read(struct.unpack(">i", reader.read(4))[0]))
        answer.skip(9)  # The header, and the throttle time.
        error = answer.number("h")
        if error in RETRIABLE_ERRORS:
            return False
        if error:
            raise OSError(f"ConsumerGroupHeartbeat has failed with error {error}")
        answer.skip(read_length(answer))  # The error's message.
        answer.skip(read_length(answer))  # The member's id.
        self.epoch = answer.number("i")
        answer.skip(4)
        if answer.number("b") > 0:
            self.read_assignment(answer)
        return True

    def read_assignment(self, answer: Answer) -> None:
        start, self.partitions = answer.at, 0
        for _ in range(read_length(answer)):
            answer.skip(TOPIC_ID_BYTES)
            count = read_length(answer)
            answer.skip(4 * count + len(NO_TAGS))
            self.partitions += count
        self.owned = answer.content[start:answer.at]
