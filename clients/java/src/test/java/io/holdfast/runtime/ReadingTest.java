package io.holdfast.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.holdfast.connectors.Change;
import io.holdfast.kafka.DeserializationSchema;
import io.holdfast.kafka.JsonDeserializationSchema;
import io.holdfast.kafka.RowDeserializationSchema;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.util.*;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;

/** The rules of reading that all readers share: clients/conformance/reading.json. */
class ReadingTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    record Place(@JsonProperty("zip_code") Long zipCode) {}

    @JsonIgnoreProperties(ignoreUnknown = true)
    record Sale(long id, @JsonProperty("amount_cents") Long amountCents, Double ratio, BigDecimal price, Boolean paid, String note,
            @JsonProperty("ship_to") Place shipTo, List<Place> stops) {}

    private static JsonNode table() throws IOException {
        return JSON.readTree(Path.of("..", "conformance", "reading.json").toFile());
    }

    private static byte[] bytes(String json) {
        return json.replace('\'', '"').getBytes(UTF_8);
    }

    @TestFactory
    List<DynamicTest> readersFollowTheTable() throws IOException {
        List<DynamicTest> tests = new ArrayList<>();
        for (JsonNode one : table().get("cases")) {
            String name = one.get("name").asText();
            tests.add(DynamicTest.dynamicTest(name, () -> check(one, new JsonDeserializationSchema<>(Sale.class))));
            if (!name.equals("text after the object")) { // the nodes refuse it
                tests.add(DynamicTest.dynamicTest(name + ", with a format", () -> check(one, new RowDeserializationSchema<>(Sale.class))));
            }
        }
        return tests;
    }

    @Test
    void readersTellFieldsApart() throws IOException {
        for (JsonNode series : table().get("series")) {
            for (DeserializationSchema<Sale> schema : List.<DeserializationSchema<Sale>>of(
                    new JsonDeserializationSchema<>(Sale.class), new RowDeserializationSchema<>(Sale.class))) {
                for (int i = 0; i < series.get("json").size(); i++) {
                    check(JSON.valueToTree(Map.of("json", series.get("json").get(i), "gives", series.get("gives").get(i))), schema);
                }
            }
        }
    }

    private static void check(JsonNode one, DeserializationSchema<Sale> schema) {
        Set<String> got = new TreeSet<>();
        try {
            Sale sale = schema.deserialize(one.get("json").isNull() ? null : one.get("json").asText().getBytes(UTF_8));
            if (sale == null) {
                got.addAll(List.of("left", "out"));
            } else {
                addPaths(got, "", JSON.readTree(Rows.write(sale)));
            }
        } catch (IOException e) {
            got.add("fails");
        }
        String want = one.path("except").path("java").asText(one.get("gives").asText());
        want = one.path("except").path("java's " + schema.getClass().getSimpleName()).asText(want);
        assertEquals(new TreeSet<>(List.of(want.split(" "))), got);
        for (JsonNode name : one.path("near")) {
            assertTrue(Warnings.given().stream().anyMatch(text -> text.contains(name.toString())), () -> "no warning names " + name);
        }
    }

    private static void addPaths(Set<String> all, String path, JsonNode value) {
        value.properties().forEach(field -> addPaths(all, path + "." + field.getKey(), field.getValue()));
        for (int i = 0; value.isArray() && i < value.size(); i++) {
            addPaths(all, path + "." + i, value.get(i));
        }
        if (value.isValueNode() && !value.isNull()) {
            all.add(path.substring(1) + "=" + value.asText());
        }
    }

    @Test
    void longIntegersAreExactWithoutAType() throws IOException {
        for (JsonNode one : table().get("untyped")) {
            byte[] json = one.get("json").asText().getBytes(UTF_8);
            assertEquals(one.get("id").asText(), new JsonDeserializationSchema<>(Map.class).deserialize(json).get("id").toString());
            assertEquals(one.get("id").asText(), new RowDeserializationSchema<>(Map.class).deserialize(json).get("id").toString());
        }
    }

    @Test
    void theFastReaderLeavesOtherSpellingsToTheSchema() throws IOException {
        record Order(long oCustkey) {}

        TypeInformation<Order> type = Types.POJO(Order.class);
        byte[] unknown = bytes("{'oCustkey':1,'other':2}");
        byte[] respelled = bytes("{'o_custkey':3}");
        assertEquals(new Order(1), type.decodeRecord(unknown));
        assertEquals(new Order(1), type.originals().decode(unknown, 0, unknown.length).value());
        assertNull(type.originals().decode(respelled, 0, respelled.length));
        assertEquals(new Order(3), type.decodeRecord(respelled));
    }

    static class Basket {
        @JsonAlias("sum")
        long cents;
        int bags = 1;
        @JsonInclude(JsonInclude.Include.NON_DEFAULT)
        double tip;
        boolean paid = true;
        List<Basket> inner;
    }

    @Test
    void anAbsentNumberFailsUnlessItHasADefault() throws IOException {
        for (var schema : List.of(new JsonDeserializationSchema<>(Basket.class), new RowDeserializationSchema<>(Basket.class))) {
            for (String whole : List.of("{'cents':0}", "{'sum':0}", "{'Cents':0,'inner':[{'cents':0}]}")) {
                assertEquals(1, schema.deserialize(bytes(whole)).bags);
            }
            for (String lacking : List.of("{'bags':2}", "{'cents':1,'inner':[{'cents':0},{}]}")) {
                String refusal = assertThrows(IOException.class, () -> schema.deserialize(bytes(lacking))).getMessage();
                assertTrue(refusal.contains("cents is absent"), refusal);
            }
        }
    }

    @Test
    void anAbsentBooleanFails() throws IOException {
        record Bill(long id, boolean paid) {}
        for (var schema : List.of(new JsonDeserializationSchema<>(Bill.class), new RowDeserializationSchema<>(Bill.class))) {
            assertEquals(new Bill(1, false), schema.deserialize(bytes("{'id':1,'paid':false}")));
            assertThrows(IOException.class, () -> schema.deserialize(bytes("{'id':1}")));
        }
    }

    @Test
    void theRowsOfAChangeMatchNames() throws IOException {
        record User(long userId, String fullName, @JsonAlias("mail") String address) {}

        Change<User> change = RowDeserializationSchema.ofChanges(User.class)
                .deserialize(bytes("{'op':'u','before':{'user_id':1},'after':{'user_id':1,'full_name':'Zoe','mail':'z'}}"));
        assertEquals(new User(1, null, null), change.before());
        assertEquals(new User(1, "Zoe", "z"), change.after());
        assertFalse(change.absent().contains("fullName"));
    }

    @Test
    void aFieldWithoutASimilarNameIsReportedAfterTheFirstRecords() throws IOException {
        record Renamed(String customer) {}

        JsonDeserializationSchema<Renamed> schema = new JsonDeserializationSchema<>(Renamed.class);
        for (int i = 0; i < 1000; i++) {
            schema.deserialize(bytes("{'buyer':'Zoe'}"));
        }
        assertTrue(Warnings.given().stream().anyMatch(text -> text.contains("\"customer\" for Renamed, but they have [\"buyer\"]")));
    }
}
