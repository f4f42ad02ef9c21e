"""Collects totals, notices, samples, times of functions and log lines for heartbeats."""
