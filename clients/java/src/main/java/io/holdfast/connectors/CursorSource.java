package io.holdfast.connectors;

import io.holdfast.functions.Function;
import io.holdfast.functions.Source;
import io.holdfast.types.TypeInformation;
import java.time.Duration;
import java.util.List;

/**
 * A source of your own. It is exactly-once if reading from a cursor again returns what follows that cursor. To open and close a
 * connection, also extend {@link io.holdfast.functions.AbstractRichFunction}. docs/guides/own-connectors.md has the rules.
 */
@FunctionalInterface
public interface CursorSource<T> extends Source<T, Object, Object>, Function {
    /**
     * Returns the values after {@code cursor}, which is empty at first. The page should hold at most about {@code limit} values.
     * An exception restarts the job from its last checkpoint.
     */
    Page<T> read(String split, String cursor, int limit) throws Exception;

    /**
     * Returns the names of 1 to 1,000 splits, such as shards. Each split has its own cursor. This method is called on a separate
     * copy of the source.
     */
    default List<String> splits() throws Exception {
        return List.of("all");
    }

    /** Returns how often to look for new splits. With zero, the source looks once, and ends when all splits have ended. */
    default Duration discoveryInterval() {
        return Duration.ZERO;
    }

    /** Returns the type of the stream. */
    default TypeInformation<T> getProducedType() {
        return TypeInformation.ofType(Object.class);
    }
}
