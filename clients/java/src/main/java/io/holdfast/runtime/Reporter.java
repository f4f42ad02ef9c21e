package io.holdfast.runtime;

import io.holdfast.simple.v1.Log;
import io.holdfast.simple.v1.Report;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.*;
import java.util.function.Consumer;

/**
 * Samples the tasks of one stream, and answers the node's requests for reports. The reporter runs in its own thread, because
 * gauges are user code.
 */
final class Reporter {
    /** The sampling interval. It is a prime number, so that sampling does not fall into step with timers in user code. */
    private static final int SAMPLE_EVERY_MS = 23;

    /** The probes, keyed by instance number. */
    final Map<Integer, Probe> probes = new ConcurrentHashMap<>();
    private final BlockingQueue<Log> logLines;
    private final ScheduledExecutorService thread;
    private long sampled = System.nanoTime();

    Reporter(Session session) {
        logLines = session.graph.logLines;
        thread = new ScheduledThreadPoolExecutor(1, session.threads("holdfast-reporter"), new ThreadPoolExecutor.DiscardPolicy());
        thread.scheduleWithFixedDelay(this::sample, SAMPLE_EVERY_MS, SAMPLE_EVERY_MS, TimeUnit.MILLISECONDS);
    }

    private void sample() {
        long elapsed = System.nanoTime() - sampled;
        sampled += elapsed;
        probes.values().forEach(probe -> probe.charge(elapsed));
    }

    /** Sends one message per instance, so that no message is too large. It sends another message with the log lines. */
    void report(Consumer<Report.Builder> send) {
        thread.execute(() -> {
            List<Log> lines = new ArrayList<>();
            logLines.drainTo(lines);
            send.accept(Report.newBuilder().addAllLogLines(lines));
            probes.forEach((instance, probe) -> send.accept(Report.newBuilder().addAllFunctions(probe.report(instance))));
        });
    }

    void close() {
        thread.shutdownNow();
    }
}
