import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Takes SERVERS TOPIC GROUP. Prints the value of each job, and accepts it if the next line of the input is "ok". */
public class AskingWorker {
    public static void main(String[] args) {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[2], "share.acknowledgement.mode", "explicit");
        Scanner input = new Scanner(System.in);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            while (true) {
                for (var job : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println(job.value());
                    consumer.acknowledge(job, input.nextLine().equals("ok") ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
                }
            }
        }
    }
}
