import org.apache.flink.table.api.TableResult;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;

/** Runs a script in Flink SQL, at parallelism 2 and with mini-batches, until the process is killed. */
final class Script {
    private Script() {}

    /** The arguments are the backend, the directory for checkpoints, and the statements. */
    public static void main(String[] args) throws Exception {
        StreamTableEnvironment tables = StreamTableEnvironment.create(
                Engine.environment(args[0], args[1]).enableCheckpointing(1000).setParallelism(2));
        tables.getConfig()
                .set("table.exec.mini-batch.enabled", "true")
                .set("table.exec.mini-batch.allow-latency", "1 s")
                .set("table.exec.mini-batch.size", "50000")
                .set("table.optimizer.agg-phase-strategy", "TWO_PHASE");
        for (String statement : args[2].split(";")) {
            TableResult result = tables.executeSql(statement);
            result.await();
        }
    }
}
