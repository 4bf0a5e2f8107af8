package askback.peers.streams;

import askback.peers.Options;
import askback.peers.Orders;
import askback.peers.Orders.Order;
import askback.peers.Orders.Revenue;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.state.Stores;

/** Sums orders by shop and minute in Kafka Streams, exactly once. The input's key is the shop, so nothing is repartitioned. */
public final class Main {
    private static final ObjectReader READER = new ObjectMapper().readerFor(Order.class);
    private static final ObjectWriter WRITER = new ObjectMapper().writerFor(Revenue.class);

    private Main() {}

    public static void main(String[] args) {
        Orders.main(args, Main::start);
    }

    private static void start(Options o) {
        Properties p = new Properties();
        p.put("application.id", o.text("--output"));
        p.put("bootstrap.servers", o.text("--brokers"));
        p.put("processing.guarantee", "exactly_once_v2");
        p.put("num.stream.threads", o.text("--parallel"));
        p.put("commit.interval.ms", "1000"); // as Flink's checkpoints; each commit flushes the cache
        p.put("statestore.cache.max.bytes", Integer.toString(128 << 20));
        p.put("consumer.max.poll.records", "5000");
        p.put("consumer.receive.buffer.bytes", "-1");
        p.put("producer.batch.size", "262144");
        p.put("producer.transaction.timeout.ms", "600000");

        Duration minute = Duration.ofMinutes(1), late = Duration.ofSeconds(5);
        Serde<Order> orders = Serdes.serdeFrom((topic, order) -> null, (topic, value) -> decode(value));
        StreamsBuilder b = new StreamsBuilder();
        b.stream(o.text("--input"), Consumed.with(Serdes.String(), orders).withTimestampExtractor((r, last) -> ((Order) r.value()).time))
            .groupByKey()
            .windowedBy(TimeWindows.ofSizeAndGrace(minute, late))
            .aggregate(() -> 0L, (shop, order, sum) -> sum + order.cents,
                Materialized.<String, Long>as(Stores.inMemoryWindowStore("sums", minute.plus(late), minute, false))
                    .withKeySerde(Serdes.String()).withValueSerde(Serdes.Long()))
            .suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
            .toStream()
            .map((of, sum) -> KeyValue.pair(of.key(), encode(new Revenue(of.key(), of.window().start(), sum))))
            .to(o.text("--output"), Produced.with(Serdes.String(), Serdes.ByteArray()));

        KafkaStreams streams = new KafkaStreams(b.build(), p);
        streams.setUncaughtExceptionHandler(t -> {
            Orders.fail(t);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.start();
    }

    private static Order decode(byte[] value) {
        try {
            return READER.readValue(value);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static byte[] encode(Revenue r) {
        try {
            return WRITER.writeValueAsBytes(r);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
