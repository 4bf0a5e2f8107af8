package askback.peers.flink;

import askback.peers.Options;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.MemorySize;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.configuration.StateBackendOptions;
import org.apache.flink.configuration.StateRecoveryOptions;
import org.apache.flink.configuration.TaskManagerOptions;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.state.rocksdb.RocksDBConfigurableOptions;
import org.apache.flink.state.rocksdb.RocksDBOptions;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.util.Collector;
import org.rocksdb.CompressionType;

/**
 * The job of askback bench state. It computes what internal/bench/state_job.go does.
 *
 * <p>It answers each line of standard input with a line: "checkpoint" when a new one is complete, and "kill" when the
 * keyed task is bound to fail at its next record.
 */
public final class State {
    private static final long REPORT = 1L << 31;
    private static final long INSERT = 1L << 30;
    private static final long KEY = INSERT - 1;
    private static final int WORDS = 12;
    private static final int COMMIT_MS = 2;

    private static volatile boolean doomed;

    private State() {}

    public static void main(String[] args) {
        try {
            Options o = Options.parse(args, "--observer", "", "--rocksdb", "0");
            run(o.text("--observer"), config(Long.parseLong(o.text("--rocksdb"))));
        } catch (Throwable t) {
            Life.fail(t);
        }
        Runtime.getRuntime().halt(0);
    }

    private static void run(String observer, Configuration c) throws Exception {
        MiniCluster cluster = new MiniCluster( // one slot, which gets all managed memory
            new MiniClusterConfiguration.Builder().setConfiguration(c).setNumSlotsPerTaskManager(1).withRandomPorts().build());
        cluster.start();
        JobID job = cluster.submitJob(job(c, observer)).get().getJobID();
        cluster.requestJobResult(job).thenAccept(result -> result.getSerializedThrowable().ifPresent(Life::fail));
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = requests.readLine()) != null; ) {
            if (line.equals("kill")) {
                doomed = true;
                System.out.println("done");
                continue;
            }
            cluster.triggerCheckpoint(job).whenComplete((path, failure) -> {
                if (failure != null) {
                    Life.fail(failure);
                }
                System.out.println("done");
            });
        }
    }

    /** With 0 bytes for RocksDB, state is on the heap. bench/peers/README.md has the reasons for the settings. */
    private static Configuration config(long rocksdb) throws IOException {
        Configuration c = Life.config(Files.createTempDirectory("checkpoints").toUri().toString());
        c.set(RestartStrategyOptions.RESTART_STRATEGY, "fixed-delay");
        c.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_ATTEMPTS, Integer.MAX_VALUE);
        c.set(RestartStrategyOptions.RESTART_STRATEGY_FIXED_DELAY_DELAY, Duration.ZERO);
        c.set(CheckpointingOptions.CHECKPOINTING_INTERVAL, Duration.ofSeconds(1));
        c.set(CheckpointingOptions.MIN_PAUSE_BETWEEN_CHECKPOINTS, Duration.ofSeconds(1));
        c.set(CheckpointingOptions.LOCAL_BACKUP_ENABLED, true);
        c.set(StateRecoveryOptions.LOCAL_RECOVERY, true);
        if (rocksdb > 0) {
            c.set(StateBackendOptions.STATE_BACKEND, "rocksdb");
            c.set(CheckpointingOptions.INCREMENTAL_CHECKPOINTS, true);
            c.set(TaskManagerOptions.MANAGED_MEMORY_SIZE, new MemorySize(rocksdb));
            c.set(RocksDBOptions.USE_PARTITIONED_INDEX_FILTERS, true);
            c.set(RocksDBConfigurableOptions.USE_BLOOM_FILTER, true);
            c.set(RocksDBConfigurableOptions.USE_DYNAMIC_LEVEL_SIZE, true);
            c.set(RocksDBConfigurableOptions.COMPRESSION_PER_LEVEL, List.of(CompressionType.NO_COMPRESSION));
            c.set(PipelineOptions.MAX_PARALLELISM, 1);
        }
        return c;
    }

    @SuppressWarnings("deprecation")
    private static JobGraph job(Configuration c, String observer) {
        StreamExecutionEnvironment env = new StreamExecutionEnvironment(c);
        env.setParallelism(1);
        env.addSource(new Life.Keys(observer), Types.LONG)
            .keyBy(record -> record & KEY, Types.LONG)
            .process(new Update(), Life.RESULT)
            .sinkTo(new Life.Results(observer, COMMIT_MS));
        return env.getStreamGraph().getJobGraph();
    }

    private static long mix(long x) {
        x *= 0x9e3779b97f4a7c15L;
        x = (x ^ x >>> 32) * 0xd6e8feb86659fd93L;
        return x ^ x >>> 32;
    }

    private static final class Update extends KeyedProcessFunction<Long, Long, Tuple3<Long, Long, Long>> implements CheckpointedFunction {
        private transient ValueState<byte[]> values;
        private transient ListState<long[]> saved;
        private long records;
        private long digest;

        @Override
        public void processElement(Long record, Context context, Collector<Tuple3<Long, Long, Long>> out) throws IOException {
            if (doomed) {
                doomed = false;
                throw new IOException("killed");
            }
            boolean insert = (record & INSERT) != 0;
            byte[] value = insert ? null : values.value();
            if (value == null) {
                value = new byte[8 * WORDS + 4];
            }
            long read = rewrite(ByteBuffer.wrap(value).order(ByteOrder.LITTLE_ENDIAN), record & KEY);
            values.update(value);
            records++;
            digest = mix(digest + read);
            if ((record & REPORT) != 0) {
                out.collect(Tuple3.of(records >>> 32, records, digest));
            }
        }

        private static long rewrite(ByteBuffer value, long key) {
            long read = 0;
            int version = value.getInt(8 * WORDS) + 1;
            value.putInt(8 * WORDS, version);
            for (int i = 0; i < WORDS; i++) {
                read += value.getLong(8 * i);
                value.putLong(8 * i, mix((key << 34) + (Integer.toUnsignedLong(version) << 4) + i));
            }
            return read;
        }

        @Override
        public void initializeState(FunctionInitializationContext context) throws Exception {
            values = context.getKeyedStateStore().getState(new ValueStateDescriptor<>("values", byte[].class));
            saved = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("tally", long[].class));
            for (long[] tally : saved.get()) {
                records = tally[0];
                digest = tally[1];
            }
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) throws Exception {
            saved.update(List.of(new long[] {records, digest}));
        }
    }
}
