import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes and reads with default settings until it is killed, for ill_clients.py.
 * Arguments: SERVERS TOPIC PARTITIONS GROUP [TOPIC_FOR_TRANSACTIONS TRANSACTIONAL_ID]
 */
public final class SteadyClient {
    private static final long INTERVAL_MS = 100;

    public static void main(String[] args) {
        String servers = args[0], topic = args[1], group = args[3];
        int partitions = Integer.parseInt(args[2]);
        new Thread(() -> write(servers, topic, partitions)).start();
        if (args.length > 4) new Thread(() -> transact(servers, args[4], partitions, args[5])).start();
        read(servers, topic, group);
    }

    private static void write(String servers, String topic, int partitions) {
        KafkaProducer<String, String> producer = newProducer(Map.of("bootstrap.servers", servers));
        for (long number = 0; ; number++) {
            if (number % partitions == 0) rest();
            String value = "Java-" + number;
            producer.send(new ProducerRecord<>(topic, (int) (number % partitions), null, value), (place, failure) ->
                System.out.println(failure == null ? "written " + place.partition() + " " + place.offset() + " " + value : failure));
        }
    }

    private static void read(String servers, String topic, String group) {
        Map<String, Object> settings = Map.of("bootstrap.servers", servers, "group.id", group, "auto.offset.reset", "earliest");
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (true) {
            try {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1)))
                    System.out.println("read " + record.partition() + " " + record.offset() + " " + record.value().strip());
            } catch (KafkaException failure) {
                System.out.println(failure);
                rest();
            }
        }
    }

    /** Each transaction writes its number to all partitions. */
    private static void transact(String servers, String topic, int partitions, String id) {
        KafkaProducer<String, String> producer = newProducer(Map.of("bootstrap.servers", servers, "transactional.id", id));
        repeatAfterTimeout(producer::initTransactions);
        for (long number = 0; ; number++) {
            rest();
            producer.beginTransaction();
            try {
                for (int partition = 0; partition < partitions; partition++)
                    producer.send(new ProducerRecord<>(topic, partition, null, Long.toString(number)));
                repeatAfterTimeout(producer::commitTransaction);
                System.out.println("committed " + number);
            } catch (KafkaException failure) {
                System.out.println(failure);
                repeatAfterTimeout(producer::abortTransaction);
            }
        }
    }

    private static void repeatAfterTimeout(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException failure) {
                System.out.println(failure);
            }
        }
    }

    private static KafkaProducer<String, String> newProducer(Map<String, Object> settings) {
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    private static void rest() {
        try {
            Thread.sleep(INTERVAL_MS);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
