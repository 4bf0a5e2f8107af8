package askback.peers.flink;

import askback.peers.Options;
import java.io.BufferedReader;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.operators.ProcessingTimeService;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.TypeInformation;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.connector.sink2.Sink;
import org.apache.flink.api.connector.sink2.SinkWriter;
import org.apache.flink.api.connector.sink2.WriterInitContext;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.configuration.CheckpointingOptions;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.ExecutionOptions;
import org.apache.flink.configuration.PipelineOptions;
import org.apache.flink.configuration.RestartStrategyOptions;
import org.apache.flink.configuration.StateBackendOptions;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.source.legacy.SourceFunction;
import org.apache.flink.util.Collector;

/**
 * The job of askback bench life, in a MiniCluster that stays up. Package internal/bench has the observer's protocol.
 *
 * <p>A line of standard input, such as "true 3", asks for a job: whether it is the upgraded one, and how many tasks
 * count. The job before it is stopped with a savepoint, from which it begins. A line is printed when it is submitted.
 */
public final class Life {
    static final TypeInformation<Tuple3<Long, Long, Long>> RESULT = Types.TUPLE(Types.LONG, Types.LONG, Types.LONG);
    private static final int SLOTS = 6; // a job need not wait for those of the one before

    private Life() {}

    public static void main(String[] args) {
        try {
            run(Options.parse(args, "--observer", "").text("--observer"));
        } catch (Throwable t) {
            fail(t);
        }
        Runtime.getRuntime().halt(0);
    }

    static void fail(Throwable t) {
        t.printStackTrace();
        Runtime.getRuntime().halt(1);
    }

    private static void run(String observer) throws Exception {
        String savepoints = Files.createTempDirectory("savepoints").toUri().toString();
        Configuration c = config(savepoints);
        MiniCluster cluster = new MiniCluster(
            new MiniClusterConfiguration.Builder().setConfiguration(c).setNumSlotsPerTaskManager(SLOTS).withRandomPorts().build());
        cluster.start();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        JobID running = null;
        for (String line; (line = requests.readLine()) != null; ) {
            String[] words = line.split(" ");
            JobGraph next = job(c, observer, Boolean.parseBoolean(words[0]), Integer.parseInt(words[1]));
            if (running != null) {
                String path = cluster.stopWithSavepoint(running, savepoints, false, SavepointFormatType.NATIVE).get();
                next.setSavepointRestoreSettings(SavepointRestoreSettings.forPath(path, false));
            }
            running = cluster.submitJob(next).get().getJobID();
            cluster.requestJobResult(running).thenAccept(result -> result.getSerializedThrowable().ifPresent(Life::fail));
            System.out.println("submitted");
        }
    }

    /** There are no periodic checkpoints: each would write the whole heap, and a savepoint would compete with it. */
    static Configuration config(String directory) {
        Configuration c = new Configuration();
        c.set(PipelineOptions.OBJECT_REUSE, true);
        c.set(PipelineOptions.GENERIC_TYPES, false);
        c.set(ExecutionOptions.BUFFER_TIMEOUT, Duration.ofMillis(5));
        c.set(ExecutionOptions.SNAPSHOT_COMPRESSION, true); // the heap is restored from local files many times faster
        c.set(RestartStrategyOptions.RESTART_STRATEGY, "none");
        c.set(StateBackendOptions.STATE_BACKEND, "hashmap");
        c.set(CheckpointingOptions.CHECKPOINT_STORAGE, "filesystem");
        c.set(CheckpointingOptions.CHECKPOINTS_DIRECTORY, directory);
        c.setString("execution.checkpointing.write-buffer-size", "1048576");
        c.setString("slotmanager.requirement-check.delay", "0 ms");
        c.setString("slotmanager.declare-need-resource.delay", "0 ms");
        for (String address : List.of("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host")) {
            c.setString(address, "127.0.0.1");
        }
        return c;
    }

    @SuppressWarnings("deprecation")
    private static JobGraph job(Configuration c, String observer, boolean upgraded, int tasks) {
        StreamExecutionEnvironment env = new StreamExecutionEnvironment(c);
        env.setParallelism(tasks);
        DataStream<Tuple3<Long, Long, Long>> results = env.addSource(new Keys(observer), Types.LONG).uid("keys").setParallelism(1)
            .keyBy(key -> key, Types.LONG)
            .process(new Count(upgraded ? 2 : 1), RESULT).uid("count");
        if (upgraded) {
            results = results.map(r -> {
                r.f2++;
                return r;
            }, RESULT).uid("mark");
        }
        results.global().sinkTo(new Results(observer, 10)).uid("results").setParallelism(1);
        return env.getStreamGraph().getJobGraph();
    }

    private static Socket dial(String address, ByteBuffer hello) throws IOException {
        int colon = address.lastIndexOf(':');
        Socket socket = new Socket(address.substring(0, colon), Integer.parseInt(address.substring(colon + 1)));
        socket.setTcpNoDelay(true);
        socket.getOutputStream().write(hello.array());
        return socket;
    }

    @SuppressWarnings("deprecation")
    static final class Keys implements SourceFunction<Long>, CheckpointedFunction {
        private final String observer;
        private transient ListState<Long> saved;
        private transient volatile Socket socket;
        private volatile boolean cancelled;
        private long at;

        Keys(String observer) {
            this.observer = observer;
        }

        @Override
        public void run(SourceContext<Long> out) throws IOException {
            try (Socket s = dial(observer, ByteBuffer.allocate(9).put((byte) 'i').putLong(at))) {
                socket = s;
                for (ByteBuffer keys = ByteBuffer.allocate(4096); !cancelled; keys.compact()) {
                    int n = s.getInputStream().read(keys.array(), keys.position(), keys.remaining());
                    if (n < 0) {
                        throw new IOException("the observer has ended");
                    }
                    keys.position(keys.position() + n).flip();
                    synchronized (out.getCheckpointLock()) {
                        for (; keys.remaining() >= 4; at++) {
                            out.collect((long) keys.getInt());
                        }
                    }
                }
            } catch (IOException e) {
                if (!cancelled) {
                    throw e;
                }
            }
        }

        @Override
        public void cancel() {
            cancelled = true;
            try {
                if (socket != null) {
                    socket.close();
                }
            } catch (IOException e) {
                fail(e);
            }
        }

        @Override
        public void initializeState(FunctionInitializationContext context) throws Exception {
            saved = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("at", Types.LONG));
            saved.get().forEach(offset -> at = offset);
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) throws Exception {
            saved.update(List.of(at));
        }
    }

    private static final class Count extends KeyedProcessFunction<Long, Long, Tuple3<Long, Long, Long>> {
        private final Tuple3<Long, Long, Long> result = new Tuple3<>();
        private final long version;
        private transient ValueState<Long> count;

        Count(long version) {
            this.version = version;
        }

        @Override
        public void open(OpenContext context) {
            count = getRuntimeContext().getState(new ValueStateDescriptor<>("counts", Types.LONG));
        }

        @Override
        public void processElement(Long key, Context context, Collector<Tuple3<Long, Long, Long>> out) throws IOException {
            Long before = count.value();
            Long n = before == null ? 1 : before + 1;
            count.update(n);
            result.setFields(key, n, version);
            out.collect(result);
        }
    }

    record Results(String observer, int everyMs) implements Sink<Tuple3<Long, Long, Long>> {
        @Override
        public SinkWriter<Tuple3<Long, Long, Long>> createWriter(WriterInitContext context) throws IOException {
            return new Writer(observer, everyMs, context.getProcessingTimeService());
        }
    }

    /** Writes as often as Askback's sink commits, and waits for no checkpoint. Its name and its position are empty. */
    private static final class Writer implements SinkWriter<Tuple3<Long, Long, Long>> {
        private static final int HEAD = 8; // the lengths of the position and of the results

        private final ByteBuffer message = ByteBuffer.allocate(HEAD + 12 * 65_536).position(HEAD);
        private final Socket socket;
        private final DataInputStream answers;
        private final ProcessingTimeService clock;
        private final int everyMs;

        Writer(String observer, int everyMs, ProcessingTimeService clock) throws IOException {
            this.everyMs = everyMs;
            this.clock = clock;
            socket = dial(observer, ByteBuffer.allocate(5).put((byte) 'o'));
            answers = new DataInputStream(socket.getInputStream());
            answers.readInt();
            tick(0);
        }

        private void tick(long due) throws IOException {
            flush(false);
            clock.registerTimer(clock.getCurrentProcessingTime() + everyMs, this::tick);
        }

        @Override
        public void write(Tuple3<Long, Long, Long> r, Context context) throws IOException {
            if (!message.putInt(r.f0.intValue()).putInt(r.f1.intValue()).putInt(r.f2.intValue()).hasRemaining()) {
                flush(false);
            }
        }

        @Override
        public void flush(boolean end) throws IOException {
            if (message.position() > HEAD) {
                socket.getOutputStream().write(message.putInt(4, message.position() - HEAD).array(), 0, message.position());
                answers.readByte();
                message.position(HEAD);
            }
        }

        @Override
        public void close() throws IOException {
            socket.close();
        }
    }
}
