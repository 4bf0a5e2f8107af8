package askback.peers.jet;

import askback.peers.Auctions.Event;
import askback.peers.Meter;
import com.hazelcast.jet.core.Watermark;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Function;

/**
 * The source of Nexmark. It emits what a query needs of each event, and a watermark when a frame of its windows ends.
 * Events are counted here, since few results come of them.
 *
 * <p>Jet does not align sources. At full speed they drift apart in event time, and all windows between them stay
 * open. So a source that is ahead waits.
 */
final class Events extends Source {
    private static final long AHEAD = 60_000; // milliseconds of event time
    private static final AtomicLongArray watermarks = new AtomicLongArray(64); // by source

    private final long frame;
    private final Function<Event, Object> needed; // null: nothing
    private Meter.Output counted;
    private long watermark;

    Events(long frame, Function<Event, Object> needed) {
        this.frame = frame;
        this.needed = needed;
    }

    @Override
    protected void init(Context context) {
        super.init(context);
        counted = Meter.output(source);
        watermarks.set(source, 0);
    }

    @Override
    public boolean complete() {
        return flush() && !ahead() && super.complete();
    }

    private boolean ahead() {
        for (int other = 0; other < sources; other++) {
            if (watermark - watermarks.get(other) > AHEAD) {
                return true;
            }
        }
        return false;
    }

    @Override
    void read(long index) {
        Event e = feed.event(index);
        if (e.time >= watermark + frame) {
            watermark = e.time - e.time % frame;
            watermarks.set(source, watermark);
            emit(new Watermark(watermark));
        }
        Object item = needed.apply(e);
        if (item != null) {
            emit(item);
        }
        counted.tuple();
    }
}
