package io.holdfast.kafka;

/** The guarantee that readers of a sink's topic get after a failure. Every level except NONE needs checkpoints. */
public enum DeliveryGuarantee { NONE, AT_LEAST_ONCE, EXACTLY_ONCE }
