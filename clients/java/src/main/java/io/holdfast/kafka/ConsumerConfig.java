package io.holdfast.kafka;

/** The names of common properties of a source, as in Kafka's class of the same name. docs/reference/kafka.md has more. */
public final class ConsumerConfig {
    public static final String BOOTSTRAP_SERVERS_CONFIG = "bootstrap.servers";
    public static final String GROUP_ID_CONFIG = "group.id";
    public static final String CLIENT_ID_CONFIG = "client.id";
    public static final String AUTO_OFFSET_RESET_CONFIG = "auto.offset.reset";
    public static final String ENABLE_AUTO_COMMIT_CONFIG = "enable.auto.commit";
    public static final String ISOLATION_LEVEL_CONFIG = "isolation.level";
    public static final String FETCH_MAX_BYTES_CONFIG = "fetch.max.bytes";
    public static final String FETCH_MIN_BYTES_CONFIG = "fetch.min.bytes";
    public static final String MAX_PARTITION_FETCH_BYTES_CONFIG = "max.partition.fetch.bytes";

    private ConsumerConfig() {}
}
