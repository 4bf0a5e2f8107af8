package askback.peers.jet;

import com.hazelcast.jet.aggregate.AggregateOperation;
import com.hazelcast.jet.aggregate.AggregateOperation1;
import com.hazelcast.nio.ObjectDataInput;
import com.hazelcast.nio.ObjectDataOutput;
import com.hazelcast.nio.serialization.StreamSerializer;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** What a window of q8 knows of a person: the name if they came in it, and the reserves of their auctions. */
final class Seller {
    /** A person, or without a name one of their auctions. */
    record Part(Long id, String name, long reserve, long time) {}

    private static final long[] NONE = {};

    private String name;
    private long[] reserves = NONE;
    private int auctions;

    static AggregateOperation1<Part, Seller, Seller> joined() {
        return AggregateOperation.withCreate(Seller::new)
            .<Part>andAccumulate(Seller::add)
            .andCombine(Seller::combine)
            .andExport(seller -> new Seller().combine(seller))
            .andFinish(seller -> seller);
    }

    /** Returns seller, name and reserve for each auction, or null if a side of the join is empty. */
    List<List<?>> rows(Long id) {
        if (name == null || auctions == 0) {
            return null;
        }
        List<List<?>> rows = new ArrayList<>(auctions);
        for (int i = 0; i < auctions; i++) {
            rows.add(List.of(id, name, reserves[i]));
        }
        return rows;
    }

    private void add(Part part) {
        if (part.name() != null) {
            name = part.name();
        } else {
            addReserve(part.reserve());
        }
    }

    private Seller combine(Seller other) {
        if (other.name != null) {
            name = other.name;
        }
        for (int i = 0; i < other.auctions; i++) {
            addReserve(other.reserves[i]);
        }
        return this;
    }

    private void addReserve(long reserve) {
        if (auctions == reserves.length) {
            reserves = Arrays.copyOf(reserves, 2 * auctions + 2);
        }
        reserves[auctions++] = reserve;
    }

    public static final class Serializer implements StreamSerializer<Seller> {
        @Override
        public int getTypeId() {
            return 3;
        }

        @Override
        public void write(ObjectDataOutput out, Seller seller) throws IOException {
            out.writeString(seller.name);
            out.writeLongArray(Arrays.copyOf(seller.reserves, seller.auctions));
        }

        @Override
        public Seller read(ObjectDataInput in) throws IOException {
            Seller seller = new Seller();
            seller.name = in.readString();
            seller.reserves = in.readLongArray();
            seller.auctions = seller.reserves.length;
            return seller;
        }
    }
}
