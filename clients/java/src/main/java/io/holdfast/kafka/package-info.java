/** Kafka sources and sinks. The nodes read and write the topics; a program only converts between bytes and values. */
package io.holdfast.kafka;
