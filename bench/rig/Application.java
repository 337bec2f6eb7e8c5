import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The loads of Chronik.Applications with Java's client, for rows/real_clients.py: codec-NAME, commits and backlog.
 * Arguments: SERVERS [CA_FILE]. Each line of the input is "LOAD SECONDS", and is answered with a line of JSON.
 */
public final class Application {
    private static final int RECORDS_PER_STEP = 2_000;
    private static final Duration PATIENCE = Duration.ofSeconds(30);
    private static final byte[][] ORDERS = orders();
    private static final Map<String, Object> CONNECTION = new HashMap<>();

    public static void main(String[] args) throws Exception {
        CONNECTION.put("bootstrap.servers", args[0]);
        if (args.length > 1) {
            CONNECTION.putAll(Map.of("security.protocol", "SSL", "ssl.truststore.type", "PEM", "ssl.truststore.location", args[1]));
        }
        Map<String, Callable<Long>> steps = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            Callable<Long> step = steps.computeIfAbsent(words[0], Application::stepOf);
            long start = System.nanoTime(), count = 0, bytes = 0;
            double seconds;
            do {
                bytes += step.call();
                count++;
            } while ((seconds = (System.nanoTime() - start) / 1e9) < Double.parseDouble(words[1]));
            System.out.printf(Locale.ROOT, "{\"steps_s\": %f, \"mb_s\": %f}%n", count / seconds, bytes / 1e6 / seconds);
        }
    }

    /** A step returns how many bytes it has handled. */
    private static Callable<Long> stepOf(String load) {
        if (load.equals("backlog")) return Application::readBacklog;
        return load.equals("commits") ? committer() : writer("java-" + load, load.substring("codec-".length()));
    }

    /** A step waits for the one before it, so the producer's queue stays filled. A failed write ends the program. */
    private static Callable<Long> writer(String topic, String codec) {
        KafkaProducer<byte[], byte[]> producer =
            new KafkaProducer<>(settings(Map.of("compression.type", codec)), new ByteArraySerializer(), new ByteArraySerializer());
        Future<?>[] last = new Future<?>[1];
        return () -> {
            Future<?> before = last[0];
            long bytes = 0;
            for (byte[] order : ORDERS) {
                last[0] = producer.send(new ProducerRecord<>(topic, 0, null, order), (place, failure) -> {
                    if (failure == null) return;
                    failure.printStackTrace();
                    Runtime.getRuntime().halt(1);
                });
                bytes += order.length;
            }
            if (before != null) before.get();
            return bytes;
        };
    }

    /** Reads the topic of an uncompressed writer, which has run before and is much faster. */
    private static Callable<Long> committer() {
        TopicPartition partition = new TopicPartition("java-codec-none", 0);
        KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("group.id", "java", "max.poll.interval.ms", 3_600_000));
        consumer.subscribe(List.of(partition.topic()));
        return new Callable<>() {
            private Iterator<ConsumerRecord<byte[], byte[]>> polled = List.<ConsumerRecord<byte[], byte[]>>of().iterator();

            public Long call() {
                if (!polled.hasNext()) polled = consumer.poll(PATIENCE).iterator();
                ConsumerRecord<byte[], byte[]> record = polled.next();
                consumer.commitSync(Map.of(partition, new OffsetAndMetadata(record.offset() + 1)));
                return (long) record.value().length;
            }
        };
    }

    private static long readBacklog() {
        KafkaConsumer<byte[], byte[]> consumer = consumer(Map.of("fetch.max.wait.ms", 5));
        try (consumer) {
            consumer.assign(consumer.partitionsFor("backlog").stream().map(one -> new TopicPartition("backlog", one.partition())).toList());
            long left = consumer.endOffsets(consumer.assignment()).values().stream().mapToLong(Long::longValue).sum(), bytes = 0;
            while (left > 0) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(PATIENCE)) {
                    bytes += record.value().length;
                    left--;
                }
            }
            return bytes;
        }
    }

    private static KafkaConsumer<byte[], byte[]> consumer(Map<String, Object> own) {
        Map<String, Object> all = settings(own);
        all.putAll(Map.of("auto.offset.reset", "earliest", "enable.auto.commit", false));
        return new KafkaConsumer<>(all, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    private static Map<String, Object> settings(Map<String, Object> own) {
        Map<String, Object> all = new HashMap<>(CONNECTION);
        all.putAll(own);
        return all;
    }

    /** JSON of about 300 bytes, of which a third is random. */
    private static byte[][] orders() {
        Random random = new Random(1);
        byte[][] orders = new byte[RECORDS_PER_STEP][];
        for (int n = 0; n < orders.length; n++) {
            byte[] id = new byte[16];
            random.nextBytes(id);
            String item = "{\"article\":\"A-%d\",\"quantity\":%d,\"price\":%d}";
            orders[n] = String.format(Locale.ROOT, "{\"orderId\":\"%s\",\"createdAt\":%d,\"state\":\"created\",\"customer\":{\"email\":"
                + "\"customer%d@example.com\",\"city\":\"Lisbon\"},\"currency\":\"EUR\",\"items\":[" + item + "," + item + "]}",
                HexFormat.of().formatHex(id), 1_700_000_000L + n, random.nextInt(100_000), random.nextInt(100_000), random.nextInt(9),
                random.nextInt(20_000), random.nextInt(100_000), random.nextInt(9), random.nextInt(20_000))
                .getBytes(StandardCharsets.UTF_8);
        }
        return orders;
    }
}
