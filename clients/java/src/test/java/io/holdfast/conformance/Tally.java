package io.holdfast.conformance;

import io.holdfast.StreamExecutionEnvironment;
import io.holdfast.connectors.ConnectorSink;
import io.holdfast.connectors.ConnectorSource;
import io.holdfast.time.WatermarkStrategy;
import java.util.Map;

/** The job of integration/e2e/connectors/ledger_test.go: running totals, with a connector that the client does not know. */
public final class Tally {
    record Payment(long id, long account, long total) {}

    private Tally() {}

    public static void main(String[] args) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        String connector = System.getenv("CONNECTOR");
        ConnectorSource<Payment> from = ConnectorSource.of(connector, System.getenv("FROM"), Map.of("rows-per-poll", "7"), Payment.class);
        ConnectorSink<Payment> to = ConnectorSink.of(connector, System.getenv("TO"), Map.of("checkpoints-per-entry", "2"));
        env.fromSource(from, WatermarkStrategy.noWatermarks(), "payments").uid("payments").keyBy(Payment::account)
                .reduce((last, next) -> new Payment(next.id, next.account, last.total + next.total)).uid("add")
                .sinkTo(to).uid("totals");
        env.execute("tally");
    }
}
