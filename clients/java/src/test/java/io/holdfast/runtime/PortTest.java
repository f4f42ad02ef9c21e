package io.holdfast.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.*;

import io.holdfast.functions.FlatMapFunction;
import io.holdfast.simple.v1.*;
import io.holdfast.types.Types;
import java.util.*;
import org.junit.jupiter.api.Test;

/** A text that a function emits as it came is not sent back to the node. */
class PortTest {
    /** Emits a text unless it begins with -, twice if with +, and in capitals if with ^. */
    private static final FlatMapFunction<String, String> FUNCTION = (text, out) -> {
        for (int n = text.startsWith("-") ? 0 : text.startsWith("+") ? 2 : 1; n > 0; n--) {
            out.collect(text.startsWith("^") ? text.toUpperCase(Locale.ROOT) : text);
        }
    };

    @Test
    void unchangedTextsAreLeftOut() throws Exception {
        Output output = outputs(List.of(bytes("a"), bytes("-b"), bytes("+ü"))).get(0);
        assertFalse(output.getRecords().hasValues());
        assertEquals(List.of(0, 2, 2), output.getCausesList());
        assertEquals(List.of(), outputs(List.of(bytes("a"), bytes(""))).get(0).getCausesList());
    }

    @Test
    void bytesThatAreNoTextGoOnAsTheFunctionSawThem() throws Exception {
        assertEquals(List.of("0:61", "1:efbfbd"), emitted(List.of(bytes("a"), new byte[] {(byte) 0xff})));
    }

    @Test
    void theNodeGetsWhatWasEmitted() throws Exception {
        Random random = new Random(1);
        for (int round = 0; round < 300; round++) {
            List<byte[]> values = new ArrayList<>();
            List<String> expected = new ArrayList<>();
            int size = round % 30 == 0 ? 200_000 : 3; // answers in several messages too
            for (int row = 0, rows = random.nextInt(20); row < rows; row++) {
                String text = "aaaaaa-+^".charAt(random.nextInt(9)) + "x".repeat(random.nextInt(size)) + row;
                values.add(bytes(text));
                int cause = row;
                FUNCTION.flatMap(text, out -> expected.add(cause + ":" + HexFormat.of().formatHex(bytes(out))));
            }
            assertTrue(expected.equals(emitted(values)), "round " + round);
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Reads the answer as a node does: the cause and the bytes of each record. */
    private static List<String> emitted(List<byte[]> values) throws Exception {
        List<String> rows = new ArrayList<>();
        for (Output output : outputs(values)) {
            ColumnReader sent = new ColumnReader(output.getRecords().getValues());
            for (int row = 0; row < output.getRecords().getCount(); row++) {
                int cause = output.getCausesCount() > 0 ? output.getCauses(row) : row;
                byte[] value = output.getRecords().hasValues() ? sent.get(row, Types.BYTES) : values.get(cause);
                rows.add(cause + ":" + HexFormat.of().formatHex(value));
            }
        }
        return rows;
    }

    private static List<Output> outputs(List<byte[]> values) throws Exception {
        Node.Logic<FlatMapFunction<String, String>, String, String> logic = FlatMapFunction::flatMap;
        List<Output> outputs = new ArrayList<>();
        Graph graph = new Graph(() -> new Modes(false, false, false), null);
        graph.detached(Types.STRING, Types.STRING, FUNCTION, logic);
        graph.compile();
        Task task = new Task(graph.head(0), Open.getDefaultInstance(), new References(),
                answer -> outputs.addAll(answer.getOutputsList()));
        task.handle(Call.newBuilder().setKind(CallKind.CALL_KIND_OPEN).build());
        ColumnWriter column = new ColumnWriter();
        values.forEach(column::add);
        task.handle(Call.newBuilder().setKind(CallKind.CALL_KIND_RECORDS)
                .setRecords(Records.newBuilder().setCount(values.size()).setValues(column.take())).build());
        return outputs;
    }
}
