"""kafka_python_follow.py BOOTSTRAP TOPIC GROUP WAIT_MS: reads a topic in a group, and prints its values until it is killed."""

import sys

from kafka import KafkaConsumer

bootstrap, topic, group, wait_ms = sys.argv[1:]
consumer = KafkaConsumer(
    topic,
    bootstrap_servers=bootstrap,
    api_version=(2, 5, 0),
    group_id=group,
    auto_offset_reset="earliest",
    auto_commit_interval_ms=100,
    fetch_max_wait_ms=int(wait_ms),
)
for record in consumer:
    sys.stdout.buffer.write(record.value + b"\n")
    sys.stdout.buffer.flush()
