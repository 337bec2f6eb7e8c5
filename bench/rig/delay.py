"""A TCP proxy on loopback that makes a server seem distant. The kernel moves the bytes (splice), so it needs little CPU. Linux only."""
import contextlib
import fcntl
import os
import socket
import threading
import time
from collections.abc import Callable

CHUNK_BYTES = 1 << 20


class DelayingProxy:
    """A new connection waits for one round trip, and so do the first bytes that a client sends after each answer."""

    def __init__(self, port: int, server_port: int, round_trip_seconds: float) -> None:
        self.downloaded_bytes = 0
        self._server_port = server_port
        self._round_trip_seconds = round_trip_seconds
        self._lock = threading.Lock()
        self._listener = socket.create_server(("127.0.0.1", port), backlog=1024)
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        self._listener.shutdown(socket.SHUT_RDWR)  # This wakes the thread that accepts.
        self._listener.close()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=[self._listener.accept()[0]], daemon=True).start()

    def _serve(self, client: socket.socket) -> None:
        is_new_turn = True

        def before_request(_: int) -> None:
            nonlocal is_new_turn
            if is_new_turn:
                is_new_turn = False
                time.sleep(self._round_trip_seconds)

        def before_answer(count: int) -> None:
            nonlocal is_new_turn
            is_new_turn = True
            with self._lock:
                self.downloaded_bytes += count

        time.sleep(self._round_trip_seconds)
        with client, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self._server_port)) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            answers = threading.Thread(target=forward, args=[server, client, before_answer], daemon=True)
            answers.start()
            forward(client, server, before_request)
            answers.join()


def forward(source: socket.socket, target: socket.socket, before_chunk: Callable[[int], None]) -> None:
    """Moves bytes until either side ends. Then it closes the target, which also ends the other direction."""
    pipe_out, pipe_in = os.pipe()
    with contextlib.suppress(PermissionError):  # A user's pipes have a limit together. A smaller one works too.
        fcntl.fcntl(pipe_in, fcntl.F_SETPIPE_SZ, CHUNK_BYTES)
    with contextlib.suppress(OSError):
        while count := os.splice(source.fileno(), pipe_in, CHUNK_BYTES):
            before_chunk(count)
            while count > 0:
                count -= os.splice(pipe_out, target.fileno(), count)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)
    os.close(pipe_out)
    os.close(pipe_in)
