package askback.peers.jet;

import askback.peers.Feed;
import askback.peers.Meter;
import com.hazelcast.jet.core.AbstractProcessor;
import com.hazelcast.jet.core.BroadcastKey;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Semaphore;

/** A share of the feed as a cooperative source, with its position in each snapshot. */
abstract class Source extends AbstractProcessor {
    private static final int AT_ONCE = 8192; // indices at most, before the thread goes to the next processor

    // Processors' suppliers are serialised when a job is submitted, which the input had better not be.
    static Feed feed;

    // A source that was not restored stops at this index, and releases a permit.
    static volatile long pauseAt = Long.MAX_VALUE;
    static final Semaphore paused = new Semaphore(0);

    private final Queue<Object> refused = new ArrayDeque<>(); // by a full outbox; all are of the index before next
    private long pause = pauseAt;
    private boolean pausing;
    private long next;
    int source;
    int sources;

    /** Emits what comes of an index of the feed. */
    abstract void read(long index);

    final void emit(Object item) {
        if (!refused.isEmpty() || !tryEmit(0, item)) {
            refused.add(item);
        }
    }

    @Override
    protected void init(Context context) {
        source = context.globalProcessorIndex();
        sources = context.totalParallelism();
        next = source;
    }

    @Override
    public boolean complete() {
        if (!flush()) {
            return false;
        }
        for (int i = 0; i < AT_ONCE && refused.isEmpty() && next < pause; i++, next += sources) {
            if (feed.ended(next)) {
                return true;
            }
            read(next);
        }
        if (next >= pause && !pausing) {
            pausing = true;
            paused.release();
        }
        return false;
    }

    final boolean flush() {
        while (!refused.isEmpty() && tryEmit(0, refused.peek())) {
            refused.remove();
        }
        return refused.isEmpty();
    }

    @Override
    public boolean saveToSnapshot() {
        return flush() && tryEmitToSnapshot(BroadcastKey.broadcastKey(source), next);
    }

    @Override
    public boolean snapshotCommitFinish(boolean success) {
        if (success && source == 0) {
            Meter.snapshot();
        }
        return true;
    }

    @Override
    protected void restoreFromSnapshot(Object key, Object position) {
        if (((BroadcastKey<?>) key).key().equals(source)) {
            next = (Long) position;
            pause = Long.MAX_VALUE;
        }
    }
}
