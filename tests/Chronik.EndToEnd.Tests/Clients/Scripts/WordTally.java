import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

/** For each word in shop-in, writes to shop-out how often it has come so far. Arguments: the brokers, and the state's folder. */
public class WordTally {
    public static void main(String[] arguments) {
        StreamsBuilder topology = new StreamsBuilder();
        KTable<String, Long> tally = topology.stream("shop-in", Consumed.with(Serdes.ByteArray(), Serdes.String()))
            .selectKey((ignored, word) -> word)
            .groupByKey(Grouped.with("by", Serdes.String(), Serdes.String()))
            .count(Materialized.as("counts"));
        tally.toStream().mapValues(times -> Long.toString(times)).to("shop-out", Produced.with(Serdes.String(), Serdes.String()));

        Properties config = new Properties();
        config.put("application.id", "shop");
        config.put("bootstrap.servers", arguments[0]);
        config.put("state.dir", arguments[1]);
        config.put("processing.guarantee", "exactly_once_v2");
        config.put("statestore.cache.max.bytes", "0"); // Each word then has a record in the output.
        config.put("repartition.purge.interval.ms", "500");
        config.put("session.timeout.ms", "10000");
        config.put("transaction.timeout.ms", "60000");
        KafkaStreams application = new KafkaStreams(topology.build(), config);
        Runtime.getRuntime().addShutdownHook(new Thread(() -> application.close()));
        application.start();
    }
}
