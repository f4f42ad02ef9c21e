package io.holdfast.kafka;

import io.holdfast.connectors.Change;
import io.holdfast.runtime.ChangeRows;
import io.holdfast.runtime.Rows;
import io.holdfast.types.TypeHint;
import io.holdfast.types.TypeInformation;
import java.io.IOException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;

/** For a source that has a format, reads the rows as records, POJOs, maps or {@link Change changes}. It skips tombstones. */
public final class RowDeserializationSchema<T> implements DeserializationSchema<T> {
    private final Type type;
    private final TypeInformation<T> rows;

    public RowDeserializationSchema(Class<T> type) {
        this((Type) type);
    }

    public RowDeserializationSchema(TypeHint<T> hint) {
        this(((ParameterizedType) hint.getClass().getGenericSuperclass()).getActualTypeArguments()[0]);
    }

    /** Returns the schema for changes of rows of the given class. */
    public static <R> RowDeserializationSchema<Change<R>> ofChanges(Class<R> type) {
        return new RowDeserializationSchema<>(ChangeRows.typeOf(type));
    }

    private RowDeserializationSchema(Type type) {
        this.type = type;
        rows = Rows.of(type);
    }

    @Override
    public T deserialize(byte[] row) throws IOException {
        return rows.decode(row);
    }

    @Override
    public TypeInformation<T> getProducedType() {
        return TypeInformation.ofType(ChangeRows.isChange(type) ? Object.class : type);
    }

    /** Returns the type that rows are read as. */
    public Type getRowType() {
        return type;
    }
}
