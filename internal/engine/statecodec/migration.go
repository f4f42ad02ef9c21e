package statecodec

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Migration converts values of an older version of a state's type to T.
type Migration[T any] struct {
	from    *holdfastv1.MigratedType
	convert func(b []byte) (T, error)
	err     error // set if the older type cannot be stored as state
}

// MigrateFrom returns a migration for values that were stored as the given version, when the type was Old.
func MigrateFrom[Old, T any](version uint32, convert func(old Old) (T, error)) Migration[T] {
	c, err := checked[Old](comparison{})
	m := Migration[T]{from: &holdfastv1.MigratedType{TypeVersion: version, Type: c.Name}, err: err}
	m.convert = func(b []byte) (v T, err error) {
		old, err := c.Decode(b)
		if err != nil {
			return v, err
		}
		return convert(old)
	}
	return m
}

// Versioned returns the codec of a declared state, which fails to encode a value that would not come back equal. If there are migrations,
// each stored value starts with its version (docs/internals/protocol.md, 5.12).
func Versioned[T any](version uint32, migrations []Migration[T]) (Codec[T], error) {
	plain, err := checked[T](comparison{})
	if err != nil || len(migrations) == 0 {
		return plain, err
	}
	c, older := plain, map[uint32]Migration[T]{}
	for _, m := range migrations {
		from := m.from.GetTypeVersion()
		switch {
		case m.convert == nil:
			return c, fmt.Errorf("a migration must be created with MigrateFrom")
		case m.err != nil:
			return c, fmt.Errorf("the migration from version %d: %w", from, m.err)
		case from >= version:
			return c, fmt.Errorf("the migration from version %d needs a higher TypeVersion, got %d", from, version)
		case older[from].convert != nil:
			return c, fmt.Errorf("there are two migrations from version %d", from)
		}
		older[from] = m
		c.Migrates = append(c.Migrates, m.from)
	}
	c.Encode = func(dst []byte, v T) ([]byte, error) { return plain.Encode(statevalue.AppendVersion(dst, version), v) }
	c.Decode = func(b []byte) (v T, err error) {
		from, b, err := statevalue.Version(b)
		if err != nil {
			return v, err
		}
		if from == version {
			return plain.Decode(b)
		}
		m := older[from]
		if m.convert == nil {
			return v, fmt.Errorf("the stored value has version %d of its type, but there is no migration from that version; add one with MigrateFrom", from)
		}
		if v, err = m.convert(b); err != nil {
			return v, fmt.Errorf("migrate from version %d: %w", from, err)
		}
		return v, nil
	}
	return c, nil
}
