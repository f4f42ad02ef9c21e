package observed;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.holdfast.StreamTest;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MetricsTest {
    @Test
    void aTestReadsMetricsSinceTheLastRestart() throws Exception {
        try (StreamTest test = new StreamTest()) {
            StreamTest.Input<String> orders = test.input();
            test.output(orders.stream().map(new Observed.Enrich()));
            orders.send("a");
            orders.send("b");
            Map<String, Double> metrics = test.metrics();
            assertEquals(196, metrics.keySet().stream().filter(name -> name.startsWith("many.")).count());
            metrics.keySet().removeIf(name -> name.startsWith("many."));
            assertEquals(Map.of("orders", 2.0, "cache.eu.<size>\033", 1.5, "broken", Double.NaN, "amount.count", 3.0, "amount.sum", 515.0),
                    metrics);
            test.restart();
            assertEquals(0, test.metrics().get("orders"));
        }
    }
}
