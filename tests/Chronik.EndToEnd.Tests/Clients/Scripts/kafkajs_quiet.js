// node kafkajs_quiet.js BOOTSTRAP TOPIC: reads a quiet topic with one partition in a group, and prints its values. Fails if the broker
// does not let the consumer wait at the end, or if a lag remains.
const assert = require('node:assert');
const { Kafka, logLevel } = require('kafkajs');

const [bootstrap, topic] = process.argv.slice(2);
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
const groupId = `kafkajs-${topic}`;
const maxWaitTimeInMs = 300;
const fetchesToWatch = 10;

async function main() {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs, retry: { retries: 10 } });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  const durations = [];
  await new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || reject(payload.error));
    consumer.on(consumer.events.FETCH, ({ payload }) => {
      if (durations.push(payload.duration) === fetchesToWatch) resolve();
    });
    consumer.run({ eachMessage: async ({ message }) => console.log(`${message.value}`) }).catch(reject);
  });
  await consumer.disconnect();
  assert.ok(durations[fetchesToWatch - 1] >= maxWaitTimeInMs / 2, `the fetches took ${durations} ms`);

  const admin = kafka.admin();
  await admin.connect();
  const [end] = await admin.fetchTopicOffsets(topic);
  const [committed] = await admin.fetchOffsets({ groupId, topics: [topic] });
  await admin.disconnect();
  const lag = end.high - committed.partitions[0].offset;
  assert.ok(lag === 0 || lag === 1, `the lag is ${lag}`); // kafkajs does not commit past an aborted record at the end.
}

main().catch(error => {
  console.error(error);
  process.exit(1);
});
