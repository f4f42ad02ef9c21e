package edgecodec

import (
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"time"

	"google.golang.org/protobuf/proto"
)

// `coder` encodes and decodes values of one type. The variable that it decodes into must hold the zero value.
type coder struct {
	write func(w *writer, v reflect.Value)
	read  func(r *reader, v reflect.Value)
	// `takes` is set if every encoded value has at least one byte.
	takes bool
	// `fields` is not nil for a struct that is written field by field.
	fields []field
}

// A `field` identifies a struct field by its index.
type field struct {
	at int
	of *coder
}

// compiler builds coders. The coders are cached by type, because types may be recursive.
type compiler struct{ known map[reflect.Type]*coder }

var (
	protoMessage = reflect.TypeFor[proto.Message]()
	timeType     = reflect.TypeFor[time.Time]()
)

// `compile` returns the coder for type t. `path` locates the type in error messages.
func (c *compiler) compile(t reflect.Type, path string) (*coder, error) {
	if k := c.known[t]; k != nil {
		return k, nil
	}
	k := new(coder)
	c.known[t] = k
	made, err := c.make(t, path)
	if err != nil {
		return nil, err
	}
	*k = made
	return k, nil
}

func (c *compiler) make(t reflect.Type, path string) (coder, error) {
	switch {
	case t == timeType:
		return coder{write: writeTime, read: readTime, takes: true}, nil
	case t.Kind() == reflect.Pointer && t.Implements(protoMessage):
		return message(t), nil
	}
	switch t.Kind() {
	case reflect.Bool:
		return coder{takes: true, write: func(w *writer, v reflect.Value) {
			if v.Bool() {
				w.b = append(w.b, 1)
			} else {
				w.b = append(w.b, 0)
			}
		}, read: func(r *reader, v reflect.Value) { v.SetBool(r.uvarint() != 0) }}, nil
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return coder{
			takes: true,
			write: func(w *writer, v reflect.Value) { w.b = binary.AppendVarint(w.b, v.Int()) },
			read:  func(r *reader, v reflect.Value) { v.SetInt(r.varint()) },
		}, nil
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64, reflect.Uintptr:
		return coder{
			takes: true,
			write: func(w *writer, v reflect.Value) { w.uvarint(v.Uint()) },
			read:  func(r *reader, v reflect.Value) { v.SetUint(r.uvarint()) },
		}, nil
	case reflect.Float32, reflect.Float64:
		return coder{
			takes: true,
			write: func(w *writer, v reflect.Value) {
				w.b = binary.LittleEndian.AppendUint64(w.b, math.Float64bits(v.Float()))
			},
			read: func(r *reader, v reflect.Value) { v.SetFloat(math.Float64frombits(r.uint64())) },
		}, nil
	case reflect.Complex64, reflect.Complex128:
		return coder{takes: true, write: func(w *writer, v reflect.Value) {
			w.b = binary.LittleEndian.AppendUint64(w.b, math.Float64bits(real(v.Complex())))
			w.b = binary.LittleEndian.AppendUint64(w.b, math.Float64bits(imag(v.Complex())))
		}, read: func(r *reader, v reflect.Value) {
			re, im := math.Float64frombits(r.uint64()), math.Float64frombits(r.uint64())
			v.SetComplex(complex(re, im))
		}}, nil
	case reflect.String:
		return coder{takes: true, write: func(w *writer, v reflect.Value) {
			s := v.String()
			w.uvarint(uint64(len(s)))
			w.b = append(w.b, s...)
		}, read: func(r *reader, v reflect.Value) { v.SetString(r.string()) }}, nil
	case reflect.Slice:
		return c.slice(t, path)
	case reflect.Array:
		return c.array(t, path)
	case reflect.Map:
		return c.mapping(t, path)
	case reflect.Pointer:
		return c.pointer(t, path)
	case reflect.Struct:
		return c.structure(t, path)
	case reflect.Interface:
		return coder{}, fmt.Errorf("%s has the interface type %s, whose concrete types are unknown", path, t)
	}
	return coder{}, fmt.Errorf("%s is of type %s, which cannot leave the process", path, t)
}

func (c *compiler) slice(t reflect.Type, path string) (coder, error) {
	if t.Elem().Kind() == reflect.Uint8 {
		return coder{takes: true, write: func(w *writer, v reflect.Value) {
			if v.IsNil() {
				w.uvarint(0)
				return
			}
			w.uvarint(uint64(v.Len()) + 1)
			w.b = append(w.b, v.Bytes()...)
		}, read: func(r *reader, v reflect.Value) {
			if n, null := r.length(true); !null {
				v.SetBytes(append(make([]byte, 0, n), r.b[:n]...))
				r.b = r.b[n:]
			}
		}}, nil
	}
	of, err := c.compile(t.Elem(), path+"[]")
	if err != nil {
		return coder{}, err
	}
	return coder{takes: true, write: func(w *writer, v reflect.Value) {
		if v.IsNil() {
			w.uvarint(0)
			return
		}
		w.uvarint(uint64(v.Len()) + 1)
		if w.enter() {
			for i := range v.Len() {
				of.write(w, v.Index(i))
			}
		}
		w.depth--
	}, read: func(r *reader, v reflect.Value) {
		n, null := r.length(of.takes)
		if null {
			return
		}
		v.Set(reflect.MakeSlice(t, n, n))
		for i := 0; i < n && r.err == nil; i++ {
			of.read(r, v.Index(i))
		}
	}}, nil
}

func (c *compiler) array(t reflect.Type, path string) (coder, error) {
	of, err := c.compile(t.Elem(), path+"[]")
	if err != nil {
		return coder{}, err
	}
	return coder{takes: of.takes && t.Len() > 0, write: func(w *writer, v reflect.Value) {
		for i := range t.Len() {
			of.write(w, v.Index(i))
		}
	}, read: func(r *reader, v reflect.Value) {
		for i := range t.Len() {
			of.read(r, v.Index(i))
		}
	}}, nil
}

func (c *compiler) mapping(t reflect.Type, path string) (coder, error) {
	key, err := c.compile(t.Key(), path+"[key]")
	if err != nil {
		return coder{}, err
	}
	value, err := c.compile(t.Elem(), path+"[]")
	if err != nil {
		return coder{}, err
	}
	return coder{takes: true, write: func(w *writer, v reflect.Value) {
		if v.IsNil() {
			w.uvarint(0)
			return
		}
		w.uvarint(uint64(v.Len()) + 1)
		if w.enter() {
			for i := v.MapRange(); i.Next(); {
				key.write(w, i.Key())
				value.write(w, i.Value())
			}
		}
		w.depth--
	}, read: func(r *reader, v reflect.Value) {
		n, null := r.length(key.takes || value.takes)
		if null {
			return
		}
		m := reflect.MakeMapWithSize(t, n)
		for i := 0; i < n && r.err == nil; i++ {
			k, e := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
			key.read(r, k)
			value.read(r, e)
			m.SetMapIndex(k, e)
		}
		v.Set(m)
	}}, nil
}

func (c *compiler) pointer(t reflect.Type, path string) (coder, error) {
	to, err := c.compile(t.Elem(), path)
	if err != nil {
		return coder{}, err
	}
	return coder{takes: true, write: func(w *writer, v reflect.Value) {
		if v.IsNil() {
			w.uvarint(0)
			return
		}
		w.uvarint(1)
		if w.enter() {
			to.write(w, v.Elem())
		}
		w.depth--
	}, read: func(r *reader, v reflect.Value) {
		if r.uvarint() != 0 && r.err == nil {
			v.Set(reflect.New(t.Elem()))
			to.read(r, v.Elem())
		}
	}}, nil
}

// `structure` returns a coder for the exported fields of a struct. Unexported fields can be encoded only by the type's own methods.
func (c *compiler) structure(t reflect.Type, path string) (coder, error) {
	fields := []field{}
	var out coder
	for i := range t.NumField() {
		f := t.Field(i)
		if f.Name == "_" || f.Type.Size() == 0 && !f.IsExported() {
			continue
		}
		embedded := f.Anonymous && f.Type.Kind() == reflect.Struct
		if !f.IsExported() && !embedded {
			return c.marshaled(t, path+"."+f.Name)
		}
		of, err := c.compile(f.Type, path+"."+f.Name)
		if err != nil {
			return coder{}, err
		}
		if !f.IsExported() && of.fields == nil {
			return c.marshaled(t, path+"."+f.Name)
		}
		fields = append(fields, field{i, of})
		out.takes = out.takes || of.takes
	}
	out.fields = fields
	out.write = func(w *writer, v reflect.Value) {
		for _, f := range fields {
			f.of.write(w, v.Field(f.at))
		}
	}
	out.read = func(r *reader, v reflect.Value) {
		for _, f := range fields {
			f.of.read(r, v.Field(f.at))
		}
	}
	return out, nil
}
