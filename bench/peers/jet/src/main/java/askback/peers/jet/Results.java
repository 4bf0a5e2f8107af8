package askback.peers.jet;

import com.hazelcast.jet.core.AbstractProcessor;
import com.hazelcast.jet.core.Watermark;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;

/** The sink of a check. It takes lists of rows, keeps them as state, and at the end writes a line for each, as Flink does. */
final class Results extends AbstractProcessor {
    private final StringBuilder text = new StringBuilder();
    private final String file;

    Results(String file) {
        this.file = file;
    }

    @Override
    public boolean isCooperative() {
        return false;
    }

    @Override
    protected boolean tryProcess(int ordinal, Object rows) {
        for (Object row : (List<?>) rows) {
            text.append(((List<?>) row).stream().map(Object::toString).collect(Collectors.joining(",", "(", ")\n")));
        }
        return true;
    }

    @Override
    public boolean tryProcessWatermark(Watermark watermark) {
        return true;
    }

    @Override
    public boolean complete() {
        try {
            Files.writeString(Path.of(file), text, StandardCharsets.ISO_8859_1);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return true;
    }

    @Override
    public boolean saveToSnapshot() {
        return tryEmitToSnapshot(file, text.toString());
    }

    @Override
    protected void restoreFromSnapshot(Object key, Object saved) {
        text.append(saved);
    }
}
