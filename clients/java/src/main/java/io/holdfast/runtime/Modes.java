package io.holdfast.runtime;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * The settings of a job that the client must know before connecting, since these settings shape the plan or the calls of
 * functions.
 *
 * @param flink {@code pipeline.flink-semantics}
 * @param objectReuse {@code pipeline.object-reuse}
 * @param strictTime {@code pipeline.strict-time}, or {@code flink}
 */
public record Modes(boolean flink, boolean objectReuse, boolean strictTime) {
    /** Reads the settings as the nodes do: from the program, or else from the variables, or else from the configuration file. */
    public static Modes of(Map<String, String> settings, Map<String, String> variables) {
        boolean flink = isOn("flink-semantics", settings, variables);
        return new Modes(flink, isOn("object-reuse", settings, variables), flink || isOn("strict-time", settings, variables));
    }

    private static boolean isOn(String name, Map<String, String> settings, Map<String, String> variables) {
        String variable = "HOLDFAST_PIPELINE_" + name.toUpperCase(Locale.ROOT).replace('-', '_');
        String given = settings.getOrDefault("pipeline." + name, variables.getOrDefault(variable, ""));
        String file = variables.getOrDefault("HOLDFAST_CONFIG", "");
        if (!given.isEmpty() || file.isEmpty()) {
            return given.strip().matches("(?i)true|t|1");
        }
        try { // YAML has the key in one piece, or indented below "pipeline:"
            return Pattern.compile("(?m)^pipeline(\\.|:.*\\R(([ \\t#].*)?\\R)*?[ \\t]+)" + name + ":[ \\t]*[\"']?(?i:true)\\b")
                    .matcher(Files.readString(Path.of(file))).find();
        } catch (IOException e) {
            return false; // execute reports the file
        }
    }

    /**
     * Returns {@code inFlink} in a job with Flink's semantics, and {@code released} otherwise. {@code released} is the behaviour
     * of earlier releases. If {@code released} is chosen and differs from Flink's, the method logs {@code difference} as a
     * warning.
     */
    public <T> T choose(T released, T inFlink, String difference) {
        if (!flink && !released.equals(inFlink)) {
            Warnings.once(difference + ". Call env.enableFlinkSemantics() to get Flink's behaviour");
        }
        return flink ? inFlink : released;
    }
}
