// node kafkajs_follow.js BOOTSTRAP TOPIC GROUP WAIT_MS: reads a topic in a group, and prints its values until it is killed.
const { Kafka, logLevel } = require('kafkajs');

const [bootstrap, topic, groupId, waitMs] = process.argv.slice(2);
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });

async function main() {
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: Number(waitMs), retry: { retries: 10 } });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  // Without a threshold, a position after markers is committed only with a later record, and partitions come in random order.
  await consumer.run({ autoCommitThreshold: 1, eachMessage: async ({ message }) => console.log(`${message.value}`) });
}

main().catch(error => {
  console.error(error);
  process.exit(1);
});
