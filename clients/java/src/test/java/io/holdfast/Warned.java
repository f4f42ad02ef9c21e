package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.holdfast.runtime.Warnings;
import java.util.List;
import java.util.stream.Stream;

/** Checks of the warnings that this process has logged. */
public final class Warned {
    private Warned() {}

    /** Asserts that one warning has all these parts. */
    public static void of(String... parts) {
        assertTrue(Warnings.given().stream().anyMatch(text -> Stream.of(parts).allMatch(text::contains)), Warnings.given().toString());
    }

    /** Asserts that no warning has this part. */
    public static void notOf(String part) {
        assertEquals(List.of(), Warnings.given().stream().filter(text -> text.contains(part)).toList());
    }
}
