package askback.peers.jet;

import askback.peers.Feed;
import askback.peers.Json;
import askback.peers.Meter;
import askback.peers.Options;
import com.hazelcast.config.Config;
import com.hazelcast.config.NetworkConfig;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import com.hazelcast.jet.Job;
import com.hazelcast.jet.config.JobConfig;
import com.hazelcast.jet.config.ProcessingGuarantee;
import com.hazelcast.jet.core.DAG;
import com.hazelcast.jet.core.Edge;
import com.hazelcast.jet.core.Vertex;
import com.hazelcast.jet.core.processor.Processors;
import java.util.UUID;
import java.util.concurrent.TimeUnit;

/**
 * Runs a workload in one embedded member of Hazelcast, exactly once.
 *
 * <p>The jobs use the Core API. The Pipeline API cannot fuse a step with its source, and sends each event to the thread of
 * its key before the first stage of a window.
 */
public final class Main {
    private static final String LOOPBACK = "127.0.0.1";
    private static final String NEXMARK = "nexmark-";
    private static final int CORES = Runtime.getRuntime().availableProcessors();

    private Main() {}

    public static void main(String[] args) {
        // On two cores Java's common pool has one thread, and then each callback of a snapshot starts a thread of its own.
        System.setProperty("java.util.concurrent.ForkJoinPool.common.parallelism", Integer.toString(Math.max(2, CORES - 1)));
        try {
            run(args);
        } catch (Throwable t) {
            fail(t);
        }
        Runtime.getRuntime().halt(0);
    }

    private static Void fail(Throwable t) {
        t.printStackTrace();
        Runtime.getRuntime().halt(1);
        return null;
    }

    private static void run(String[] args) throws Exception {
        Options o = Options.parse(args,
            "--workload", "wordcount",
            "--mode", "fused",
            "--checkpoint-ms", "1000",
            "--queue", "8192"); // items between two processors
        String mode = o.oneOf("--mode", "fused");
        if (o.real("--rate") != 0 || o.real("--kill-at") != 0) {
            throw new IllegalArgumentException("Jet is measured at full speed and without a fault: leave out --rate and --kill-at");
        }
        Source.feed = new Feed(o);
        String workload = o.text("--workload");
        HazelcastInstance member = Hazelcast.newHazelcastInstance(config(o));
        Json result = new Json()
            .text("system", "jet")
            .text("version", member.getCluster().getLocalMember().getVersion().toString())
            .text("workload", workload)
            .text("mode", mode)
            .text("guarantee", "exactly once");
        String names = workload.startsWith(NEXMARK) ? workload.substring(NEXMARK.length()) : workload;
        if (o.text("--results").isEmpty()) {
            start(member, names, o);
            Meter.measure(o, Source.feed, o.number("--parallel"), result);
            return;
        }
        for (String name : names.split(",")) {
            check(member, name, o);
        }
        result.print();
    }

    /** Runs a job to its end with a restart on the way, so that right results also show that its snapshots lack nothing. */
    private static void check(HazelcastInstance member, String name, Options o) throws Exception {
        long limit = Long.parseLong(o.text("--limit"));
        if (limit <= 0) {
            throw new IllegalArgumentException("--results needs --limit");
        }
        Source.pauseAt = limit * 3 / 7; // within a window, if the limit is a round number
        Job job = start(member, name, o);
        if (!Source.paused.tryAcquire(o.number("--parallel"), 2, TimeUnit.MINUTES)) {
            throw new IllegalStateException(name + ": the sources did not come to index " + Source.pauseAt + " within two minutes");
        }
        job.restart();
        job.getFuture().get(2, TimeUnit.MINUTES);
    }

    private static Job start(HazelcastInstance member, String name, Options o) {
        DAG dag = new DAG();
        Vertex last = switch (name) {
            case "wordcount" -> WordCount.build(dag);
            case "q5" -> Nexmark.q5(dag);
            case "q7" -> Nexmark.q7(dag);
            case "q8" -> Nexmark.q8(dag);
            default -> throw new IllegalArgumentException(
                "--workload " + o.text("--workload") + ": Jet has wordcount, nexmark-q5, nexmark-q7 and nexmark-q8");
        };
        int parallel = o.number("--parallel");
        dag.forEach(vertex -> vertex.localParallelism(parallel));
        if (o.text("--results").isEmpty()) {
            dag.edge(Edge.between(last, dag.newVertex("discard", Processors.noopP()).localParallelism(parallel)).isolated());
        } else {
            String file = o.text("--results") + "/" + name;
            dag.edge(Edge.between(last, dag.newVertex("results", () -> new Results(file)).localParallelism(1)));
        }
        Job job = member.getJet().newJob(dag, new JobConfig()
            .setProcessingGuarantee(ProcessingGuarantee.EXACTLY_ONCE)
            .setSnapshotIntervalMillis(o.number("--checkpoint-ms"))
            .setSuspendOnFailure(false)
            .registerSerializer(WordCount.Group.class, WordCount.GroupSerializer.class)
            .registerSerializer(Greatest.class, Greatest.Serializer.class)
            .registerSerializer(Seller.class, Seller.Serializer.class));
        job.getFuture().exceptionally(Main::fail);
        return job;
    }

    /** A member that looks for no other, calls nobody, and listens on a free port of loopback. */
    private static Config config(Options o) {
        Config c = new Config()
            .setClusterName(UUID.randomUUID().toString())
            .setProperty("hazelcast.partition.count", o.text("--parallel")) // a snapshot has a write for each
            .setProperty("hazelcast.phone.home.enabled", "false")
            .setProperty("hazelcast.socket.bind.any", "false")
            .setProperty("hazelcast.local.localAddress", LOOPBACK);
        NetworkConfig network = c.getNetworkConfig().setPort(0);
        network.getInterfaces().setEnabled(true).addInterface(LOOPBACK);
        network.getJoin().getMulticastConfig().setEnabled(false);
        network.getJoin().getAutoDetectionConfig().setEnabled(false);
        c.getMetricsConfig().setEnabled(false);
        c.getJetConfig().setEnabled(true).setCooperativeThreadCount(CORES);
        c.getJetConfig().getDefaultEdgeConfig().setQueueSize(o.number("--queue"));
        return c;
    }
}
