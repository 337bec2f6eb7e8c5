"""The row of `run` with real clients, which keep their default settings: Kafka's Java client, and librdkafka inside kcat."""
import base64
import os
import shutil
import subprocess
import time

RECORDS, RECORD_BYTES = 150_000, 1024


def timed(command):
    """MB/s of a client that writes or reads all records. The time includes the client's start."""
    os.sync()
    began = time.monotonic()
    subprocess.run(list(map(str, command)), check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    return RECORDS * RECORD_BYTES / 1e6 / (time.monotonic() - began)


def measure(home, work, broker, topic):
    """MB/s for each client and direction."""
    address, speeds = "{}:{}".format(*broker.address), {}
    broker.load("create", "--topic", topic, "--topics", 2)
    if home:
        tools = ["java", "-cp", os.path.join(home, "libs", "*")]
        speeds["Java, produce"] = timed(tools + [
            "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", address, "--topic", f"{topic}-0", "--num-records", RECORDS,
            "--record-size", RECORD_BYTES, "--throughput", -1])
        speeds["Java, consume"] = timed(tools + [
            "org.apache.kafka.tools.ConsumerPerformance", "--bootstrap-server", address, "--topic", f"{topic}-0", "--num-records", RECORDS])
    if shutil.which("kcat"):
        lines = os.path.join(work, "lines")
        if not os.path.exists(lines):
            with open(lines, "wb") as file:
                file.writelines(base64.b64encode(os.urandom(RECORD_BYTES * 3 // 4)) + b"\n" for _ in range(RECORDS))
        kcat = ["kcat", "-b", address, "-t", f"{topic}-1"]
        speeds["librdkafka, produce"] = timed(kcat + ["-P", "-l", lines])
        speeds["librdkafka, consume"] = timed(kcat + ["-C", "-o", "beginning", "-c", RECORDS, "-q"])
    return speeds
