package askback.peers.jet;

import askback.peers.Auctions.Event;
import com.hazelcast.function.FunctionEx;
import com.hazelcast.function.Functions;
import com.hazelcast.function.ToLongFunctionEx;
import com.hazelcast.jet.aggregate.AggregateOperation1;
import com.hazelcast.jet.aggregate.AggregateOperations;
import com.hazelcast.jet.core.DAG;
import com.hazelcast.jet.core.Edge;
import com.hazelcast.jet.core.SlidingWindowPolicy;
import com.hazelcast.jet.core.TimestampKind;
import com.hazelcast.jet.core.Vertex;
import com.hazelcast.jet.core.function.KeyedWindowResultFunction;
import com.hazelcast.jet.core.processor.Processors;
import java.util.List;

/** Nexmark's queries, with the results of those of package queries on the Go side. Each returns a vertex that emits lists of rows. */
final class Nexmark {
    private static final long WINDOW = 10_000;
    private static final long SLIDE = 2_000;
    private static final Long ALL = 0L; // the key of a window without keys

    private record Seen(long auction, long time) {}

    private record Count(long window, long auction, long bids) {}

    private record Bid(long auction, long bidder, long price, long time) {}

    private Nexmark() {}

    /** Window, auction and its bids. Jet's counting can deduct, so a slide adds one frame and takes one away. */
    static Vertex q5(DAG dag) {
        Vertex bids = events(dag, SLIDE, e -> e.bid == null ? null : new Seen(e.bid.auction, e.time));
        Vertex counts = window(dag, bids, SlidingWindowPolicy.slidingWinPolicy(WINDOW, SLIDE), Seen::auction, Seen::time,
            AggregateOperations.<Seen>counting(), (start, end, auction, n, early) -> new Count(start, auction, n));
        return window(dag, counts, SlidingWindowPolicy.tumblingWinPolicy(SLIDE), c -> ALL, c -> c.window() + WINDOW - 1,
            Greatest.<Count>by(Count::bids, c -> List.of(c.window(), c.auction(), c.bids())), (start, end, all, rows, early) -> rows);
    }

    /** Auction, bidder, price and time. */
    static Vertex q7(DAG dag) {
        Vertex bids = events(dag, WINDOW, e -> e.bid == null ? null : new Bid(e.bid.auction, e.bid.bidder, e.bid.price, e.time));
        return window(dag, bids, SlidingWindowPolicy.tumblingWinPolicy(WINDOW), b -> ALL, Bid::time,
            Greatest.<Bid>by(Bid::price, b -> List.of(b.auction(), b.bidder(), b.price(), b.time())), (start, end, all, rows, early) -> rows);
    }

    /** Seller, name and reserve. */
    static Vertex q8(DAG dag) {
        Vertex parts = events(dag, WINDOW, e -> {
            if (e.person != null) {
                return new Seller.Part(e.person.id, e.person.name, 0, e.time);
            }
            return e.auction == null ? null : new Seller.Part(e.auction.seller, null, e.auction.reserve, e.time);
        });
        return window(dag, parts, SlidingWindowPolicy.tumblingWinPolicy(WINDOW), Seller.Part::id, Seller.Part::time,
            Seller.joined(), (start, end, id, seller, early) -> seller.rows(id));
    }

    private static Vertex events(DAG dag, long frame, FunctionEx<Event, Object> needed) {
        return dag.newVertex("events", () -> new Events(frame, needed));
    }

    /** Aggregates in two stages. The first has an isolated edge, so that only a frame's accumulators travel by key. */
    private static <T, A, R> Vertex window(DAG dag, Vertex from, SlidingWindowPolicy policy, FunctionEx<T, Long> key,
            ToLongFunctionEx<T> time, AggregateOperation1<T, A, R> operation, KeyedWindowResultFunction<Long, R, Object> result) {
        Vertex accumulate = dag.newUniqueVertex("accumulate",
            Processors.accumulateByFrameP(List.of(key), List.of(time), TimestampKind.EVENT, policy, operation));
        Vertex combine = dag.newUniqueVertex("combine", Processors.combineToSlidingWindowP(policy, operation, result));
        dag.edge(Edge.between(from, accumulate).isolated());
        dag.edge(Edge.between(accumulate, combine).distributed().partitioned(Functions.<Long>entryKey(), new ById()));
        return combine;
    }
}
