import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.apache.flink.api.common.JobID;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichFlatMapFunction;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.RecoveryClaimMode;
import org.apache.flink.core.fs.FileSystem;
import org.apache.flink.runtime.jobgraph.JobGraph;
import org.apache.flink.runtime.jobgraph.SavepointRestoreSettings;
import org.apache.flink.runtime.minicluster.MiniCluster;
import org.apache.flink.runtime.minicluster.MiniClusterConfiguration;
import org.apache.flink.runtime.state.KeyGroupRangeAssignment;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.Collector;

/** Flink's program in the benchmark of large state. Arguments: KEYS CHECKPOINT-DIRECTORY CONTROL-DIRECTORY S3-ENDPOINT. */
public final class LargeState {
  private static final int VALUE_BYTES = 1000;
  private static final int KEY_GROUPS = 120;
  private static final int PARALLELISM = 4;
  private static final AtomicLong PROCESSED = new AtomicLong();
  private static int[] order;

  private static String keyOf(long n) {
    return Long.toString(1_000_000_000L + n);
  }

  /** Returns the keys in the order in which each subtask stores them, with the subtasks taking turns. */
  private static int[] fillOrder(int keys) {
    long[] sorted = IntStream.range(0, keys)
        .mapToLong(n -> (long) KeyGroupRangeAssignment.assignToKeyGroup(keyOf(n), KEY_GROUPS) << 32 | n).sorted().toArray();
    int[][] subtasks = IntStream.range(0, PARALLELISM)
        .mapToObj(i -> Arrays.stream(sorted).filter(x -> (x >> 32) * PARALLELISM / KEY_GROUPS == i).mapToInt(x -> (int) x).toArray())
        .toArray(int[][]::new);
    int[] all = new int[keys];
    for (int i = 0, at = 0; at < keys; i++) {
      for (int[] own : subtasks) {
        if (i < own.length) {
          all[at++] = own[i];
        }
      }
    }
    return all;
  }

  /** Gets the number of a key to update, or its complement for a key to create. */
  private static final class Updater extends RichFlatMapFunction<Long, String> {
    private transient ValueState<byte[]> state;
    private transient boolean started;

    @Override
    public void open(OpenContext context) {
      state = getRuntimeContext().getState(new ValueStateDescriptor<>("value", byte[].class));
    }

    @Override
    public void flatMap(Long n, Collector<String> out) throws Exception {
      if (n >= 0) {
        byte[] old = state.value();
        if (old == null || old.length != VALUE_BYTES || ByteBuffer.wrap(old).getLong() != n) {
          report("WRONG", n);
        }
        if (!started) {
          started = true;
          report("FIRST", 0);
        }
      }
      ByteBuffer value = ByteBuffer.allocate(VALUE_BYTES).putLong(Math.max(n, ~n));
      while (value.position() < VALUE_BYTES / 2) {
        value.putLong(ThreadLocalRandom.current().nextLong());
      }
      PROCESSED.incrementAndGet();
      state.update(value.array());
    }
  }

  private static void report(String kind, long n) {
    System.out.println(kind + " " + System.currentTimeMillis() + " " + n);
  }

  private static JobGraph job(Configuration config, int parallelism) {
    StreamExecutionEnvironment env = new StreamExecutionEnvironment(config).setMaxParallelism(KEY_GROUPS).setParallelism(parallelism);
    env.fromSequence(0, Long.MAX_VALUE - 1).uid("source").setParallelism(1)
        .map(i -> i < order.length ? ~(long) order[i.intValue()] : ThreadLocalRandom.current().nextLong(order.length)).setParallelism(1)
        .keyBy(n -> keyOf(Math.max(n, ~n))).flatMap(new Updater()).uid("updater").print();
    return env.getStreamGraph().getJobGraph();
  }

  /** Replaces a job in the quickest way that Flink has: by claiming its newest incremental checkpoint. */
  private static JobID replace(MiniCluster cluster, JobID old, JobGraph next) throws Exception {
    cluster.cancelJob(old).get();
    cluster.requestJobResult(old).get();
    String path = cluster.getArchivedExecutionGraph(old).get().getCheckpointStatsSnapshot().getHistory()
        .getLatestCompletedCheckpoint().getExternalPath();
    next.setSavepointRestoreSettings(SavepointRestoreSettings.forPath(path, false, RecoveryClaimMode.CLAIM));
    return cluster.submitJob(next).get().getJobID();
  }

  private static Configuration configuration(String[] args) {
    return Configuration.fromMap(Map.ofEntries(
        Map.entry("state.backend.type", "rocksdb"),
        Map.entry("state.backend.rocksdb.use-bloom-filter", "true"),
        Map.entry("state.backend.rocksdb.use-ingest-db-restore-mode", "true"),
        Map.entry("execution.state-recovery.from-local", "true"),
        Map.entry("execution.checkpointing.incremental", "true"),
        Map.entry("execution.checkpointing.unaligned.enabled", "true"),
        Map.entry("execution.checkpointing.interval", "10 s"),
        Map.entry("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION"),
        Map.entry("execution.checkpointing.dir", args[1]),
        Map.entry("restart-strategy.type", "fixed-delay"),
        Map.entry("restart-strategy.fixed-delay.attempts", "5"),
        Map.entry("restart-strategy.fixed-delay.delay", "0 s"),
        Map.entry("taskmanager.memory.managed.size", "1 gb"),
        Map.entry("taskmanager.load-balance.mode", "SLOTS"),
        Map.entry("io.tmp.dirs", args[2]),
        Map.entry("rest.bind-address", "127.0.0.1"),
        Map.entry("rest.bind-port", "0"),
        Map.entry("jobmanager.bind-host", "127.0.0.1"),
        Map.entry("taskmanager.bind-host", "127.0.0.1"),
        Map.entry("taskmanager.host", "127.0.0.1"),
        Map.entry("s3.endpoint", args[3]),
        Map.entry("s3.path.style.access", "true"),
        Map.entry("s3.access-key", System.getenv("AWS_ACCESS_KEY_ID")),
        Map.entry("s3.secret-key", System.getenv("AWS_SECRET_ACCESS_KEY"))));
  }

  public static void main(String[] args) throws Exception {
    Thread.currentThread().setUncaughtExceptionHandler((thread, e) -> {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    });
    order = fillOrder(Integer.parseInt(args[0]));
    Configuration config = configuration(args);
    FileSystem.initialize(config, null);
    MiniCluster cluster = new MiniCluster(new MiniClusterConfiguration.Builder().setConfiguration(config)
        .setCommonBindAddress("127.0.0.1").setNumTaskManagers(3).setNumSlotsPerTaskManager(2).build());
    cluster.start();
    Executors.newSingleThreadScheduledExecutor().scheduleAtFixedRate(() -> {
      long n = PROCESSED.getAndSet(0);
      if (n > 0) {
        report("DONE", n);
      }
    }, 0, 20, TimeUnit.MILLISECONDS);
    JobID id = cluster.submitJob(job(config, PARALLELISM)).get().getJobID();
    while (!cluster.getJobStatus(id).get().isTerminalState()) {
      if (Files.deleteIfExists(Path.of(args[2], "checkpoint"))) {
        while (cluster.triggerCheckpoint(id).exceptionally(notRunningYet -> null).get() == null) {
          Thread.sleep(100);
        }
        report("CHECKPOINT", 0);
      } else if (Files.deleteIfExists(Path.of(args[2], "host"))) {
        cluster.terminateTaskManager(0).get();
        cluster.startTaskManager();
      } else if (Files.deleteIfExists(Path.of(args[2], "version"))) {
        id = replace(cluster, id, job(config, PARALLELISM));
      } else if (Files.deleteIfExists(Path.of(args[2], "rescale"))) {
        id = replace(cluster, id, job(config, 6));
      }
      Thread.sleep(100);
    }
    throw new IllegalStateException("the job has ended", cluster.requestJobResult(id).get().getSerializedThrowable().orElse(null));
  }
}
