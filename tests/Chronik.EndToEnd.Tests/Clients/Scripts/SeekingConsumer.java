import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Continues at an offset that was stored with its leader epoch, and prints each value. Arguments: brokers, topic, offset, epoch. */
public class SeekingConsumer {
    public static void main(String[] arguments) {
        Map<String, Object> settings = Map.of("bootstrap.servers", arguments[0], "auto.offset.reset", "none");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var partition = new TopicPartition(arguments[1], 0);
            consumer.assign(List.of(partition));
            var epoch = Optional.of(Integer.parseInt(arguments[3]));
            consumer.seek(partition, new OffsetAndMetadata(Long.parseLong(arguments[2]), epoch, ""));
            while (true) {
                for (var record : consumer.poll(Duration.ofMillis(200))) System.out.println(record.value());
                if (consumer.currentLag(partition).isPresent()) System.out.println("has fetched");
            }
        }
    }
}
