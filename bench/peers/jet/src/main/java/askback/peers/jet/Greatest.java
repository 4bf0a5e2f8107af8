package askback.peers.jet;

import com.hazelcast.function.FunctionEx;
import com.hazelcast.function.ToLongFunctionEx;
import com.hazelcast.jet.aggregate.AggregateOperation;
import com.hazelcast.jet.aggregate.AggregateOperation1;
import com.hazelcast.nio.ObjectDataInput;
import com.hazelcast.nio.ObjectDataOutput;
import com.hazelcast.nio.serialization.StreamSerializer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The rows with the greatest value, all of them if several have it. Jet's maxBy keeps only one. */
final class Greatest {
    private final List<List<Long>> rows = new ArrayList<>();
    private long value = Long.MIN_VALUE;

    static <T> AggregateOperation1<T, Greatest, List<List<Long>>> by(ToLongFunctionEx<T> value, FunctionEx<T, List<Long>> row) {
        return AggregateOperation.withCreate(Greatest::new)
            .<T>andAccumulate((best, item) -> {
                if (best.raiseTo(value.applyAsLong(item))) {
                    best.rows.add(row.apply(item));
                }
            })
            .andCombine((best, other) -> {
                if (best.raiseTo(other.value)) {
                    best.rows.addAll(other.rows);
                }
            })
            .andExportFinish(best -> List.copyOf(best.rows));
    }

    /** Forgets the rows below a value, and reports whether that is the greatest. */
    private boolean raiseTo(long offered) {
        if (offered > value) {
            value = offered;
            rows.clear();
        }
        return offered == value;
    }

    public static final class Serializer implements StreamSerializer<Greatest> {
        @Override
        public int getTypeId() {
            return 2;
        }

        @Override
        public void write(ObjectDataOutput out, Greatest best) throws IOException {
            out.writeLong(best.value);
            out.writeInt(best.rows.size());
            for (List<Long> row : best.rows) {
                out.writeObject(new ArrayList<>(row)); // Hazelcast has a serializer for this kind of list
            }
        }

        @Override
        public Greatest read(ObjectDataInput in) throws IOException {
            Greatest best = new Greatest();
            best.value = in.readLong();
            for (int n = in.readInt(); n > 0; n--) {
                best.rows.add(in.readObject());
            }
            return best;
        }
    }
}
