package io.holdfast.runtime;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.helpers.NOPLogger;

/**
 * Warns about anything that makes a result differ from what the program's author expects. Each text is logged once per process.
 */
public final class Warnings {
    private static final Set<String> GIVEN = ConcurrentHashMap.newKeySet();

    private Warnings() {}

    /** Logs a text once. The text must not contain record values, or the number of remembered texts would have no limit. */
    public static void once(String text) {
        if (!GIVEN.add(text)) {
            return;
        }
        Logger log = LoggerFactory.getLogger("io.holdfast");
        if (log instanceof NOPLogger) { // the program has no logging library
            System.err.println("WARN io.holdfast - " + text);
        }
        log.warn("{}", text);
    }

    /** Returns the texts that were logged so far. */
    public static Set<String> given() {
        return Set.copyOf(GIVEN);
    }
}
