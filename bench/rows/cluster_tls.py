"""The row of `run` about TLS between nodes: three nodes with it, in turns with three without. Clients use no TLS."""
import os
import signal
import subprocess
from argparse import Namespace

from brokers import builds, in_turn
from cluster import NODES, Cluster, chronik_nodes
from rig.common import Table, progress
from rig.warm_up import warm_up
from secure import certificate

ROWS = ["cluster-tls"]


def tls_flags(work: str) -> list[str]:
    """All nodes are on one host, so they share one certificate, and trust only that one."""
    keystore = certificate(os.path.join(work, "node-certificate"))
    truststore = os.path.join(os.path.dirname(keystore), "trusted.pem")
    subprocess.run(["openssl", "x509", "-in", keystore, "-out", truststore], check=True)
    return [
        "--set", "chronik.cluster.tls=require",
        "--set", f"chronik.broker.ssl.keystore.location={keystore}",
        "--set", f"chronik.broker.ssl.truststore.location={truststore}"]


def measure(options: Namespace, work: str, table: Table) -> None:
    ways = {"3 nodes, no TLS between them": [], "3 nodes, TLS between them": tls_flags(work)}
    produce = ("produce", "--topic", "six", "--replicas", NODES)
    labels: dict[Cluster, str] = {}
    try:
        for name in builds(options):
            for label, flags in ways.items():
                folder, port = os.path.join(work, f"cluster-tls-{len(labels)}"), options.port + 3 * NODES * len(labels)
                cluster = Cluster(name, chronik_nodes(options, folder, port, name=name))
                labels[cluster] = label
                for node in cluster.nodes:
                    node.command += flags
                progress(f"{name}: starting {label}")
                cluster.start()
                warm_up(options, cluster, "--replicas", NODES)
                cluster.load(*produce, "--requests", 1)
        for turn in range(options.rounds):
            progress(f"cluster: TLS ({turn + 1} of {options.rounds})")
            for cluster in in_turn(list(labels), turn):
                report, label = cluster.load(*produce, "--seconds", options.seconds), labels[cluster]
                table.add(f"{label}: produce", "MB/s", cluster.name, report.get("mb_s"))
                table.add(f"{label}: CPU of all brokers", "s/GB", cluster.name, report.get("broker_cpu_s_per_gb"))
                table.add(f"{label}: ack p99", "ms", cluster.name, report.get("p99_ms"))
    finally:
        for cluster in labels:
            for node in cluster.nodes:
                node.stop(signal.SIGKILL)
