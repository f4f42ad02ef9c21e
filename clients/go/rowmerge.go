package holdfast

import "reflect"

// mergeRows returns the updated table row, with any fields missing from `update` taken from `former`. It modifies neither argument.
func mergeRows[R any](former, update R) (R, error) {
	fillRow(reflect.ValueOf(&update).Elem(), reflect.ValueOf(&former).Elem())
	return update, nil
}

func fillRow(row, former reflect.Value) {
	switch row.Kind() {
	case reflect.Struct:
		fillFields(row, former)
	case reflect.Pointer:
		if row.CanSet() && !row.IsNil() && !former.IsNil() {
			clone := reflect.New(row.Type().Elem())
			clone.Elem().Set(row.Elem())
			fillRow(clone.Elem(), former.Elem())
			row.Set(clone)
		}
	case reflect.Map:
		if row.CanSet() {
			merged := reflect.MakeMapWithSize(row.Type(), former.Len())
			for _, fields := range []reflect.Value{former, row} {
				for name, value := range fields.Seq2() {
					merged.SetMapIndex(name, value)
				}
			}
			row.Set(merged)
		}
	}
}

func fillFields(row, former reflect.Value) {
	for i := range row.NumField() {
		switch field := row.Field(i); {
		case row.Type().Field(i).Anonymous:
			fillRow(field, former.Field(i))
		case field.CanSet():
			if o, ok := field.Addr().Interface().(interface{ absent() bool }); ok && o.absent() {
				field.Set(former.Field(i))
			}
		}
	}
}
