package io.holdfast.kafka;

import java.util.List;

/**
 * A record to write. If the topic is null, the sink's first topic is used. If the partition is null, the key determines the
 * partition. If the timestamp is null, the value's timestamp is used.
 */
public record ProducerRecord<K, V>(String topic, Integer partition, Long timestamp, K key, V value, List<Header> headers) {
    public ProducerRecord(String topic, K key, V value) {
        this(topic, null, null, key, value, List.of());
    }

    public ProducerRecord(String topic, V value) {
        this(topic, null, value);
    }
}
