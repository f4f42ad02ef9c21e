/** Counters, gauges and histograms of a program's own functions, with Flink's names. */
package io.holdfast.metrics;
