package askback.peers.jet;

import askback.peers.Meter;
import askback.peers.Text;
import com.hazelcast.function.Functions;
import com.hazelcast.jet.Traverser;
import com.hazelcast.jet.Traversers;
import com.hazelcast.jet.accumulator.LongAccumulator;
import com.hazelcast.jet.core.AbstractProcessor;
import com.hazelcast.jet.core.DAG;
import com.hazelcast.jet.core.DefaultPartitionStrategy;
import com.hazelcast.jet.core.Edge;
import com.hazelcast.jet.core.Inbox;
import com.hazelcast.jet.core.Partitioner;
import com.hazelcast.jet.core.Vertex;
import com.hazelcast.nio.ObjectDataInput;
import com.hazelcast.nio.ObjectDataOutput;
import com.hazelcast.nio.serialization.StreamSerializer;
import java.io.IOException;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The rolling count: each word travels to the processor that counts it.
 *
 * <p>Jet's default partitioner serialises each key, and a restore routes state by that partitioner alone. So words are
 * hashed to groups: a group's partition is looked up once, and its number is its key in a snapshot.
 */
final class WordCount {
    private static final int GROUP_BITS = 8;
    private static final int GROUPS = 1 << GROUP_BITS;

    private WordCount() {}

    static Vertex build(DAG dag) {
        Vertex words = dag.newVertex("words", Words::new);
        Vertex count = dag.newVertex("count", Count::new);
        dag.edge(Edge.between(words, count).distributed().partitioned(Functions.<String>wholeItem(), new ByGroup()));
        return count;
    }

    // The high bits of a product, since a group's hash map uses the low bits of the hash code.
    private static int group(String word) {
        return word.hashCode() * 0x9E3779B9 >>> Integer.SIZE - GROUP_BITS;
    }

    private static final class Words extends Source {
        private final Consumer<String> found = this::emit;

        @Override
        void read(long index) {
            Text.words(feed.line(index), found);
        }
    }

    private static final class ByGroup implements Partitioner<String> {
        private final int[] partitions = new int[GROUPS];

        @Override
        public void init(DefaultPartitionStrategy strategy) {
            Arrays.setAll(partitions, strategy::getPartition);
        }

        @Override
        public int getPartition(String word, int partitionCount) {
            return partitions[group(word)];
        }
    }

    private static final class Count extends AbstractProcessor {
        private final Group[] groups = new Group[GROUPS];
        private Meter.Output counted;
        private int saved; // groups, of the snapshot under way
        private Traverser<?> results;

        @Override
        protected void init(Context context) {
            counted = Meter.output(context.globalProcessorIndex());
            Arrays.setAll(groups, g -> new Group());
        }

        @Override
        public void process(int ordinal, Inbox inbox) {
            for (String word; (word = (String) inbox.poll()) != null; ) {
                Group group = groups[group(word)];
                LongAccumulator count = group.get(word);
                if (count == null) {
                    group.put(word, new LongAccumulator(1));
                } else {
                    count.add(1);
                }
                counted.tuple();
            }
        }

        /** Emits word and count when the input ends, which that of a measurement does not. */
        @Override
        public boolean complete() {
            if (results == null) {
                results = Traversers.traverseArray(groups)
                    .flatMap(group -> Traversers.traverseIterable(group.entrySet()))
                    .map(e -> List.of(List.of(e.getKey(), e.getValue().get())));
            }
            return emitFromTraverser(results);
        }

        @Override
        public boolean saveToSnapshot() {
            if (results != null) {
                return complete();
            }
            for (; saved < GROUPS; saved++) {
                if (!groups[saved].isEmpty() && !tryEmitToSnapshot(saved, groups[saved])) {
                    return false;
                }
            }
            saved = 0;
            return true;
        }

        @Override
        protected void restoreFromSnapshot(Object number, Object group) {
            groups[(Integer) number] = (Group) group;
        }
    }

    static final class Group extends HashMap<String, LongAccumulator> {}

    public static final class GroupSerializer implements StreamSerializer<Group> {
        @Override
        public int getTypeId() {
            return 1;
        }

        @Override
        public void write(ObjectDataOutput out, Group group) throws IOException {
            out.writeInt(group.size());
            for (Map.Entry<String, LongAccumulator> e : group.entrySet()) {
                out.writeString(e.getKey());
                out.writeLong(e.getValue().get());
            }
        }

        @Override
        public Group read(ObjectDataInput in) throws IOException {
            Group group = new Group();
            for (int n = in.readInt(); n > 0; n--) {
                group.put(in.readString(), new LongAccumulator(in.readLong()));
            }
            return group;
        }
    }
}
