package io.holdfast.functions;

import java.util.HashMap;
import java.util.Map;

/** A job's settings, stored under the keys that docs/reference/configuration.md lists. */
public class Configuration {
    private final Map<String, String> settings = new HashMap<>();

    /** Sets a key, such as {@code restart-strategy.type}. */
    public Configuration setString(String key, String value) {
        settings.put(key, value);
        return this;
    }

    /** What was set. */
    public Map<String, String> toMap() {
        return Map.copyOf(settings);
    }
}
