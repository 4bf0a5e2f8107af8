package askback.peers.jet;

import com.hazelcast.internal.util.HashUtil;
import com.hazelcast.jet.core.Partitioner;
import java.nio.ByteBuffer;

/**
 * The partition that Jet's default gives a Long, without the way through the serialization service. It must be the same
 * one, since a restore routes state by the default; the restart in each check would show a difference.
 */
final class ById implements Partitioner<Long> {
    @Override
    public int getPartition(Long id, int partitionCount) {
        byte[] bytes = ByteBuffer.allocate(Long.BYTES).putLong(id).array();
        return HashUtil.hashToIndex(HashUtil.MurmurHash3_x86_32(bytes, 0, bytes.length), partitionCount);
    }
}
