package io.holdfast;

import com.google.protobuf.ByteString;
import io.holdfast.runtime.QueryNodes;
import io.holdfast.simple.v1.QueryEntry;
import io.holdfast.simple.v1.QueryRequest;
import io.holdfast.simple.v1.QueryResponse;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.util.*;

/**
 * Reads one state from the newest completed checkpoint, so a failure never invalidates an answer. {@link QueryClient} creates the
 * query. A query is thread-safe, and its methods throw a {@link QueryException} if a node refuses the query or none answers in
 * time.
 */
public class StateQuery<K, V> {
    /**
     * The state of one key.
     *
     * @param value null if the key has none; the descriptor's default does not apply
     * @param checkpoint the id of the checkpoint that was read; 0 for live state, and before the first checkpoint of a new job
     */
    public record Entry<K, V>(K key, V value, long checkpoint) {
        public boolean found() {
            return value != null;
        }
    }

    /** A page of entries, and the token of the next page. The token is empty after the last page. */
    public record Page<K, V>(List<Entry<K, V>> entries, String next) {}

    final QueryNodes nodes;
    final QueryRequest request;
    final TypeInformation<K> keyType;
    private final TypeInformation.Decoder<V> decoder;

    StateQuery(QueryNodes nodes, QueryRequest request, TypeInformation<K> keyType, TypeInformation.Decoder<V> decoder) {
        this.nodes = nodes;
        this.request = request;
        this.keyType = keyType;
        this.decoder = decoder;
    }

    /** Returns a query for the working state, which is fresher but may be rolled back after a failure. */
    public StateQuery<K, V> live() {
        return new StateQuery<>(nodes, request.toBuilder().setLive(true).build(), keyType, decoder);
    }

    /** Returns the state of a key. */
    public Entry<K, V> get(K key) throws IOException {
        return getMany(Collections.singleton(key)).get(0);
    }

    /** Returns one entry for each of up to 10,000 keys, in order and from the same checkpoint. */
    public List<Entry<K, V>> getMany(Collection<? extends K> keys) throws IOException {
        QueryRequest.Builder asked = request.toBuilder();
        for (K key : keys) {
            asked.addKeys(encode(keyType, key));
        }
        return keys.isEmpty() ? List.of() : send(asked).entries();
    }

    /**
     * Returns up to {@code size} entries. Pass an empty token for the first page. A large list or map may continue on the next
     * page.
     */
    public Page<K, V> page(String token, int size) throws IOException {
        return send(request.toBuilder().setPageToken(token).setPageSize(size));
    }

    static <T> ByteString encode(TypeInformation<T> type, T key) throws IOException {
        return ByteString.copyFrom(type.encode(Objects.requireNonNull(key, "a key cannot be null")));
    }

    private Page<K, V> send(QueryRequest.Builder asked) throws IOException {
        QueryResponse answer = nodes.send(asked.setKeyType(keyType.name()).build());
        List<Entry<K, V>> entries = new ArrayList<>();
        for (QueryEntry entry : answer.getEntriesList()) {
            V value = entry.hasValue() ? decoder.decode(entry.getValue().toByteArray(), 0, entry.getValue().size()) : null;
            entries.add(new Entry<>(keyType.decode(entry.getKey().toByteArray()), value, answer.getCheckpointId()));
        }
        return new Page<>(entries, answer.getNextPageToken());
    }
}
