package io.holdfast.conformance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.*;
import java.util.*;

/** A row of clients/conformance/rows.json. */
public record GoldenRow(int id, Boolean flag, Byte tiny, Short small, Integer medium, Long big, Float single, Double wide, BigDecimal price,
        BigDecimal amount, BigDecimal huge, String name, byte[] data, UUID uuid, LocalDate day, LocalTime clock, LocalDateTime local,
        Instant instant, List<String> tags, Map<String, Integer> counts, Nested nested) {
    static class Nested {
        String city;
        List<Integer[]> grid;
    }

    /** Returns the rows of the file. */
    public static JsonNode all() throws IOException {
        return new ObjectMapper().readTree(new File("../conformance/rows.json")).get("rows");
    }
}
