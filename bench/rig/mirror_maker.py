"""MirrorMaker 2 from one Kafka node to one Chronik node."""
import glob
import os

# The heap and the collector of connect-mirror-maker.sh.
JAVA_OPTIONS = ["-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"]
OWN_TOPICS = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "config.storage", "offset.storage", "status.storage"]

# As in docs/migrate/back-to-kafka.md, but in the other direction and with one replica.
GUIDE_SETTINGS = [
    "clusters=kafka, chronik",
    "kafka->chronik.enabled=true",
    "kafka->chronik.topics=.*",
    "kafka->chronik.groups=.*",
    "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
    "sync.group.offsets.enabled=true",
    "offset.lag.max=0",
    "kafka.consumer.isolation.level=read_committed",
    "sync.topic.acls.enabled=false",
    "emit.heartbeats.enabled=false",
    "replication.factor=1",
    *(f"{topic}.replication.factor=1" for topic in OWN_TOPICS),
]

# What an operator would set for a large copy. By default, one task waits for the target's disk after each 16 KiB of a partition.
SPEED_SETTINGS = [
    "tasks.max=4",
    "chronik.producer.batch.size=262144",
    "chronik.producer.max.request.size=4194304",
    "chronik.producer.enable.idempotence=true",  # Keeps the order with several requests in flight.
    "chronik.producer.max.in.flight.requests.per.connection=5",
    "chronik.producer.send.buffer.bytes=-1",
    "kafka.consumer.receive.buffer.bytes=-1",
]


def jars(home: str) -> list[str]:
    """Kafka's download has all jars in libs/. A smaller installation may have those of Connect beside it."""
    return [jar for folder in ("libs", "connect") for jar in sorted(glob.glob(os.path.join(home, folder, "*.jar")))]


def is_installed(home: str) -> bool:
    return any(os.path.basename(jar).startswith("connect-mirror-") for jar in jars(home))


def command(home: str, folder: str, source: str, target: str, more_settings: list[str]) -> list[str]:
    """Writes the settings into the folder. Of two with the same key, the later one counts."""
    path = os.path.join(folder, "mirror.properties")
    addresses = [f"kafka.bootstrap.servers={source}", f"chronik.bootstrap.servers={target}"]
    with open(path, "w") as file:
        file.writelines(f"{setting}\n" for setting in addresses + GUIDE_SETTINGS + SPEED_SETTINGS + more_settings)
    return ["java", *JAVA_OPTIONS, "-cp", os.pathsep.join(jars(home)), "org.apache.kafka.connect.mirror.MirrorMaker", path]
