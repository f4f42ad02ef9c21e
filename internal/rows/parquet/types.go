package parquet

import (
	"github.com/parquet-go/parquet-go/deprecated"
	"github.com/parquet-go/parquet-go/format"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// Schema returns the columns of a file, with kinds that hold all their values. A nested column has the kind JSON.
func (f *Format) Schema(file rows.File) (all rows.Columns, err error) {
	r := &reader{file: file}
	defer file.Memory.Release()
	defer r.catch(&err)
	for _, n := range r.readFooter(f.Read).children {
		all = append(all, rows.Column{Name: n.name, Type: rows.Type{Kind: n.kind()}})
	}
	return all, nil
}

// physicalKinds has the kinds of columns without an annotation.
var physicalKinds = map[format.Type]rows.Kind{
	format.Boolean: rows.Boolean, format.Int32: rows.Int, format.Int64: rows.BigInt, format.Int96: rows.Instant,
	format.Float: rows.Float, format.Double: rows.Double, format.ByteArray: rows.Bytes, format.FixedLenByteArray: rows.Bytes,
}

func (n *node) kind() rows.Kind {
	e := n.element
	if n.children != nil || n.repeats() {
		return rows.JSON
	}
	if n.unit != 0 || e.ConvertedType.Valid && e.ConvertedType.V == deprecated.Interval {
		return rows.String
	}
	switch t := logicalType(e).(type) {
	case *format.StringType, *format.EnumType:
		return rows.String
	case *format.JsonType:
		return rows.JSON
	case *format.DecimalType:
		return rows.Decimal
	case *format.UUIDType:
		return rows.UUID
	case *format.Float16Type:
		return rows.Float
	case *format.DateType:
		return rows.Date
	case *format.TimeType:
		return rows.Time
	case *format.TimestampType:
		if t.IsAdjustedToUTC {
			return rows.Instant
		}
		return rows.Timestamp
	case *format.IntType:
		if !t.IsSigned && t.BitWidth == 64 {
			return rows.Decimal
		}
		if !t.IsSigned && t.BitWidth == 32 {
			return rows.BigInt
		}
	}
	return physicalKinds[e.Type.V]
}
