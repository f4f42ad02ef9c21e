package io.holdfast.runtime;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ByteArraySerializer;
import com.fasterxml.jackson.databind.ser.std.ByteBufferSerializer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Base64;

/** Writes bytes in base64, with the escape that lets a sink distinguish them from text (rule S25). */
final class RowBytes extends SimpleModule {
    static final RowBytes MODULE = new RowBytes();

    private RowBytes() {
        addSerializer(byte[].class, new ByteArraySerializer() {
            @Override
            public void serialize(byte[] value, JsonGenerator out, SerializerProvider provider) throws IOException {
                write(value, out);
            }
        });
        addSerializer(ByteBuffer.class, new ByteBufferSerializer() {
            @Override
            public void serialize(ByteBuffer value, JsonGenerator out, SerializerProvider provider) throws IOException {
                byte[] remaining = new byte[value.remaining()];
                value.duplicate().get(remaining);
                write(remaining, out);
            }
        });
    }

    private static void write(byte[] value, JsonGenerator out) throws IOException {
        String text = Base64.getEncoder().encodeToString(value);
        out.writeRawValue(text.isEmpty() ? "\"\"" : "\"\\u00" + Integer.toHexString(text.charAt(0)) + text.substring(1) + '"');
    }
}
