package io.holdfast.types;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonPropertyOrder;
import java.io.Serializable;
import java.util.List;
import java.util.stream.Collectors;

/** A fixed number of values, in the public fields f0, f1 and so on. Tuples with equal fields are equal. */
@JsonFormat(shape = JsonFormat.Shape.ARRAY)
@JsonPropertyOrder(alphabetic = true)
public abstract class Tuple implements Serializable {
    Tuple() {}

    abstract List<Object> fields();

    /** Returns a tuple of 2 to 4 nulls. */
    public static Tuple newInstance(int arity) {
        return switch (arity) {
            case 2 -> new Tuple2<>();
            case 3 -> new Tuple3<>();
            case 4 -> new Tuple4<>();
            default -> throw new IllegalArgumentException("tuples have 2 to 4 fields, not " + arity + ": use a record");
        };
    }

    /** Returns the number of fields. */
    @JsonIgnore
    public int getArity() {
        return fields().size();
    }

    /** Returns the field at a zero-based position. */
    @SuppressWarnings("unchecked")
    public <T> T getField(int position) {
        return (T) fields().get(position);
    }

    /** Sets the field at a zero-based position. */
    public void setField(Object value, int position) {
        Fields.set(this, Fields.at(position), value);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Tuple tuple && fields().equals(tuple.fields());
    }

    @Override
    public int hashCode() {
        return fields().hashCode();
    }

    @Override
    public String toString() {
        return fields().stream().map(String::valueOf).collect(Collectors.joining(",", "(", ")"));
    }
}
