"""
A stand-in for S3 on loopback, with the objects that a quiet partition leaves in many days (docs/internals/formats.md, "Object store").
A real server would take longer to be filled with them than the row `aged` takes to run. It has one bucket, and checks no signatures.
"""
import asyncio
import bisect
import contextlib
import itertools
import json
import re
import struct
import threading
import time
import uuid
from collections import Counter
from dataclasses import dataclass
from functools import cached_property
from http import HTTPStatus
from typing import NamedTuple
from urllib.parse import parse_qsl, unquote

BUCKET = "backups"
KINDS = ("GET", "HEAD", "PUT", "LIST", "DELETE")
ROUND_TRIP_SECONDS = 0.05
PAGE_KEYS = 1000
UPLOADS_A_DAY = 144
UPLOAD_INTERVAL_MS = 600_000
VALUE_BYTES = 100
EPOCH = 1  # Of the one leader that has written the whole history.
CHECKSUM_HEADER = "x-amz-meta-chronik-crc32c"


def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc


CRC_TABLE = [crc_of_byte(byte) for byte in range(256)]


def crc32c(content: bytes, crc_before: int = 0) -> int:
    crc = crc_before ^ 0xFFFFFFFF
    for byte in content:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def value_at(offset: int) -> bytes:
    return f"record {offset} ".encode().ljust(VALUE_BYTES, b".")


def with_length(content: bytes) -> bytes:
    """Puts Kafka's varint before 64 to 8,191 bytes."""
    zigzag = 2 * len(content)
    return bytes([zigzag & 0x7F | 0x80, zigzag >> 7]) + content


def batch_at(offset: int, timestamp_ms: int) -> bytes:
    """A batch of one record, without a producer, a key or headers."""
    record = with_length(b"\0\0\0\1" + with_length(value_at(offset)) + b"\0")
    checked = struct.pack(">hiqqqhii", 0, 0, timestamp_ms, timestamp_ms, -1, -1, -1, 1) + record
    rest = struct.pack(">ibI", EPOCH, 2, crc32c(checked)) + checked
    return struct.pack(">qi", offset, len(rest)) + rest


def iso_time(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds)) + f".{int(seconds % 1 * 1000):03}Z"


@dataclass(frozen=True)
class Range:
    """All of a range's object that does not depend on the partition."""

    name: str
    first: int
    next: int
    batches: bytes
    crc: int
    written: str


class History:
    """The records of a partition that has got one in each upload interval, until now. All partitions share them."""

    def __init__(self, records: int) -> None:
        now_ms = int(time.time() * 1000)
        self.records = records
        self._timestamps = [now_ms - (records - 1 - offset) * UPLOAD_INTERVAL_MS for offset in range(records)]
        self._batches = [batch_at(offset, timestamp) for offset, timestamp in enumerate(self._timestamps)]

    @cached_property
    def record_bytes(self) -> int:
        return sum(map(len, self._batches))

    def unjoined(self, first: int, end: int) -> list[Range]:
        return [self._range(offset, offset + 1, "") for offset in range(first, end)]

    def joined(self, end: int, objects: int) -> list[Range]:
        """The records before an offset, in objects of equal size."""
        bounds = itertools.pairwise(end * number // objects for number in range(objects + 1))
        return [self._range(first, after, f"-{number:019}-{0:019}-{EPOCH:010}") for number, (first, after) in enumerate(bounds, 1)]

    def _range(self, first: int, end: int, suffix: str) -> Range:
        batches, timestamp = b"".join(self._batches[first:end]), self._timestamps[end - 1]
        name = f"{first:019}-{end:019}-{EPOCH:010}-{0:019}-{len(batches):019}-{timestamp:019}{suffix}"
        return Range(name, first, end, batches, crc32c(batches), iso_time(timestamp / 1000))


class WrittenObject(NamedTuple):
    content: bytes
    written: str
    checksum: str = ""


class MadeUpObject(NamedTuple):
    """Gets its footer when it is read."""

    topic: uuid.UUID
    partition: int
    range: Range

    @property
    def written(self) -> str:
        return self.range.written

    @property
    def content(self) -> bytes:
        footer = struct.pack("<i16siqqiqi", 1, self.topic.bytes, self.partition, self.range.first, self.range.next, EPOCH, 0, 0)
        footer += struct.pack("<i", len(footer))
        return self.range.batches + footer + struct.pack("<I", crc32c(footer, self.range.crc))


class Response(NamedTuple):
    status: HTTPStatus
    body: bytes = b""
    headers: str = ""


def refusal(status: HTTPStatus, code: str) -> Response:
    return Response(status, f"<Error><Code>{code}</Code><Message>{status.phrase}</Message></Error>".encode())


class Bucket:
    """The objects, and S3's operations on them. Thread-safe. Chronik's keys need no escaping in XML."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._objects: dict[str, WrittenObject | MadeUpObject] = {}
        self._keys: list[str] = []  # In order.
        self._requests: Counter[str] = Counter()
        # These three are only about the objects of topics: heartbeats and restore points never stop.
        self.uploaded_bytes = 0
        self.changed_at = self.read_at = time.monotonic()

    def requests(self) -> Counter[str]:
        with self._lock:
            return self._requests.copy()

    def count(self, prefix: str) -> int:
        with self._lock:
            first, end = self._bounds(prefix)
            return end - first

    def make_up(self, name: str, ranges: list[Range], unused: list[Range]) -> str:
        """
        Replaces the objects of all partitions of a topic, and returns their prefix. The cluster must have stored a restore point, and must
        not run any more. `unused` are the parts of joined ranges that wait for their deletion.
        """
        with self._lock:
            described = json.loads(self._objects[self._latest("cluster/")].content)
            topic = next(topic for topic in described["topics"] if topic["name"] == name)
            topic_id = uuid.UUID(topic["id"])
            prefix = f"topics/{topic_id.hex}/"
            for key in self._keys[slice(*self._bounds(prefix))]:
                del self._objects[key]
            note = WrittenObject("\n".join(part.name for part in unused).encode(), iso_time(time.time()))
            note_name = f"unused-{EPOCH:010}-{crc32c(note.content):019}"
            for partition in range(topic["partitions"]):
                folder = f"{prefix}{partition:010}/"
                self._objects |= {folder + each.name: MadeUpObject(topic_id, partition, each) for each in ranges + unused}
                if unused:
                    self._objects[folder + note_name] = note
            self._keys = sorted(self._objects)
            self._move_point(topic["id"], ranges[-1].next)
            return prefix

    def answer(self, method: str, target: str, headers: dict[str, str], body: bytes) -> Response:
        path, _, query_text = target.partition("?")
        bucket, _, key = unquote(path[1:]).partition("/")
        query = dict(parse_qsl(query_text, keep_blank_values=True))
        kind = "LIST" if method == "GET" and not key else "DELETE" if method == "POST" and "delete" in query else method
        if bucket != BUCKET:
            return refusal(HTTPStatus.NOT_FOUND, "NoSuchBucket")
        if kind not in KINDS:
            return refusal(HTTPStatus.NOT_IMPLEMENTED, "NotImplemented")
        with self._lock:
            self._requests[kind] += 1
            if kind == "LIST":
                return self._list(query.get("prefix", ""), query.get("continuation-token", ""))
            if kind == "PUT":
                return self._put(key, headers, body)
            if kind != "DELETE":
                return self._get(key, headers.get("range"))
            for deleted in [key] if key else re.findall("<Key>(.*?)</Key>", body.decode()):
                self._delete(deleted)
            return Response(HTTPStatus.NO_CONTENT) if key else Response(HTTPStatus.OK, b"<DeleteResult></DeleteResult>")

    def _bounds(self, prefix: str) -> tuple[int, int]:
        return bisect.bisect_left(self._keys, prefix), bisect.bisect_left(self._keys, prefix + "\x7f")

    def _latest(self, prefix: str) -> str:
        return self._keys[slice(*self._bounds(prefix))][-1]

    def _move_point(self, topic_id: str, end: int) -> None:
        """The cluster has made its restore point when the partitions were empty."""
        key = self._latest("points/")
        point = json.loads(self._objects[key].content)
        del point["checksum"]
        for partition in point["topics"][topic_id]:
            partition.update(stableEnd=end, end=end)
        covered = json.dumps(point, separators=(",", ":")).encode().removesuffix(b"}")
        self._objects[key] = WrittenObject(covered + b',"checksum":"%08x"}' % crc32c(covered), iso_time(time.time()))

    def _list(self, prefix: str, after: str) -> Response:
        first, end = self._bounds(prefix)
        first = max(first, bisect.bisect_right(self._keys, after))
        keys = self._keys[first:min(end, first + PAGE_KEYS)]
        page = "".join(f"<Contents><Key>{key}</Key><LastModified>{self._objects[key].written}</LastModified></Contents>" for key in keys)
        if first + len(keys) < end:
            page += f"<IsTruncated>true</IsTruncated><NextContinuationToken>{keys[-1]}</NextContinuationToken>"
        else:
            page += "<IsTruncated>false</IsTruncated>"
        return Response(HTTPStatus.OK, f"<ListBucketResult>{page}</ListBucketResult>".encode())

    def _put(self, key: str, headers: dict[str, str], body: bytes) -> Response:
        if key not in self._objects:
            bisect.insort(self._keys, key)
        elif "if-none-match" in headers:
            return refusal(HTTPStatus.PRECONDITION_FAILED, "PreconditionFailed")
        self._objects[key] = WrittenObject(body, iso_time(time.time()), headers.get(CHECKSUM_HEADER, ""))
        if key.startswith("topics/"):
            self.uploaded_bytes += len(body)
            self.changed_at = time.monotonic()
        return Response(HTTPStatus.OK)

    def _get(self, key: str, wanted: str | None) -> Response:
        if (found := self._objects.get(key)) is None:
            return refusal(HTTPStatus.NOT_FOUND, "NoSuchKey")
        if key.startswith("topics/"):
            self.read_at = time.monotonic()
        content = found.content
        headers = f"{CHECKSUM_HEADER}: {found.checksum}\r\n" if isinstance(found, WrittenObject) else ""
        if wanted is None:
            return Response(HTTPStatus.OK, content, headers)
        first, last = map(int, wanted.removeprefix("bytes=").split("-"))
        if not (part := content[first:last + 1]):
            return refusal(HTTPStatus.REQUESTED_RANGE_NOT_SATISFIABLE, "InvalidRange")
        headers += f"Content-Range: bytes {first}-{first + len(part) - 1}/{len(content)}\r\n"
        return Response(HTTPStatus.PARTIAL_CONTENT, part, headers)

    def _delete(self, key: str) -> None:
        if self._objects.pop(key, None) is None:
            return
        del self._keys[bisect.bisect_left(self._keys, key)]
        if key.startswith("topics/"):
            self.changed_at = time.monotonic()


class Server:
    """Serves a bucket from a thread of its own. Each response leaves one round trip after its request came. asyncio sets TCP_NODELAY."""

    def __init__(self, bucket: Bucket, port: int) -> None:
        self.location = f"http://127.0.0.1:{port}/{BUCKET}"
        self._bucket = bucket
        self._loop = asyncio.new_event_loop()
        self._listener = self._loop.run_until_complete(asyncio.start_server(self._serve, "127.0.0.1", port, backlog=1024))
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()

    def close(self) -> None:
        asyncio.run_coroutine_threadsafe(self._end_connections(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _end_connections(self) -> None:
        self._listener.close()
        connections = asyncio.all_tasks() - {asyncio.current_task()}
        for connection in connections:
            connection.cancel()
        await asyncio.gather(*connections, return_exceptions=True)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer), contextlib.suppress(ConnectionError, asyncio.IncompleteReadError, asyncio.CancelledError):
            while True:
                request, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().rstrip().split("\r\n")
                due = self._loop.time() + ROUND_TRIP_SECONDS
                method, target, _ = request.split()
                headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
                if "expect" in headers:
                    writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
                body = await reader.readexactly(int(headers.get("content-length", 0)))
                status, content, more = self._bucket.answer(method, target, headers, body)
                head = f"HTTP/1.1 {status.value} {status.phrase}\r\nContent-Length: {len(content)}\r\n{more}\r\n".encode()
                await asyncio.sleep(due - self._loop.time())
                writer.write(head if method == "HEAD" else head + content)
