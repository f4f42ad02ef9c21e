package io.holdfast.runtime;

import io.holdfast.functions.*;
import io.holdfast.kafka.Header;
import io.holdfast.kafka.ProducerRecord;
import io.holdfast.simple.v1.*;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;
import java.util.*;

/** An output of a step. The port encodes the values that a function emits, for the next step. */
final class Port {
    static final TypeInformation<List<byte[]>> BYTES_LIST = Types.BYTES.asList();
    /** The size of a value that is not sent, because a join has no use for it. */
    private static final int LEFT_OUT = -1;

    private final Task task;
    private final int output;
    private final TypeInformation<Object> type;
    private final TypeInformation<Object> keyType;
    private final KeySelector<Object, Object> selector;
    private final Partitioner<Object> partitioner;
    private final MapFunction<Object, Object> project;
    /** Null unless the port feeds a join. */
    private final JoinKeys.Side side;
    private final Records.Builder records = Records.newBuilder();
    private final Output.Builder causes = Output.newBuilder();
    private final ColumnWriter values = new ColumnWriter();
    private final ColumnWriter keys = new ColumnWriter();
    private final ColumnWriter topics = new ColumnWriter();
    private final ColumnWriter headers = new ColumnWriter();
    /**
     * The copier for values that can stay in the program instead of being sent to the node. It is null if the values must be
     * sent.
     */
    private final Copier copier;
    /** Set if the bytes of a source's record may stand for a value that equals the record. */
    private final boolean takesOriginals;
    private final Copier.Room room = new Copier.Room();
    private final KeyWatch watch = new KeyWatch();
    private int count;
    /**
     * The number of rows, counted from the first, whose value is identical to the input value. If all rows are unchanged, the
     * answer omits the values.
     */
    private int unchanged;
    private boolean ownTimestamps;

    @SuppressWarnings("unchecked")
    Port(Task task, Node.Link link) throws Exception {
        this.task = task;
        output = link.output();
        type = (TypeInformation<Object>) link.argument().type();
        keyType = (TypeInformation<Object>) link.routing().keyType();
        selector = Copies.of(link.routing().selector());
        partitioner = Copies.of(link.routing().custom());
        project = Copies.of(link.argument().project());
        side = link.argument().side();
        copier = type != null && project == null && task.open.getLocalOutputsList().contains(output) ? type.copier() : null;
        takesOriginals = link.onlyDecoded() && project == null;
    }

    boolean keepsValues() {
        return copier != null;
    }

    void add(Object value) throws Exception {
        int size = type == null /* for a sink of the nodes */ ? addForSink((ProducerRecord<?, ?>) value)
                : task.next != null ? passOn(value) : addValue(value);
        if (size == LEFT_OUT) {
            return;
        }
        if (task.batch.index != count || causes.getCausesCount() > 0) { // otherwise there is one row for each record so far
            while (causes.getCausesCount() < count) {
                causes.addCauses(causes.getCausesCount());
            }
            causes.addCauses(task.batch.index);
        }
        count++;
        task.grew(size);
    }

    /** Gives a value of a timestamp assigner to the next step, and adds a row without a value. */
    private int passOn(Object value) throws IOException {
        // A value that has gone from the decoder straight to the assigner is known to no other function.
        boolean fresh = task.stages.size() == 2 && task.batch.original != null && value == task.batch.original.value();
        Object own = fresh || value == null ? value : room.copy(copier, value);
        task.next.process(count, own != null ? own : type.decode(type.encode(value)));
        ownTimestamps = true;
        records.addTimestamps(task.batch.timestamp);
        unchanged++;
        return 0;
    }

    /**
     * Adds a value. Everything that can fail happens before the first column grows, because a function may catch the exception
     * and continue.
     */
    private int addValue(Object value) throws Exception {
        boolean kept = unchanged == count && value != null && value == task.batch.text && project == null && (Object) type == Types.STRING;
        Original original = task.batch.original;
        byte[] bytes = copier == null ? null : task.references.keep(value, copier, original);
        boolean ofSource = bytes == null && takesOriginals && original != null && original.encodes(value, type);
        if (bytes == null && !kept && !ofSource) {
            bytes = type.encode(project == null ? value : project.map(value));
        }
        Object key = selector == null ? null : selector.getKey(value);
        byte[] keyBytes = side == null ? encodeKey(key) : encodeJoinKey(key);
        if (keyBytes == JoinKeys.NULL && !side.outer()) {
            return LEFT_OUT;
        }
        if (value == null && side != null && !side.table()) {
            throw new NullPointerException("a value of a join is null, which stands for a missing match. Filter such values out");
        }
        long size = (kept ? task.batch.values.length(task.batch.index) : Task.size(bytes)) + Task.size(keyBytes);
        Task.checkSize(size + (ofSource ? original.size() : 0), Task.ROW_BYTES);
        if (partitioner != null) {
            int subtasks = task.open.getCustomParallelismOrDefault(output, 1);
            records.addPartitions(Objects.checkIndex(partitioner.partition(key, subtasks), subtasks));
        }
        if (task.declared.getAssignsTimestamps()) {
            ownTimestamps = true;
            records.addTimestamps(task.batch.timestamp);
        }
        if (kept) {
            unchanged++;
        } else if (ofSource) {
            values.addSourceValue();
        } else {
            for (int row = 0; row < unchanged; row++) {
                values.add(task.batch.values.get(causes.getCausesCount() > 0 ? causes.getCauses(row) : row, Types.BYTES));
            }
            unchanged = 0;
            values.add(bytes);
        }
        if (keyType != null) {
            keys.add(keyBytes);
        }
        return (int) size; // a value that stays in the program counts too, because it may have to be sent later
    }

    private byte[] encodeKey(Object key) throws Exception {
        if (selector != null) {
            Objects.requireNonNull(key, "a key is null. Let the key selector return a stand-in, such as \"\", "
                    + "or filter such records out; only joins take null");
        }
        if (keyType == null) {
            return null;
        }
        byte[] bytes = keyType.encode(key);
        watch.see(key, bytes);
        return bytes;
    }

    /** Returns the bytes of a key for a join. With Flink's semantics, null parts are equal to each other. */
    private byte[] encodeJoinKey(Object key) throws Exception {
        if (key == null || JoinKeys.hasNull(key) && !task.stages.get(0).modes().flink()) {
            return JoinKeys.NULL;
        }
        if (!(key instanceof String) && !keyType.name().equals("int64")) {
            side.keys().checkNumbers(key, keyType.name().equals("bytes"));
        }
        return encodeKey(key);
    }

    private int addForSink(ProducerRecord<?, ?> record) throws IOException {
        List<byte[]> parts = new ArrayList<>();
        for (Header header : record.headers()) {
            parts.addAll(Arrays.asList(Types.STRING.encode(header.key()), header.value()));
        }
        byte[] headerBytes = parts.isEmpty() ? null : BYTES_LIST.encode(parts);
        byte[] topic = Types.STRING.encode(record.topic());
        Task.checkSize(Task.size((byte[]) record.value()) + Task.size((byte[]) record.key()) + Task.size(headerBytes), Task.ROW_BYTES);
        ownTimestamps |= record.timestamp() != null;
        long inherited = task.batch.timestamp != Long.MIN_VALUE ? task.batch.timestamp : System.currentTimeMillis();
        records.addTimestamps(record.timestamp() != null ? record.timestamp() : inherited);
        records.addPartitions(record.partition() != null ? record.partition() : -1);
        return values.add((byte[]) record.value()) + keys.add((byte[]) record.key()) + topics.add(topic) + headers.add(headerBytes);
    }

    /** Moves the collected rows into an answer. */
    void take(Answer.Builder answer) {
        if (count == 0) {
            return;
        } else if (unchanged < count) {
            records.setValues(values.take());
        }
        records.setCount(count);
        keys.takeIfUsed(records::setKeys);
        topics.takeIfUsed(records::setTopics);
        headers.takeIfUsed(records::setHeaders);
        causes.setOutput(output).setRecords(ownTimestamps ? records : records.clearTimestamps());
        answer.addOutputs(causes);
        records.clear();
        causes.clear();
        count = 0;
        unchanged = 0;
        ownTimestamps = false;
    }
}
