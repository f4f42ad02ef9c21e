import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.api.common.JobID;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.annotation.DataTypeHint;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.table.data.StringData;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;
import org.apache.flink.table.functions.TableFunction;

/** Runs scripts in Flink SQL, one after the other. They share one cluster in one JVM, which thus stays warm. */
public final class Script {
    private static final int PARALLELISM = 2;
    private static final Map<String, String> SETTINGS = Map.of(
            // The process is stopped while another system has its turn.
            "heartbeat.timeout", "10 h",
            "slot.idle.timeout", "10 h",
            "resourcemanager.taskmanager-timeout", "10 h",
            "pekko.ask.timeout", "10 h",
            "classloader.check-leaked-classloader", "false",
            "metrics.reporter.counts.factory.class", RecordCounts.class.getName());

    private final String backend;
    private final String dir;
    private final String interval;
    private final MiniCluster cluster;
    private JobID job;

    private Script(String backend, String dir, String interval) throws Exception {
        this.backend = backend;
        this.dir = dir;
        this.interval = interval;
        cluster = new MiniCluster(new MiniClusterConfiguration.Builder()
                .setConfiguration(Configuration.fromMap(environment().getConfiguration().toMap()))
                .setNumSlotsPerTaskManager(PARALLELISM).build());
        cluster.start();
    }

    /**
     * The arguments are the backend, and the directory and interval of checkpoints. Each line of the input is a script, "checkpoint" or
     * "cancel". Its answer is "ok", with the numbers of records that the job has read and written.
     */
    public static void main(String[] args) {
        try (BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
            Script script = new Script(args[0], args[1], args[2]);
            for (String line = input.readLine(); line != null; line = input.readLine()) {
                switch (line) {
                    case "checkpoint" -> script.cluster.triggerCheckpoint(script.job).get();
                    case "cancel" -> script.cancel();
                    default -> script.start(line);
                }
                System.out.println("ok " + RecordCounts.of("Source: ") + " " + RecordCounts.of("Writer"));
            }
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private StreamExecutionEnvironment environment() {
        Configuration settings = Configuration.fromMap(SETTINGS);
        settings.setString("execution.checkpointing.interval", interval);
        return Engine.environment(backend, dir, settings).setParallelism(PARALLELISM);
    }

    private void start(String script) throws Exception {
        StreamExecutionEnvironment env = environment();
        StreamTableEnvironment tables = Engine.tables(env);
        SETTINGS.forEach(tables.getConfig()::set);
        tables.createTemporarySystemFunction("count_char", CountChar.class);
        tables.createTemporarySystemFunction("side_input", SideInput.class);
        int insert = script.lastIndexOf(';');
        for (String statement : script.substring(0, insert).split(";")) {
            tables.executeSql(statement);
        }
        tables.createStatementSet().addInsertSql(script.substring(insert + 1)).attachAsDataStream();
        job = cluster.submitJob(env.getStreamGraph().getJobGraph()).get().getJobID();
    }

    private void cancel() throws Exception {
        cluster.cancelJob(job); // a job that has failed refuses, and its result says why
        cluster.requestJobResult(job).get().getSerializedThrowable().ifPresent(Throwable::printStackTrace);
        // A job with large checkpoints frees its slots late, and the next one would fail for lack of them.
        for (int tries = 0; tries < 600 && cluster.requestClusterOverview().get().getNumSlotsAvailable() < PARALLELISM; tries++) {
            Thread.sleep(100);
        }
        System.gc(); // or the next job would pay for collecting this one's state
    }

    /** Counts an ASCII character in a text. */
    public static final class CountChar extends ScalarFunction {
        public long eval(@DataTypeHint("STRING") StringData text, @DataTypeHint("STRING") StringData character) {
            byte wanted = character.toBytes()[0];
            long count = 0;
            for (byte b : text.toBytes()) {
                count += b == wanted ? 1 : 0;
            }
            return count;
        }
    }

    /** Looks up a row of Nexmark's side input. */
    public static final class SideInput extends TableFunction<String> {
        private final Map<Long, String> labels = new HashMap<>();

        @Override
        public void open(FunctionContext context) {
            for (long id = 0; id < 10_000; id++) {
                labels.put(id, Long.toString(id));
            }
        }

        public void eval(Long id) {
            collect(labels.get(id));
        }
    }
}
