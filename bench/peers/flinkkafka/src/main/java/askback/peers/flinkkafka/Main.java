package askback.peers.flinkkafka;

import askback.peers.Options;
import askback.peers.Orders;
import askback.peers.Orders.Order;
import askback.peers.Orders.Revenue;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.ObjectWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.AbstractDeserializationSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.configuration.StateBackendOptions;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.CheckpointingMode;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Sums orders by shop and minute, from Kafka to Kafka and exactly once, in Flink's MiniCluster. */
public final class Main {
    private static final ObjectReader READER = new ObjectMapper().readerFor(Order.class);
    private static final ObjectWriter WRITER = new ObjectMapper().writerFor(Revenue.class);

    private Main() {}

    public static void main(String[] args) {
        Orders.main(args, Main::start);
    }

    private static void start(Options o) throws Exception {
        Configuration c = new Configuration();
        c.set(PipelineOptions.OBJECT_REUSE, true);
        c.set(PipelineOptions.GENERIC_TYPES, false);
        c.set(RestartStrategyOptions.RESTART_STRATEGY, "none");
        c.set(StateBackendOptions.STATE_BACKEND, "hashmap");
        c.set(CheckpointingOptions.CHECKPOINTING_INTERVAL, Duration.ofSeconds(1));
        c.set(CheckpointingOptions.CHECKPOINTING_CONSISTENCY_MODE, CheckpointingMode.EXACTLY_ONCE);
        c.set(CheckpointingOptions.CHECKPOINT_STORAGE, "filesystem");
        c.set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, Files.createTempDirectory("checkpoints").toUri().toString());
        StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(o.number("--parallel"), c);

        KafkaSource<Order> source = KafkaSource.<Order>builder()
            .setBootstrapServers(o.text("--brokers"))
            .setTopics(o.text("--input"))
            .setGroupId(o.text("--output"))
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setProperty("isolation.level", "read_committed")
            .setProperty("max.poll.records", "5000")
            .setProperty("receive.buffer.bytes", "-1")
            .setValueOnlyDeserializer(new Decode())
            .build();
        KafkaSink<Tuple3<String, Long, Long>> sink = KafkaSink.<Tuple3<String, Long, Long>>builder()
            .setBootstrapServers(o.text("--brokers"))
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix(o.text("--output"))
            .setProperty("transaction.timeout.ms", "600000") // Flink's default is above the broker's limit
            .setProperty("linger.ms", "100")
            .setProperty("batch.size", "262144")
            .setRecordSerializer(new Encode(o.text("--output")))
            .build();
        WatermarkStrategy<Order> time = WatermarkStrategy.<Order>forBoundedOutOfOrderness(Duration.ofSeconds(5))
            .withTimestampAssigner((order, stamp) -> order.time);

        env.fromSource(source, time, "orders")
            .map(new Project()) // only what the sum needs is serialised
            .keyBy(sale -> sale.f0, Types.STRING)
            .window(TumblingEventTimeWindows.of(Duration.ofMinutes(1)))
            .aggregate(new Sum(), new Label())
            .sinkTo(sink);
        env.executeAsync("orders").getJobExecutionResult()
            .whenComplete((result, t) -> Orders.fail(t != null ? t : new IllegalStateException("the job has ended")));
    }

    private static final class Decode extends AbstractDeserializationSchema<Order> {
        @Override
        public Order deserialize(byte[] value) throws IOException {
            return READER.readValue(value);
        }
    }

    private static final class Project implements MapFunction<Order, Tuple2<String, Long>> {
        private final Tuple2<String, Long> sale = new Tuple2<>();

        @Override
        public Tuple2<String, Long> map(Order order) {
            sale.setFields(order.shop, order.cents);
            return sale;
        }
    }

    private static final class Sum implements AggregateFunction<Tuple2<String, Long>, Long, Long> {
        @Override
        public Long createAccumulator() {
            return 0L;
        }

        @Override
        public Long add(Tuple2<String, Long> sale, Long sum) {
            return sum + sale.f1;
        }

        @Override
        public Long getResult(Long sum) {
            return sum;
        }

        @Override
        public Long merge(Long a, Long b) {
            return a + b;
        }
    }

    private static final class Label implements WindowFunction<Long, Tuple3<String, Long, Long>, String, TimeWindow> {
        @Override
        public void apply(String shop, TimeWindow minute, Iterable<Long> sum, Collector<Tuple3<String, Long, Long>> out) {
            out.collect(Tuple3.of(shop, minute.getStart(), sum.iterator().next()));
        }
    }

    private record Encode(String topic) implements KafkaRecordSerializationSchema<Tuple3<String, Long, Long>> {
        @Override
        public ProducerRecord<byte[], byte[]> serialize(Tuple3<String, Long, Long> r, KafkaSinkContext context, Long stamp) {
            try {
                byte[] value = WRITER.writeValueAsBytes(new Revenue(r.f0, r.f1, r.f2));
                return new ProducerRecord<>(topic, r.f0.getBytes(StandardCharsets.UTF_8), value);
            } catch (JsonProcessingException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
