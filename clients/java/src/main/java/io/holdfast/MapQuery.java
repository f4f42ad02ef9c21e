package io.holdfast;

import io.holdfast.runtime.QueryNodes;
import io.holdfast.simple.v1.QueryRequest;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;
import java.util.*;

/** A query that can also read single entries of maps. {@code M} is the type of the keys within a map. */
public final class MapQuery<K, M, V> extends StateQuery<K, Map<M, V>> {
    private final TypeInformation<M> mapKeys;
    private final TypeInformation<V> values;

    MapQuery(QueryNodes nodes, QueryRequest request, TypeInformation<K> keys, TypeInformation<M> mapKeys, TypeInformation<V> values) {
        super(nodes, request, keys, decoder(mapKeys, values));
        this.mapKeys = mapKeys;
        this.values = values;
    }

    /** Returns the decoder of a whole map. */
    static <M, V> TypeInformation.Decoder<Map<M, V>> decoder(TypeInformation<M> mapKeys, TypeInformation<V> values) {
        return (data, offset, length) -> {
            Map<M, V> map = new LinkedHashMap<>();
            for (Iterator<byte[]> parts = Types.BYTES.asList().decode(data, offset, length).iterator(); parts.hasNext();) {
                map.put(mapKeys.decode(parts.next()), values.decode(parts.next()));
            }
            return map;
        };
    }

    /** Returns a query for one entry of each key's map. The map may be of any size. */
    public StateQuery<K, V> entry(M mapKey) throws IOException {
        return new StateQuery<>(nodes, request.toBuilder().setMapKey(encode(mapKeys, mapKey)).build(), keyType, values::decode);
    }
}
