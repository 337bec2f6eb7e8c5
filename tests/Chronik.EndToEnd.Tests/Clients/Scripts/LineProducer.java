import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Sends each line "TOPIC KEY VALUE HEADER TEXT" as a record, and prints "ok" or the name of the error. */
public class LineProducer {
    public static void main(String[] args) throws InterruptedException {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0]);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (Scanner input = new Scanner(System.in); input.hasNext();) {
                var record = new ProducerRecord<>(input.next(), input.next(), input.next());
                record.headers().add(input.next(), input.next().getBytes());
                try {
                    producer.send(record).get();
                    System.out.println("ok");
                } catch (ExecutionException failure) {
                    System.out.println(failure.getCause().getClass().getSimpleName());
                }
            }
        }
    }
}
