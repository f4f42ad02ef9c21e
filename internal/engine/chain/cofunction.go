package chain

import "fmt"

// CoHandler holds the handlers of an operator with two inputs. Timer is nil if the operator has no timers.
type CoHandler[IN1, IN2 any] struct {
	First  func(IN1) error
	Second func(IN2) error
	Timer  func(Firing) error
}

// Connect adds an operator with two inputs. For each attempt, `bind` creates the handlers from a copy of fn.
func Connect[IN1, IN2, OUT, F any](first Input[IN1], second Input[IN2], uid, kind string, fn F, bind func(F, *Collector[OUT]) CoHandler[IN1, IN2]) *Stream[OUT] {
	env, by1, by2 := first.DataStream().Graph, first.Keying(), second.Keying()
	n := env.Add(&Node{UID: uid, Name: kind + ": " + uid, FansOut: kind != "CoMap"})
	out := StreamOf[OUT](env, n)
	if IsNilValue(fn) {
		env.Problem(fmt.Errorf("operator %q needs a function", uid))
		return out
	}
	if by1 != nil && by2 != nil && by1.KeyType != by2.KeyType {
		env.Problem(fmt.Errorf("operator %q connects streams whose keys must have the same type, got %s and %s", uid, by1.KeyType, by2.KeyType))
	}
	n.Plan = func(op *Operator) error {
		op.Fires = bind(fn, nil).Timer != nil
		if err := DeclareStates(op, fn); err != nil {
			return err
		}
		return op.OpenWaiting()
	}
	type opened struct {
		op *Operator
		CoHandler[IN1, IN2]
	}
	key := new(opened)
	// `open` builds the operator once per attempt, for both inputs. The operator is a stage, so downstream operators are called
	// directly.
	open := func(b *Builder) (*opened, error) {
		if o, _ := b.Shared[key].(*opened); o != nil {
			return o, nil
		}
		op, here, fn := b.Context(n, n.Keyed()), b.Place(uid), Copy(fn)
		if err := b.Open(op, fn); err != nil {
			return nil, err
		}
		emit, err := out.Parts[0].out.Connect(b, true)
		if err == nil {
			err = b.connectSides(op, n, true, here)
		}
		if err != nil {
			return nil, err
		}
		o := &opened{op, bind(fn, &Collector[OUT]{Emit: emit, Here: here})}
		o.First, o.Second, o.Timer = withSides(op, o.First), withSides(op, o.Second), withSides(op, o.Timer)
		if err := b.keepTime(op, n, o.Timer); err != nil {
			return nil, err
		}
		b.Shared[key] = o
		return o, nil
	}
	AddInput(first, n, func(b *Builder, direct bool) (func(IN1) error, error) {
		o, err := open(b)
		if err != nil {
			return nil, err
		}
		return argument(b, direct, o.op, 0, by1, o.First), nil
	})
	AddInput(second, n, func(b *Builder, direct bool) (func(IN2) error, error) {
		o, err := open(b)
		if err != nil {
			return nil, err
		}
		return argument(b, direct, o.op, 1, by2, o.Second), nil
	})
	return out
}

// argument returns the function that receives the values of one of an operator's two input streams.
func argument[T any](b *Builder, direct bool, op *Operator, index int, by *Keying[T], call func(T) error) func(T) error {
	if by == nil {
		return UnkeyedInput(b, direct, call)
	}
	return keyedInput(b, direct, op, by, Handler[T]{Value: letWait(op, index, call)})
}
