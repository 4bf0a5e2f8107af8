package askback.peers.flink;

import askback.peers.Feed;
import askback.peers.Json;
import askback.peers.Meter;
import askback.peers.Options;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.configuration.MemorySize;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.configuration.StateBackendOptions;
import org.apache.flink.configuration.TaskManagerOptions;
import org.apache.flink.core.execution.CheckpointingMode;
import org.apache.flink.runtime.util.EnvironmentInformation;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.v2.DiscardingSink;

/**
 * Runs a workload in Flink's MiniCluster.
 *
 * <p>Operators that are chained are one task, and hand each other objects; unchained, every hop is one between tasks,
 * as it is in the other systems. Guarantee none is Flink without checkpoints.
 */
public final class Main {
    private Main() {}

    public static void main(String[] args) {
        int status = 0;
        try {
            run(args);
        } catch (Throwable t) {
            t.printStackTrace();
            status = 1;
        }
        // Shutting the cluster down takes seconds and proves nothing.
        Runtime.getRuntime().halt(status);
    }

    private static void run(String[] args) throws Exception {
        Options o = Options.parse(args,
            "--mode", "chained", // or unchained
            "--guarantee", "exactly-once", // or none
            "--checkpoint-ms", "1000",
            "--object-reuse", "true", // operators of a chain may be handed an object that its sender changes later
            "--buffer-ms", "100", // how long a record may wait for its buffer to fill
            "--task-managers", "1"); // with more than one, records between them go through TCP
        boolean chained = o.oneOf("--mode", "chained", "unchained").equals("chained");
        boolean exactlyOnce = o.oneOf("--guarantee", "exactly-once", "none").equals("exactly-once");
        Feed feed = new Feed(o);
        Tasks.feed = feed;
        int parallel = o.number("--parallel");

        Configuration config = config(o, chained, exactlyOnce);
        String workload = o.text("--workload");
        if (!o.text("--results").isEmpty()) {
            config.set(RestartStrategyOptions.RESTART_STRATEGY, "none"); // a restart would repeat results
            write(StreamExecutionEnvironment.createLocalEnvironment(parallel, config),
                workload.substring("nexmark-".length()).split(","), o.text("--results"));
            new Json().text("system", "flink").text("workload", workload).print();
            return;
        }
        StreamExecutionEnvironment env = StreamExecutionEnvironment.createLocalEnvironment(parallel, config);
        Json result = new Json()
            .text("system", "flink")
            .text("version", EnvironmentInformation.getVersion())
            .text("workload", workload)
            .text("mode", o.text("--mode"))
            .text("guarantee", exactlyOnce ? "exactly once" : "none");
        if (workload.startsWith("nexmark-")) {
            Nexmark.query(env, workload.substring("nexmark-".length())).sinkTo(new DiscardingSink<>());
        } else {
            build(env, workload);
        }
        env.executeAsync("bench");
        Meter.measure(o, feed, parallel, result);
    }

    /** The file of each query. Tasks run in this process. */
    private static final Map<String, PrintWriter> FILES = new ConcurrentHashMap<>();

    /** Runs queries to their end, and writes the results of each to a file. They are one job, since each job starts a cluster. */
    private static void write(StreamExecutionEnvironment env, String[] queries, String dir) throws Exception {
        for (String query : queries) {
            Nexmark.query(env, query).filter(result -> {
                FILES.get(query).println(result);
                return false;
            }).sinkTo(new DiscardingSink<>());
            FILES.put(query, new PrintWriter(dir + "/" + query, StandardCharsets.ISO_8859_1));
        }
        env.execute("results");
        FILES.values().forEach(PrintWriter::close);
    }

    private static Configuration config(Options o, boolean chained, boolean exactlyOnce) throws Exception {
        Configuration c = new Configuration();
        c.set(PipelineOptions.OBJECT_REUSE, o.oneOf("--object-reuse", "true", "false").equals("true"));
        c.set(PipelineOptions.GENERIC_TYPES, false);
        c.set(PipelineOptions.OPERATOR_CHAINING, chained);
        c.set(ExecutionOptions.BUFFER_TIMEOUT, Duration.ofMillis(o.number("--buffer-ms")));
        c.set(RestartStrategyOptions.RESTART_STRATEGY, "fixed-delay");
        c.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_ATTEMPTS, 10);
        c.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_DELAY, Duration.ZERO);
        c.set(StateBackendOptions.STATE_BACKEND, "hashmap");
        if (exactlyOnce) {
            Path checkpoints = Files.createTempDirectory("checkpoints"); // whoever set java.io.tmpdir removes it
            c.set(CheckpointingOptions.CHECKPOINTING_INTERVAL, Duration.ofMillis(o.number("--checkpoint-ms")));
            c.set(CheckpointingOptions.CHECKPOINTING_CONSISTENCY_MODE, CheckpointingMode.EXACTLY_ONCE);
            c.set(CheckpointingOptions.CHECKPOINT_STORAGE, "filesystem");
            c.set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, checkpoints.toUri().toString());
        }
        fitNetworkMemory(c, o.number("--parallel"));
        int managers = o.number("--task-managers");
        if (managers > 1) {
            c.set(TaskManagerOptions.MINI_CLUSTER_NUM_TASK_MANAGERS, managers);
            c.set(TaskManagerOptions.NUM_TASK_SLOTS, (o.number("--parallel") + managers - 1) / managers);
        }
        return c;
    }

    /**
     * A job does not start without three buffers for each channel of a shuffle, and a local run has 64 MiB of them.
     * So a wide job gets four for each channel. They are halved until they fit into 1 GiB, down to Flink's least size.
     */
    private static void fitNetworkMemory(Configuration c, int parallel) {
        long buffers = 4L * parallel * parallel + 16L * parallel;
        long size = 32 << 10;
        if (buffers * size <= 64 << 20) {
            return;
        }
        while (buffers * size > 1 << 30 && size > 4 << 10) {
            size /= 2;
        }
        c.set(TaskManagerOptions.MEMORY_SEGMENT_SIZE, new MemorySize(size));
        c.set(TaskManagerOptions.NETWORK_MEMORY_MIN, new MemorySize(buffers * size));
        c.set(TaskManagerOptions.NETWORK_MEMORY_MAX, new MemorySize(buffers * size));
    }

    private static void build(StreamExecutionEnvironment env, String workload) {
        WatermarkStrategy<Long> noTime = WatermarkStrategy.noWatermarks();
        switch (workload) {
            case "relay":
                DataStream<Long> ids = env.fromSource(FeedSource.ofNumbers(), noTime, "source", Types.LONG);
                ids.map(new Tasks.Id()).returns(Types.LONG).process(new Tasks.Null()).returns(Types.LONG);
                break;
            case "wordcount":
                env.fromSource(FeedSource.ofLines(), WatermarkStrategy.noWatermarks(), "source", Types.STRING)
                    .flatMap(new Tasks.Split()).returns(Types.STRING)
                    .keyBy(word -> word, Types.STRING)
                    .process(new Tasks.Count()).returns(Types.STRING);
                break;
            default:
                env.fromSource(FeedSource.ofNumbers(), noTime, "source", Types.LONG)
                    .keyBy(key -> key, Types.LONG)
                    .process(new Tasks.Sum()).returns(Types.LONG);
        }
    }
}
