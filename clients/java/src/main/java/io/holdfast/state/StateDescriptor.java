package io.holdfast.state;

import io.holdfast.simple.v1.StateKind;
import io.holdfast.types.TypeInformation;

/** Declares a state. The job identifies the state by its name and the operator's uid. */
public abstract class StateDescriptor<T> {
    final io.holdfast.simple.v1.State.Builder declaration;
    private final TypeInformation<T> type;

    StateDescriptor(String name, StateKind kind, TypeInformation<T> type) {
        this.declaration = io.holdfast.simple.v1.State.newBuilder().setName(name).setKind(kind).setType(type.name())
                .setSchema(type.schema());
        this.type = type;
    }

    /** Lets values expire. Elements of a list and entries of a map expire individually. */
    public synchronized void enableTimeToLive(StateTtlConfig ttl) {
        declaration.clearTtlRefreshOnRead().clearTtlReturnExpired().mergeFrom(ttl.declaration);
    }

    /** Returns the state's declaration for a plan. */
    public synchronized io.holdfast.simple.v1.State toProto() {
        return declaration.build();
    }

    /** Returns the type of the value, of the elements of a list, or of the values of a map. */
    public TypeInformation<T> getType() {
        return type;
    }
}
