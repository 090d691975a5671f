// A remote store for Apache Kafka that accepts every segment and keeps none: enough for Kafka to delete its local copies.
import java.io.InputStream;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.server.log.remote.storage.*;

public class Discard implements RemoteStorageManager {
    public Optional<RemoteLogSegmentMetadata.CustomMetadata> copyLogSegmentData(RemoteLogSegmentMetadata m, LogSegmentData d) {
        return Optional.empty();
    }
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata m, int from) { return InputStream.nullInputStream(); }
    public InputStream fetchLogSegment(RemoteLogSegmentMetadata m, int from, int to) { return InputStream.nullInputStream(); }
    public InputStream fetchIndex(RemoteLogSegmentMetadata m, IndexType t) { return InputStream.nullInputStream(); }
    public void deleteLogSegmentData(RemoteLogSegmentMetadata m) { }
    public void configure(Map<String, ?> configs) { }
    public void close() { }
}
