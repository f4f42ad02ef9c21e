package io.holdfast.types;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.util.Arrays;

/**
 * The bytes of JSON that {@link QuickJson} reads or writes. It handles only the usual forms, and throws {@link #UNUSUAL} for all
 * others.
 */
final class JsonText {
    /** Signals that Jackson must handle this value. The value may or may not be valid. */
    static final class Unusual extends RuntimeException {
        private Unusual() {
            super(null, null, false, false);
        }
    }

    /** The name of a member in quotes and its colon, as words. {@code lastMask} selects the bytes of the last word that count. */
    record Label(long[] words, long lastMask, int length) {
        static Label of(byte[] name) {
            int length = name.length + 1;
            long[] words = new long[(length + Long.BYTES - 1) / Long.BYTES];
            byte[] padded = Arrays.copyOf(name, words.length * Long.BYTES);
            padded[name.length] = ':';
            Arrays.setAll(words, i -> (long) WORD.get(padded, i * Long.BYTES));
            return new Label(words, -1L >>> Byte.SIZE * (padded.length - length), length);
        }
    }

    static final Unusual UNUSUAL = new Unusual();
    private static final VarHandle WORD = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);
    private static final long EACH = 0x0101010101010101L;
    /**
     * Limits on the nesting depth, and on the size of names and strings. JSON that exceeds these limits is left to Jackson, whose
     * own limits are far higher.
     */
    private static final int DEPTH = 32;
    private static final int NAME_BYTES = 256;
    private static final int TEXT_BYTES = 1 << 20;
    /** A long holds any number with this many digits, and a double holds any number with {@code EXACT_DIGITS} digits. */
    private static final int LONG_DIGITS = 18;
    private static final int EXACT_DIGITS = 15;
    private static final double[] POWERS = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15};
    private static final byte[] NULL = "null".getBytes(UTF_8);
    private static final byte[] TRUE = "true".getBytes(UTF_8);
    private static final byte[] FALSE = "false".getBytes(UTF_8);
    private static final char REPLACEMENT = 0xFFFD;

    /** What the JSON said about the object or list that was read last. */
    Object content;
    /** Set once a member has been skipped. */
    boolean skipped;
    /** Set once an object has lacked a primitive number that is 0 by default. */
    boolean lacksNumber;
    private byte[] data;
    private int at;
    private final int end;
    private int depth;
    /** Accumulates the digits of the number that is being read. */
    private long digits;

    /** Creates an instance that reads JSON. */
    JsonText(byte[] data, int at, int length) {
        this.data = data;
        this.at = at;
        end = at + length;
    }

    /** Creates an instance that writes JSON. */
    JsonText(int capacity) {
        this(new byte[capacity], 0, 0);
    }

    static void require(boolean usual) {
        if (!usual) {
            throw UNUSUAL;
        }
    }

    /** Skips white space, and returns the next byte without consuming it. Returns 0 at the end. */
    private byte peek() {
        return at < end && data[at] > ' ' ? data[at] : peekAfterSpace();
    }

    private byte peekAfterSpace() {
        for (; at < end; at++) {
            byte b = data[at];
            if (b > ' ' || b != ' ' && b != '\n' && b != '\r' && b != '\t') {
                return b;
            }
        }
        return 0;
    }

    boolean isAtEnd() {
        peek();
        return at == end;
    }

    /** Consumes the next character if it equals {@code c}. */
    boolean take(char c) {
        if (peek() != c) {
            return false;
        }
        at++;
        return true;
    }

    /** Consumes these bytes if they come next. */
    boolean take(byte[] expected) {
        if (peek() != expected[0] || expected.length > end - at) {
            return false;
        }
        for (int i = 1; i < expected.length; i++) {
            if (data[at + i] != expected[i]) {
                return false;
            }
        }
        at += expected.length;
        return true;
    }

    /** Consumes the label if it comes next, without white space. It may also decline near the end of the array. */
    boolean take(Label label) {
        long[] words = label.words;
        int last = words.length - 1;
        if (label.length > end - at || words.length * Long.BYTES > data.length - at) {
            return false;
        }
        long difference = ((long) WORD.get(data, at + last * Long.BYTES) ^ words[last]) & label.lastMask;
        for (int i = 0; i < last; i++) {
            difference |= (long) WORD.get(data, at + i * Long.BYTES) ^ words[i];
        }
        at += difference == 0 ? label.length : 0;
        return difference == 0;
    }

    boolean takeNull() {
        return take(NULL);
    }

    /** Consumes the opening bracket of an object or an array, and reports whether a member follows. */
    boolean begin(char open, char close) {
        require(take(open) && ++depth <= DEPTH);
        return !ends(close);
    }

    /** Consumes the separator after a member, and reports whether another member follows. */
    boolean more(char close) {
        if (take(',')) {
            return true;
        }
        require(ends(close));
        return false;
    }

    private boolean ends(char close) {
        boolean ends = take(close);
        depth -= ends ? 1 : 0;
        return ends;
    }

    boolean readBoolean() {
        if (take(TRUE)) {
            return true;
        }
        require(take(FALSE));
        return false;
    }

    /** Reads a long. The code that reads the next token rejects any fraction or exponent that follows. */
    long readLong() {
        if (end - at >= 2 * Long.BYTES && data[at] > '0' && data[at] <= '9') { // most numbers take one or two words
            long first = (long) WORD.get(data, at);
            int count = countDigits(first);
            if (count < Long.BYTES) {
                at += count;
                digits = valueOf(first, count);
                return digits;
            }
            long second = (long) WORD.get(data, at + Long.BYTES);
            count = countDigits(second);
            if (count > 0 && count < Long.BYTES) {
                at += Long.BYTES + count;
                digits = valueOf(first, Long.BYTES) * (long) POWERS[count] + valueOf(second, count);
                return digits;
            }
        }
        return readAnyLong();
    }

    /** Returns the number of digits with which a word begins. */
    private static int countDigits(long word) {
        long values = word ^ '0' * EACH;
        return Long.numberOfTrailingZeros((values | (values & 0x7f * EACH) + 0x76 * EACH) & 0x80 * EACH) / Byte.SIZE;
    }

    /** Returns the value of the first 1 to 8 digits of a word. Each step joins neighbouring groups of digits. */
    private static long valueOf(long word, int count) {
        long groups = (word & 0x0f * EACH) << Long.SIZE - Byte.SIZE * count;
        groups = groups * (10 * (1L << 8) + 1) >>> 8 & 0x00ff00ff00ff00ffL;
        groups = groups * (100 * (1L << 16) + 1) >>> 16 & 0x0000ffff0000ffffL;
        return groups * (10000 * (1L << 32) + 1) >>> 32;
    }

    private long readAnyLong() {
        boolean negative = take('-');
        digits = 0;
        int count = readDigits();
        require(count == 1 || data[at - count] != '0');
        return negative ? -digits : digits;
    }

    private int readDigits() {
        int from = at;
        int i = from;
        long sum = digits;
        for (byte[] text = data; i < end && text[i] >= '0' && text[i] <= '9'; i++) {
            sum = 10 * sum + text[i] - '0';
        }
        at = i;
        digits = sum;
        require(at > from && at - from <= LONG_DIGITS);
        return at - from;
    }

    double readDouble() {
        boolean negative = peek() == '-';
        int from = at;
        readLong();
        int decimals = 0;
        if (at < end && data[at] == '.') {
            at++;
            decimals = readDigits();
        }
        require(digits != 0 || !negative); // Jackson reads -0 and -0.0 differently
        if (at < end && (data[at] == 'e' || data[at] == 'E')) {
            at += at + 1 < end && (data[at + 1] == '-' || data[at + 1] == '+') ? 2 : 1;
            readDigits();
        } else if (at - from <= EXACT_DIGITS) { // both numbers are exact, so their quotient is rounded correctly
            return (negative ? -digits : digits) / POWERS[decimals];
        }
        return Double.parseDouble(new String(data, from, at - from, ISO_8859_1));
    }

    String readString() {
        require(take('"'));
        int from = at;
        skipAscii();
        boolean ascii = data[at] == '"';
        for (; data[at] != '"'; skipAscii()) {
            require(data[at++] < 0);
        }
        require(at - from < TEXT_BYTES);
        String text = new String(data, from, at++ - from, ascii ? ISO_8859_1 : UTF_8);
        require(ascii || text.indexOf(REPLACEMENT) < 0);
        return text;
    }

    /** Moves to the next quote, backslash, control character or byte that is not ASCII, eight bytes at a time. */
    private void skipAscii() {
        int i = at;
        for (; i <= end - Long.BYTES; i += Long.BYTES) {
            long word = (long) WORD.get(data, i);
            long special = (word | word - ' ' * EACH | (word ^ '"' * EACH) - EACH | (word ^ '\\' * EACH) - EACH) & 0x80 * EACH;
            if (special != 0) {
                at = i + Long.numberOfTrailingZeros(special) / Byte.SIZE;
                return;
            }
        }
        at = i;
        while (at < end && data[at] >= ' ' && data[at] != '"' && data[at] != '\\') {
            at++;
        }
        require(at < end);
    }

    /** Checks and skips the name and the value of a member. */
    void skipMember() {
        skipped = true;
        require(readString().length() < NAME_BYTES && take(':'));
        skipValue();
    }

    private void skipValue() {
        switch (peek()) {
            case '"' -> readString();
            case 't', 'f' -> readBoolean();
            case 'n' -> require(takeNull());
            case '{' -> {
                for (boolean more = begin('{', '}'); more; more = more('}')) {
                    skipMember();
                }
            }
            case '[' -> {
                for (boolean more = begin('[', ']'); more; more = more(']')) {
                    skipValue();
                }
            }
            default -> readDouble();
        }
    }

    byte[] written() {
        return Arrays.copyOf(data, at);
    }

    private void reserve(int bytes) {
        if (bytes > data.length - at) {
            require(at < 16 * TEXT_BYTES);
            data = Arrays.copyOf(data, 2 * (at + bytes));
        }
    }

    void write(char c) {
        reserve(1);
        data[at++] = (byte) c;
    }

    void write(byte[] bytes) {
        reserve(bytes.length);
        System.arraycopy(bytes, 0, data, at, bytes.length);
        at += bytes.length;
    }

    void writeBegin(char open) {
        require(++depth <= DEPTH);
        write(open);
    }

    void writeEnd(char close) {
        depth--;
        write(close);
    }

    void writeNull() {
        write(NULL);
    }

    void writeBoolean(boolean value) {
        write(value ? TRUE : FALSE);
    }

    void writeLong(long number) {
        reserve(LONG_DIGITS + 3);
        at = com.fasterxml.jackson.core.io.NumberOutput.outputLong(number, data, at);
    }

    void writeDouble(double number) {
        require(Double.isFinite(number));
        write(Double.toString(number).getBytes(ISO_8859_1));
    }

    void writeString(String text) {
        require(text.length() < TEXT_BYTES);
        write('"');
        int from = at;
        write(text.getBytes(UTF_8));
        write('"');
        boolean questionable = false;
        for (int i = from; i < at - 1; i++) {
            byte b = data[i];
            if (b <= '"' || b == '\\' || b == '?') {
                require(b < 0 || b == ' ' || b == '!' || b == '?');
                questionable |= b < 0 || b == '?';
            }
        }
        // Jackson escapes surrogates, and getBytes writes "?" for half of a pair.
        for (int i = 0; questionable && i < text.length(); i++) {
            require(!Character.isSurrogate(text.charAt(i)));
        }
    }
}
