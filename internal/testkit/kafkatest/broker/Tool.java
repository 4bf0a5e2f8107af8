import java.io.*;
import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.internals.BuiltInPartitioner;
import org.apache.kafka.common.*;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Kafka's own code for package broker. Bytes are written as "x" and hex digits, and null as "-". */
public class Tool {
    static final PrintStream out =
        new PrintStream(new BufferedOutputStream(new FileOutputStream(FileDescriptor.out)));

    public static void main(String[] args) throws Exception {
        String[] rest = Arrays.copyOfRange(args, 2, args.length);
        switch (args[0]) {
            case "serve" -> serve(args[1], rest);
            case "consume" -> consume(args[1], rest);
            case "partition" -> partition(Integer.parseInt(args[1]));
            default -> throw new IllegalArgumentException(args[0]);
        }
        out.flush();
    }

    /** Formats the storage if it is new, and runs a broker until standard input ends. */
    static void serve(String config, String[] format) throws Exception {
        Thread orphan = new Thread(() -> {
            try {
                System.in.readAllBytes();
            } catch (IOException e) {
                // The parent has gone all the same.
            }
            Runtime.getRuntime().halt(1);
        });
        orphan.setDaemon(true);
        orphan.start();
        if (!Files.exists(Path.of("data", "meta.properties"))) {
            List<String> args = new ArrayList<>(List.of("format", "-t", "askbackTestCluster0001", "-c", config));
            args.addAll(List.of(format));
            if (kafka.tools.StorageTool.execute(args.toArray(String[]::new), System.err) != 0) {
                System.exit(1);
            }
        } else {
            fence(config);
        }
        kafka.Kafka.main(new String[] {config});
    }

    /**
     * Runs the controller alone until it has found the broker dead, as a controller of its own would
     * have. Otherwise the broker begins as the leader that it was, and is then fenced. If it is
     * ending a transaction at that moment, Kafka 4.4.0 writes no markers, and the transaction hangs.
     */
    static void fence(String config) throws Exception {
        Properties p = org.apache.kafka.common.utils.Utils.loadProps(config);
        p.put("process.roles", "controller");
        p.put("listeners", p.getProperty("listeners").replaceAll(".*(CONTROLLER:[^,]*).*", "$1"));
        p.put("broker.session.timeout.ms", "200");
        p.put("broker.heartbeat.interval.ms", "50");
        var server = new kafka.server.KafkaRaftServer(
            kafka.server.KafkaConfig.fromProps(p, false), org.apache.kafka.common.utils.Time.SYSTEM);
        server.startup();
        var field = server.getClass().getDeclaredField("controller");
        field.setAccessible(true);
        var cache = ((kafka.server.ControllerServer) ((scala.Option<?>) field.get(server)).get()).metadataCache();
        while (!cache.isBrokerFenced(1)) {
            Thread.sleep(20);
        }
        server.shutdown();
        server.awaitShutdown();
    }

    /** Prints the committed records of topics, up to the last stable offsets of now. */
    static void consume(String broker, String[] topics) {
        Map<String, Object> config = Map.of(
            "bootstrap.servers", broker, "isolation.level", "read_committed", "enable.metrics.push", false,
            "allow.auto.create.topics", false, "fetch.max.wait.ms", 20, "max.poll.records", 100000);
        try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            List<TopicPartition> all = new ArrayList<>();
            for (String topic : topics) {
                List<PartitionInfo> found = consumer.partitionsFor(topic);
                if (found.isEmpty()) {
                    throw new IllegalArgumentException("there is no topic " + topic);
                }
                found.forEach(p -> all.add(new TopicPartition(topic, p.partition())));
            }
            consumer.assign(all);
            consumer.seekToBeginning(all);
            Map<TopicPartition, Long> ends = consumer.endOffsets(all);
            while (all.stream().anyMatch(p -> consumer.position(p) < ends.get(p))) {
                for (ConsumerRecord<byte[], byte[]> r : consumer.poll(Duration.ofMillis(20))) {
                    out.print(r.topic() + " " + r.partition() + " " + r.offset() + " " + r.timestamp());
                    out.print(" " + hex(r.key()) + " " + hex(r.value()));
                    for (Header h : r.headers()) {
                        out.print(" " + hex(h.key().getBytes(java.nio.charset.StandardCharsets.UTF_8)) + " " + hex(h.value()));
                    }
                    out.println();
                }
            }
        }
    }

    /** Prints the partition that the producer chooses for the key on each line of standard input. */
    static void partition(int partitions) {
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(key ->
            out.println(BuiltInPartitioner.partitionForKey(HexFormat.of().parseHex(key), partitions)));
    }

    static String hex(byte[] b) {
        return b == null ? "-" : "x" + HexFormat.of().formatHex(b);
    }
}
