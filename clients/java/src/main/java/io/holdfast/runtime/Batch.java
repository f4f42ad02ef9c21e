package io.holdfast.runtime;

import io.holdfast.kafka.ConsumerRecord;
import io.holdfast.kafka.Header;
import io.holdfast.simple.v1.Call;
import io.holdfast.simple.v1.Records;
import io.holdfast.time.Revision;
import io.holdfast.time.TimeWindow;
import io.holdfast.types.TypeInformation;
import io.holdfast.types.Types;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.*;

/** The records of a call, and the position of the current record. */
public final class Batch {
    /** The character that replaces bytes that are not valid UTF-8. */
    private static final char REPLACEMENT = 0xFFFD;
    /** A shorter prefix would not be worth its two numbers. */
    private static final int LEAST_PREFIX = 32;

    final Call call;
    final Records records;
    final ColumnReader values;
    final ColumnReader keys;
    int index;
    /** The index of the current key among the keys of the call, or -1 if there is none. */
    int key = -1;
    long timestamp = Long.MIN_VALUE;
    /** The current value, if it is a string that encodes back to exactly the bytes that it was read from. Otherwise null. */
    String text;
    /** The source's record from which the current record derives, or null if that is not known. */
    Original original;
    /** The number of bytes that further prefixes of the answer may have. */
    private int prefixRoom = 16 << 20;
    private final ColumnReader recordKeys;
    private final ColumnReader rights;
    private final ColumnReader revisions;
    private final ColumnReader topics;
    private final ColumnReader headers;

    Batch(Call call) {
        this.call = call;
        records = call.getRecords();
        values = new ColumnReader(records.getValues());
        keys = new ColumnReader(call.getKeys());
        recordKeys = new ColumnReader(records.getKeys());
        rights = new ColumnReader(records.getRights());
        revisions = new ColumnReader(records.getRevisions());
        topics = new ColumnReader(records.getTopics());
        headers = new ColumnReader(records.getHeaders());
    }

    void moveTo(int row) {
        index = row;
        original = null;
        key = row < call.getKeyIndexesCount() ? call.getKeyIndexes(row) : -1;
        timestamp = row < records.getTimestampsCount() ? records.getTimestamps(row) : Long.MIN_VALUE;
    }

    Object value(TypeInformation<?> type) throws IOException {
        Object value = values.get(index, type);
        text = type == Types.STRING && value instanceof String read && read.indexOf(REPLACEMENT) < 0 ? read : null;
        return value;
    }

    /** Returns how many of the first bytes of a value of state need not be sent, because a record begins with them (rule S34). */
    int takePrefix(int row, byte[] value) {
        try {
            int length = value == null || value.length < LEAST_PREFIX ? 0 : values.commonPrefix(row, value);
            if (length < LEAST_PREFIX || length > prefixRoom) {
                return 0;
            }
            prefixRoom -= length;
            return length;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    int key() {
        if (key < 0) {
            throw new IllegalStateException("there is no current key: keyed state and timers need a value or timer after keyBy");
        }
        return key;
    }

    /** Returns the key of a window's result. */
    public <K> K recordKey(TypeInformation<K> type) throws IOException {
        return recordKeys.get(index, type);
    }

    /** Returns the right side of a pair. For the fold of a window, returns the window's accumulator so far. */
    public <T> T right(TypeInformation<T> type) throws IOException {
        return rights.get(index, type.asExact());
    }

    /** Returns the window of a result. */
    public TimeWindow window() {
        return new TimeWindow(records.getWindowStarts(index), records.getWindowEnds(index));
    }

    /** Returns the revision of a window's result, or null for a first result. */
    public Revision revision() {
        try {
            byte[] bytes = revisions.get(index, Types.BYTES);
            List<TimeWindow> sessions = new ArrayList<>();
            for (int at = 0; bytes != null && at < bytes.length; at += 2 * Long.BYTES) {
                sessions.add(new TimeWindow(Types.LONG.decode(bytes, at, Long.BYTES), Types.LONG.decode(bytes, at + Long.BYTES,
                        Long.BYTES)));
            }
            return bytes == null ? null : new Revision(List.copyOf(sessions));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the current record of a Kafka source, with {@code value} as its value. */
    public ConsumerRecord<byte[], byte[]> consumerRecord(byte[] value) throws IOException {
        List<byte[]> parts = Objects.requireNonNullElse(headers.get(index, Port.BYTES_LIST), List.of());
        List<Header> all = new ArrayList<>();
        for (int i = 0; i < parts.size(); i += 2) {
            all.add(new Header(Types.STRING.decode(parts.get(i)), parts.get(i + 1)));
        }
        return new ConsumerRecord<>(topics.get(index, Types.STRING), records.getPartitions(index), records.getOffsets(index),
                timestamp, recordKey(Types.BYTES), value, all);
    }
}
