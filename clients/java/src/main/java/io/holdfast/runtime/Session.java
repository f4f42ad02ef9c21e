package io.holdfast.runtime;

import com.sun.net.httpserver.HttpServer;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.holdfast.simple.v1.*;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs a plan on one stream after another, until a node says that the program must end. */
public final class Session {
    private static final Logger LOG = LoggerFactory.getLogger("io.holdfast");
    private static final End STOPPED = End.newBuilder().setExitStatus(1).setReason("STOPPED")
            .setMessage("the program was stopped; its job waits for another process").build();

    final Graph graph;
    final Endpoint endpoint;
    List<Delivery> deliveries = List.of();
    private final ClassLoader classLoader = Thread.currentThread().getContextClassLoader();
    private final Map<String, String> environment;
    private final CountDownLatch stopped = new CountDownLatch(1);
    private volatile Heartbeat newest = Heartbeat.getDefaultInstance();
    private volatile Connection connection;

    public Session(Graph graph, Map<String, String> environment) {
        this.graph = graph;
        this.environment = environment;
        endpoint = new Endpoint(environment);
    }

    /** Gives a join the kind of step that a node refuses if it would ignore the join's options. */
    private static Step refusedByOlderNodes(Step step) {
        if (step.getJoin().getWaitsForTable()) {
            return step.toBuilder().setWaitingJoin(step.getJoin()).build();
        }
        return step.getJoin().getRightOuter() ? step.toBuilder().setOuterJoin(step.getJoin()).build() : step;
    }

    /** Completes the plan from the graph and the environment, and runs it. */
    public End run(Plan.Builder plan) throws Exception {
        for (Step step : graph.compile()) {
            plan.addSteps(refusedByOlderNodes(step));
        }
        plan.setClient("holdfast-java " + Program.VERSION).setRelease(Program.release());
        plan.setHost(Program.host()).setPid((int) ProcessHandle.current().pid()).setReports(true);
        environment.forEach((name, value) -> {
            if (name.startsWith("HOLDFAST_") && !name.equals("HOLDFAST_TOKEN") && !name.startsWith("HOLDFAST_SECRET_")) {
                plan.putEnvironment(name, value);
            }
        });
        if (!variable("HOLDFAST_CONFIG").isEmpty()) {
            plan.setConfigFile(Files.readString(Path.of(variable("HOLDFAST_CONFIG"))));
        }
        if (plan.build().getSerializedSize() > Task.ROW_BYTES) {
            throw new IllegalArgumentException("the plan has more than " + Task.ROW_BYTES + " bytes: fromData is meant for small inputs");
        }
        HttpServer probe = openProbe(variable("HOLDFAST_READY_ADDRESS"));
        showReady(false);
        deliveries = graph.committedSinks().stream().map(sink -> new Delivery(sink, this)).toList();
        Pulse pulse = new Pulse(variable(Pulse.VARIABLE));
        try {
            return rounds(plan);
        } finally {
            pulse.close();
            deliveries.forEach(Delivery::close);
            showReady(false);
            if (probe != null) {
                probe.stop(0);
            }
        }
    }

    private End rounds(Plan.Builder plan) throws Exception {
        boolean complained = false;
        for (long pause = 0; !stopped.await(pause, TimeUnit.MILLISECONDS); pause = Math.min(Math.max(2 * pause, 50), 1_000)) {
            for (String address : endpoint.addresses) {
                End end = stream(address, plan.setTicket(newest.getTicket()).build());
                if (end != null || stopped.getCount() == 0) {
                    return end != null ? end : STOPPED;
                }
                if (connection.greeted) {
                    LOG.warn("the stream to {} has ended, and the job restarts from its checkpoint: {}", address, connection.broken);
                    complained = false;
                    pause = 0;
                    if (endpoint.addresses.iterator().next().startsWith("unix:")) {
                        break; // every stream starts at the local node
                    }
                }
            }
            if (!complained && !connection.greeted) {
                LOG.warn("{}no node answers at {}, trying again: {}", variable("HOLDFAST_ADDRESS").isEmpty()
                        ? "HOLDFAST_ADDRESS is not set, and " : "", endpoint.addresses, connection.broken);
                complained = true;
            }
        }
        return STOPPED;
    }

    private End stream(String address, Plan plan) throws Exception {
        Metadata headers = endpoint.headers(address);
        ManagedChannel channel = endpoint.connect(address);
        try {
            connection = new Connection(this, channel, address, headers, plan);
            if (stopped.getCount() == 0) {
                connection.stop();
            }
            return connection.await();
        } finally {
            channel.shutdownNow();
        }
    }

    /** Ends {@link #run} in an orderly way. Any thread may call this method. */
    public void stop() {
        stopped.countDown();
        if (connection != null) {
            connection.stop();
        }
    }

    /** Returns a factory of threads for the program's code. */
    ThreadFactory threads(String name) {
        return work -> {
            Thread thread = new Thread(work, name);
            thread.setContextClassLoader(classLoader);
            thread.setDaemon(true);
            return thread;
        };
    }

    void heard(Heartbeat heartbeat) {
        if (heartbeat.getReady() != newest.getReady()) {
            showReady(heartbeat.getReady());
        }
        newest = heartbeat;
        endpoint.addresses.addAll(heartbeat.getAddressesList());
    }

    static void log(Log line) {
        switch (line.getLevel()) {
            case "ERROR" -> LOG.error("{}", line.getText());
            case "WARN" -> LOG.warn("{}", line.getText());
            default -> LOG.info("{}", line.getText());
        }
    }

    private String variable(String name) {
        return environment.getOrDefault(name, "");
    }

    private void showReady(boolean ready) {
        String file = variable("HOLDFAST_READY_FILE");
        if (file.isEmpty()) {
            return;
        }
        Path path = Path.of(file);
        try {
            // The readiness file is always empty, so anything else at its path belongs to somebody else.
            if (Files.exists(path, LinkOption.NOFOLLOW_LINKS)
                    && (!Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS) || Files.size(path) > 0)) {
                LOG.warn(
                        "HOLDFAST_READY_FILE: {} exists and is not an empty file, so Holdfast did not create it;"
                                + " name another path",
                        file);
            } else if (ready) {
                Files.writeString(path, "");
            } else {
                Files.deleteIfExists(path);
            }
        } catch (IOException e) {
            LOG.warn("HOLDFAST_READY_FILE cannot be changed: {}", e.toString());
        }
    }

    private HttpServer openProbe(String address) throws IOException {
        if (address.isEmpty()) {
            return null;
        } else if (!address.matches(".*:\\d{1,5}")) {
            throw new IllegalArgumentException("HOLDFAST_READY_ADDRESS must be host:port or :port, but is " + address);
        }
        String host = address.substring(0, address.lastIndexOf(':'));
        int port = Integer.parseInt(address.substring(host.length() + 1));
        HttpServer server = HttpServer.create(host.isEmpty() ? new InetSocketAddress(port) : new InetSocketAddress(host, port), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(newest.getReady() ? 200 : 503, -1);
            exchange.close();
        });
        server.start();
        return server;
    }
}
