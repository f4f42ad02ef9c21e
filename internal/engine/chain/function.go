package chain

import "fmt"

// Handler holds the handlers of an operator with one input. Either Value or Batch is set.
type Handler[IN any] struct {
	Value func(IN) error
	Batch func(*Batch[IN]) error
	// Timer is nil for a function without timers.
	Timer func(Firing) error
}

// Transform is like Operate for an operator that has neither batches nor timers.
func Transform[IN, OUT, F any](s Input[IN], uid, kind string, fn F, bind func(F, Emitter[OUT], Place) func(IN) error) *Stream[OUT] {
	return Operate(s, uid, kind, fn, func(fn F, out Emitter[OUT], here Place) Handler[IN] { return Handler[IN]{Value: bind(fn, out, here)} })
}

// Operate adds an operator with one input. For each attempt, `bind` creates the handlers from a copy of fn.
func Operate[IN, OUT, F any](s Input[IN], uid, kind string, fn F, bind func(F, Emitter[OUT], Place) Handler[IN]) *Stream[OUT] {
	in, by := s.DataStream(), s.Keying()
	n := in.Graph.Add(&Node{UID: uid, Name: kind + ": " + uid, FansOut: kind != "Map" && kind != "Filter"})
	out := StreamOf[OUT](in.Graph, n)
	if IsNilValue(fn) {
		in.Graph.Problem(fmt.Errorf("operator %q needs a function", uid))
		return out
	}
	n.Plan = func(op *Operator) error {
		op.Fires = bind(fn, nil, Place{}).Timer != nil
		if err := DeclareStates(op, fn); err != nil {
			return err
		}
		return op.OpenWaiting()
	}
	AddInput(s, n, func(b *Builder, direct bool) (func(IN) error, error) {
		return build(b, direct, out.Parts[0].out, by, Copy(fn), bind)
	})
	return out
}

// DeclareStates finds out which states fn declares, by opening a copy of fn.
func DeclareStates(op *Operator, fn any) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	f := shallowCopy(fn)
	if err := op.Open(f); err != nil {
		return err
	}
	op.Node.Opaque = op.Node.Opaque || op.stateful(f)
	return CloseFunction(f)
}

// build creates an operator and all operators downstream of it for one attempt.
func build[IN, OUT, F any](b *Builder, direct bool, out *Output[OUT], by *Keying[IN], fn F, bind func(F, Emitter[OUT], Place) Handler[IN]) (func(IN) error, error) {
	op, here := b.Context(out.Node, by != nil), b.Place(out.Node.UID)
	if err := b.Open(op, fn); err != nil {
		return nil, err
	}
	// The operators after a stage run while records are processed, not while records are collected.
	own := by == nil && !direct && op.stateful(fn)
	later := direct || own || by != nil
	emit, err := out.Connect(b, later)
	if err == nil {
		err = b.connectSides(op, out.Node, later, here)
	}
	h := bind(fn, emit, here)
	h.Value, h.Batch, h.Timer = withSides(op, h.Value), withSides(op, h.Batch), withSides(op, h.Timer)
	if err == nil {
		err = b.keepTime(op, out.Node, h.Timer)
	}
	switch {
	case by == nil:
		return UnkeyedInput(b, !own, h.Value), err
	case by.ByOrigin:
		return UnkeyedInput(b, direct, h.Value), err
	}
	h.Value = letWait(op, 0, h.Value)
	return keyedInput(b, direct, op, by, h), err
}
