package io.holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.holdfast.connectors.Change;
import io.holdfast.connectors.Change.Op;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Streams of changes through filters. */
class ChangesTest {
    @Test
    void aFilterKeepsTheMatchingRowsUnlessTheChangesAreEvents() throws Exception {
        try (StreamTest test = new StreamTest()) {
            StreamTest.Input<Change<Boolean>> tasks = test.input();
            List<Op> open = test.output(tasks.stream().filter(Change::after).map(Change::op));
            List<Op> events = test.output(tasks.stream().asEvents().rebalance().filter(c -> c.op() == Op.CREATE).map(Change::op));
            List<Boolean> versions = test.output(tasks.stream().filter(c -> c.after() != null).map(Change::after));
            List<Op> guarded = test.output(tasks.stream().filter(c -> c.after() != null && c.after()).map(Change::op));
            List<Change<Boolean>> rows = test.output(tasks.stream().filter(c -> c.after() != null && c.after()));
            List<Change<Boolean>> kept = test.output(tasks.stream().filter(c -> c.after() != null).filter(c -> c.op() != Op.DELETE));
            List<Change<Boolean>> deletes = test.output(tasks.stream().filter(c -> c.op() == Op.DELETE));
            tasks.send(new Change<>(Op.CREATE, null, null, false, null, null));
            tasks.send(Change.upsert(true));
            tasks.send(Change.upsert(false));
            tasks.send(Change.delete(false));
            assertEquals(List.of(Op.UPDATE, Op.DELETE, Op.DELETE), open);
            assertEquals(List.of(Op.CREATE), events);
            assertEquals(List.of(false, true, false), versions);
            assertEquals(List.of(Op.UPDATE), guarded);
            assertEquals(open, rows.stream().map(Change::op).toList());
            assertEquals(List.of(Op.CREATE, Op.UPDATE, Op.UPDATE), kept.stream().map(Change::op).toList());
            assertEquals(List.of(Change.delete(false)), deletes);
        }
    }
}
