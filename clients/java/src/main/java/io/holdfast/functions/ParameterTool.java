package io.holdfast.functions;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.*;

/** The arguments of a program by their names, as in Flink: {@code --topic orders --verbose}. */
public final class ParameterTool extends ExecutionConfig.GlobalJobParameters {
    /**
     * The placeholder value of an argument that is given without a value. Programs can see the placeholder, so it must be the
     * same as in Flink.
     */
    private static final String NO_VALUE = "__NO_VALUE_KEY";

    private final Map<String, String> values;

    private ParameterTool(Map<String, String> values) {
        this.values = Collections.unmodifiableMap(new HashMap<>(values));
    }

    /** Reads names that begin with one or two dashes, each with a value or without. A negative number is a value. */
    public static ParameterTool fromArgs(String[] args) {
        Map<String, String> values = new HashMap<>();
        for (int i = 0; i < args.length; i++) {
            String name = args[i].replaceFirst("^--?", "");
            if (name.isEmpty() || name.equals(args[i])) {
                throw new IllegalArgumentException("expected the name of an argument, such as --topic, but got \"" + args[i] + "\"");
            }
            boolean hasValue = i + 1 < args.length && (!args[i + 1].startsWith("-") || args[i + 1].matches("-\\.?\\d.*"));
            values.put(name, hasValue ? args[++i] : NO_VALUE);
        }
        return new ParameterTool(values);
    }

    public static ParameterTool fromMap(Map<String, String> values) {
        return new ParameterTool(values);
    }

    public static ParameterTool fromSystemProperties() {
        return of(System.getProperties());
    }

    public static ParameterTool fromPropertiesFile(String path) throws IOException {
        return fromPropertiesFile(new File(path));
    }

    public static ParameterTool fromPropertiesFile(File file) throws IOException {
        try (InputStream in = new FileInputStream(file)) {
            return fromPropertiesFile(in);
        }
    }

    public static ParameterTool fromPropertiesFile(InputStream in) throws IOException {
        Properties properties = new Properties();
        properties.load(in);
        return of(properties);
    }

    private static ParameterTool of(Properties properties) {
        Map<String, String> values = new HashMap<>();
        properties.stringPropertyNames().forEach(name -> values.put(name, properties.getProperty(name)));
        return new ParameterTool(values);
    }

    /** Returns the parameters of both tools. If both have a name, the other tool's value wins. */
    public ParameterTool mergeWith(ParameterTool other) {
        Map<String, String> both = new HashMap<>(values);
        both.putAll(other.values);
        return new ParameterTool(both);
    }

    public boolean has(String name) {
        return values.containsKey(name);
    }

    public int getNumberOfParameters() {
        return values.size();
    }

    /** Returns the value, or null if there is none. */
    public String get(String name) {
        return values.get(name);
    }

    public String get(String name, String otherwise) {
        return values.getOrDefault(name, otherwise);
    }

    /**
     * Returns the value, and throws if there is none. The getters for other types also throw, unless they are given a default.
     */
    public String getRequired(String name) {
        if (!has(name)) {
            throw new IllegalArgumentException("the parameter " + name + " is missing: pass --" + name + " VALUE");
        }
        return get(name);
    }

    public int getInt(String name) {
        return Integer.parseInt(getRequired(name));
    }

    public int getInt(String name, int otherwise) {
        return has(name) ? getInt(name) : otherwise;
    }

    public long getLong(String name) {
        return Long.parseLong(getRequired(name));
    }

    public long getLong(String name, long otherwise) {
        return has(name) ? getLong(name) : otherwise;
    }

    public float getFloat(String name) {
        return Float.parseFloat(getRequired(name));
    }

    public float getFloat(String name, float otherwise) {
        return has(name) ? getFloat(name) : otherwise;
    }

    public double getDouble(String name) {
        return Double.parseDouble(getRequired(name));
    }

    public double getDouble(String name, double otherwise) {
        return has(name) ? getDouble(name) : otherwise;
    }

    public boolean getBoolean(String name) {
        return Boolean.parseBoolean(getRequired(name));
    }

    public boolean getBoolean(String name, boolean otherwise) {
        return has(name) ? getBoolean(name) : otherwise;
    }

    public Properties getProperties() {
        Properties properties = new Properties();
        properties.putAll(values);
        return properties;
    }

    public Configuration getConfiguration() {
        Configuration configuration = new Configuration();
        values.forEach(configuration::setString);
        return configuration;
    }

    @Override
    public Map<String, String> toMap() {
        return values;
    }
}
