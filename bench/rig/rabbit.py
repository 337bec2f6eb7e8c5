"""Starts nodes of Debian's RabbitMQ with their default settings. Call it in a network namespace: Erlang's epmd has a fixed port."""
import contextlib
import os
import secrets
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

RABBIT = "rabbitmq"
SERVER = "/usr/lib/rabbitmq/bin/rabbitmq-server"  # The script in PATH would use the system's user and folders.
FIRST_PORT = 5672
EPMD_PORT = 4369
START_SECONDS = 90


@contextlib.contextmanager
def listening(command: list[str], port: int, folder: Path, variables: dict[str, str]) -> Iterator[None]:
    """Runs a server, and waits for its port. Kills its children with it."""
    log, end = folder / "output.txt", time.monotonic() + START_SECONDS
    environment = {"PATH": os.environ["PATH"], "LANG": "C.UTF-8", "HOME": str(folder), **variables}
    with log.open("wb") as output, subprocess.Popen(
            command, cwd=folder, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0) as process:
        try:
            while not is_open(port):
                if process.poll() is not None or time.monotonic() > end:
                    sys.exit(f"{command[0]} did not start:\n{log.read_text(errors='replace')[-2000:]}")
                time.sleep(0.1)
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


def is_open(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def configure(folder: Path, port: int, cookie: str) -> dict[str, str]:
    """Writes a node's files, and returns the variables that keep it away from those of the system."""
    folder.mkdir()
    (folder / ".erlang.cookie").touch(mode=0o600)
    (folder / ".erlang.cookie").write_text(cookie)
    seed = f"cluster_formation.classic_config.nodes.1 = node{FIRST_PORT}@localhost\n" if port != FIRST_PORT else ""
    (folder / "rabbitmq.conf").write_text(f"listeners.tcp.1 = 127.0.0.1:{port}\n{seed}")
    paths = {
        "CONFIG_FILE": "rabbitmq.conf", "ADVANCED_CONFIG_FILE": "advanced.config", "CONF_ENV_FILE": "env.conf",
        "ENABLED_PLUGINS_FILE": "plugins", "MNESIA_BASE": "data", "LOG_BASE": "log"}
    variables = {f"RABBITMQ_{key}": str(folder / name) for key, name in paths.items()}
    return variables | {"RABBITMQ_NODENAME": f"node{port}@localhost", "RABBITMQ_DIST_PORT": str(port + 20_000), "RABBITMQ_LOGS": "-"}


@contextlib.contextmanager
def rabbit_nodes(work: str, count: int) -> Iterator[str]:
    """One node or a cluster. Gives the addresses for clients, separated by commas."""
    parent, cookie, ports = Path(work, f"{RABBIT}-{count}"), secrets.token_hex(), range(FIRST_PORT, FIRST_PORT + count)
    parent.mkdir()
    with contextlib.ExitStack() as stack:
        stack.enter_context(listening(["epmd"], EPMD_PORT, parent, {}))  # Otherwise Erlang starts one that outlives the run.
        for port in ports:
            folder = parent / str(port)
            stack.enter_context(listening([SERVER], port, folder, configure(folder, port, cookie)))
        yield ",".join(f"127.0.0.1:{port}" for port in ports)
