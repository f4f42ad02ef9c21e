package io.holdfast.runtime;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.math.BigDecimal;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Equal keys share their state, or their record fails. */
class KeysTest {
    private static void join(boolean tagged, Object... numbers) throws IllegalAccessException {
        JoinKeys keys = new JoinKeys();
        for (Object number : numbers) {
            keys.checkNumbers(List.of("a", number), tagged);
        }
    }

    private static Object[] decimals(String... texts) {
        return Stream.of(texts).map(BigDecimal::new).toArray();
    }

    @Test
    void aJoinTakesNumbersThatHaveOneForm() throws IllegalAccessException {
        join(false, 1, 2L, 2.5);
        join(true, 1.0, 2.5);
        join(false, decimals("1.50", "1.25", "3.00"));
        join(false, decimals("1.5", "1.25", "30"));
    }

    @Test
    void aJoinRefusesNumbersThatWouldMissTheirEquals() {
        String refusal = assertThrows(IllegalArgumentException.class, () -> join(false, 1, 2.5, 1.0)).getMessage();
        assertTrue(refusal.contains("of the types Integer and Double"), refusal);
        assertThrows(IllegalArgumentException.class, () -> join(true, 1, 1L));
        assertThrows(IllegalArgumentException.class, () -> join(false, decimals("1.25", "1.5", "1.50")));
    }
}
