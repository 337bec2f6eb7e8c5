import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** Arguments: BROKERS COUNT. For each line with a topic, sends its next COUNT numbers in many batches, and prints "ok". */
public class BurstProducer {
    public static void main(String[] args) throws Exception {
        Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
        Map<String, Integer> sent = new HashMap<>();
        for (Scanner input = new Scanner(System.in); input.hasNext();) {
            String topic = input.next();
            boolean isTransactional = topic.endsWith("transactional");
            var producer = producers.computeIfAbsent(topic, name -> create(args[0], isTransactional ? name : null));
            if (isTransactional) producer.beginTransaction();
            List<Future<RecordMetadata>> answers = new ArrayList<>();
            for (int i = 0; i < Integer.parseInt(args[1]); i++)
                answers.add(producer.send(new ProducerRecord<>(topic, "" + (sent.merge(topic, 1, Integer::sum) - 1))));
            for (var answer : answers) answer.get();
            if (isTransactional) producer.commitTransaction();
            System.out.println("ok");
        }
    }

    private static KafkaProducer<String, String> create(String brokers, String transactionalId) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", brokers, "batch.size", 100));
        if (transactionalId != null) settings.put("transactional.id", transactionalId);
        var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        if (transactionalId != null) producer.initTransactions();
        return producer;
    }
}
