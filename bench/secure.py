"""The row of `run` about security: what TLS and access rules cost a broker."""
import functools
import os
import signal
import socket
import statistics
import struct
import subprocess
import sys
import time

from brokers import BASELINE, CACHE, OURS, Broker, executable, in_turn, kafka_nodes, load
from rig.warm_up import warm_up

ROWS = ["security"]
RULES = 10_000


def certificate(folder):
    """Makes a key and a certificate that names itself as its issuer, in one PEM file."""
    os.makedirs(folder)
    key, path = os.path.join(folder, "key.pem"), os.path.join(folder, "broker.pem")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=localhost",
         "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-keyout", key, "-out", path], check=True, capture_output=True)
    with open(key) as own, open(path, "r+") as both:
        text = own.read() + both.read()
        both.seek(0)
        both.write(text)
    return path


def ours(options, folder, port, pem, name=OURS):
    os.makedirs(folder)
    path, password = os.path.join(folder, "secure.conf"), os.path.join(folder, "admin.password")
    with open(password, "w") as file:
        file.write("only-for-this-run")
    with open(path, "w") as file:
        file.write(f"""chronik {{
  kafka.listeners = ["PLAINTEXT://127.0.0.1:{port}", "SSL://127.0.0.1:{port + 1}", "SASL_PLAINTEXT://127.0.0.1:{port + 3}"]
  admin-password-file = "{password}"
  broker.ssl.keystore.location = "{pem}"
  broker.super.users = "User:admin"
}}
""")
    command = [executable(options, name), "--config", path, "--data", os.path.join(folder, "data"), "--http", f"127.0.0.1:{port + 2}"]
    return Broker(name, folder, port, command)


def kafka(home, folder, port, pem):
    tls = [
        f"listeners=PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{port + 2},CONTROLLER://127.0.0.1:{port + 1}",
        f"advertised.listeners=PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{port + 2}",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
        "ssl.keystore.type=PEM",
        f"ssl.keystore.location={pem}",
    ]
    return kafka_nodes(CACHE, home, folder, port, 1, tls)[0]


def add_rules(address, count):
    """Lets User:ANONYMOUS use all topics, and adds rules for topics that do not exist."""
    def text(value):
        return struct.pack(">h", len(value)) + value.encode()

    def rule(topic, principal):
        any_operation, allow, literal, of_topic = 2, 3, 3, 2
        return struct.pack(">b", of_topic) + text(topic) + struct.pack(">b", literal) + text(principal) + text("*") + struct.pack(">bb", any_operation, allow)

    rules = [rule("*", "User:ANONYMOUS")] + [rule(f"other-{i}", f"User:u{i % 100}") for i in range(count)]
    with socket.create_connection(address, timeout=60) as s:
        stream = s.makefile("rb")
        for at in range(0, len(rules), 1000):
            some = rules[at:at + 1000]
            body = struct.pack(">hhih", 30, 1, 1, 5) + b"bench" + struct.pack(">i", len(some)) + b"".join(some)
            s.sendall(struct.pack(">i", len(body)) + body)
            answer = stream.read(struct.unpack(">i", stream.read(4))[0])
            if struct.unpack_from(">h", answer, 12)[0] != 0:
                sys.exit(f"the rules were refused: {answer[12:200]}")


def measure(options, home, work, brokers, table):
    pem = certificate(os.path.join(work, "certificate"))
    pair = [(ours(options, os.path.join(work, "ours-tls"), options.port, pem), 1)]
    if home:
        pair.append((kafka(home, os.path.join(work, "kafka-tls"), options.port + 4, pem), 2))
    if options.baseline:
        pair.append((ours(options, os.path.join(work, "baseline-tls"), options.port + 7, pem, BASELINE), 1))
    brokers.extend(broker for broker, _ in pair)

    def at_port(broker, offset, *arguments):
        address = (broker.address[0], broker.address[1] + offset)
        return load(broker.name, address, [broker.process.pid], (*arguments, *(["--tls"] if offset else [])))

    def run(broker, offset, mode, topic, *more):
        return at_port(broker, offset, mode, "--topic", topic, *more)

    def progress(text):
        print(f"[{time.strftime('%H:%M:%S')}] {text}", file=sys.stderr)

    for broker, tls in pair:
        broker.start()
        warm_up(options, broker, loads=[functools.partial(at_port, broker, offset) for offset in (0, tls)])
        run(broker, 0, "produce", "six", "--seconds", 1)
        run(broker, 0, "produce", "read", "--seconds", 300, "--requests", 10_000)
        run(broker, 0, "fetch", "read", "--seconds", 60)  # The first reader finds less in the page cache.
        run(broker, tls, "fetch", "read", "--seconds", 60)  # Warms the code that encrypts.
    for turn in range(options.rounds):
        progress(f"TLS ({turn + 1} of {options.rounds})")
        for broker, tls in in_turn(pair, turn):
            for mode, topic, seconds in (("produce", "six", options.seconds), ("fetch", "read", 60)):
                runs = {offset: run(broker, offset, mode, topic, "--seconds", seconds) for offset in in_turn((0, tls), turn)}
                plain, secure = runs[0], runs[tls]
                table.add(f"{mode}", "MB/s", broker.name, plain.get("mb_s"))
                table.add(f"{mode} with TLS", "MB/s", broker.name, secure.get("mb_s"), cache=(">=", 1) if mode == "produce" else None)
                table.add(f"{mode}: broker CPU", "s/GB", broker.name, plain.get("broker_cpu_s_per_gb"))
                table.add(f"{mode} with TLS: broker CPU", "s/GB", broker.name, secure.get("broker_cpu_s_per_gb"), cache=("<=", 1))
    for broker, _ in pair:
        broker.stop(signal.SIGKILL)

    # Two brokers of ours in turns: they differ in nothing but the rules.
    free = ours(options, os.path.join(work, "ours-free"), options.port, pem)
    ruled = ours(options, os.path.join(work, "ours-ruled"), options.port + 4, pem)
    brokers.extend([free, ruled])
    # While the rules are only logged, any client may add some.
    ruled.command += ["--set", "chronik.kafka.acls=log"]
    ruled.start()
    add_rules(ruled.address, RULES)
    ruled.stop()
    ruled.command[-1] = "chronik.kafka.acls=on"
    for broker in (free, ruled):
        broker.start()
        run(broker, 0, "produce", "six", "--seconds", options.warm)
    runs = {free: [], ruled: []}
    for turn in range(2 * options.rounds):
        progress(f"rules ({turn + 1} of {2 * options.rounds})")
        for broker in (free, ruled) if turn % 2 == 0 else (ruled, free):
            runs[broker].append(run(broker, 0, "produce", "six", "--seconds", options.seconds))
    for label, key, goal in (("MB/s", "mb_s", (">=", 0.98)), ("broker CPU per GB", "broker_cpu_s_per_gb", None)):
        ruled_median, free_median = (statistics.median(one.get(key, 0) for one in runs[broker]) for broker in (ruled, free))
        table.add(f"produce with {RULES:,} rules, to without: {label}", "x", OURS, ruled_median / free_median, absolute=goal)
