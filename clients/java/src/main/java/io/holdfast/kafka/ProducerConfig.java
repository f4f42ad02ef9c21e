package io.holdfast.kafka;

/** The names of common properties of a sink, as in Kafka's class of the same name. docs/reference/kafka.md has more. */
public final class ProducerConfig {
    public static final String BOOTSTRAP_SERVERS_CONFIG = "bootstrap.servers";
    public static final String CLIENT_ID_CONFIG = "client.id";
    public static final String ACKS_CONFIG = "acks";
    public static final String BATCH_SIZE_CONFIG = "batch.size";
    public static final String LINGER_MS_CONFIG = "linger.ms";
    public static final String COMPRESSION_TYPE_CONFIG = "compression.type";
    public static final String MAX_REQUEST_SIZE_CONFIG = "max.request.size";
    public static final String ENABLE_IDEMPOTENCE_CONFIG = "enable.idempotence";
    public static final String TRANSACTION_TIMEOUT_CONFIG = "transaction.timeout.ms";

    private ProducerConfig() {}
}
