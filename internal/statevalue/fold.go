package statevalue

// Fold merges two successive ops on the same key into one op with the same effect. It appends the merged operand to dst, and
// returns the extended slice. dst must share no memory with the other arguments, and both operands must have passed CheckOperand.
// ok is false if no single op has the same effect. There are three such cases: the state has a TTL, so each op has its own time;
// the ops are float64 sums, whose result depends on the order; or one op puts map entries and the other removes entries.
func (s State) Fold(dst []byte, op1 Op, first []byte, op2 Op, second []byte) (op Op, operand []byte, ok bool) {
	switch {
	case op2 == OpPut || op2 == OpDelete || op2 == OpStored:
		return op2, append(dst, second...), true
	case s.TTLMs > 0:
		return 0, dst, false
	case op1 == OpPut || op1 == OpDelete:
		value, kept, err := s.Combine(dst, op2, first, op1 == OpPut, second, 0)
		if err != nil || !kept {
			return OpDelete, dst, err == nil
		}
		return OpPut, value, true
	case op1 != op2:
		return 0, dst, false
	}
	return s.foldSame(dst, op1, first, second)
}

// foldSame is like Fold for two ops of the same kind, in a state without a TTL whose key already has a value.
func (s State) foldSame(dst []byte, op Op, first, second []byte) (Op, []byte, bool) {
	var out []byte
	var err error
	switch {
	case op == OpAdd && s.Type == Float64:
		return 0, dst, false
	case op == OpAppend:
		return op, append(append(dst, first...), second...), true
	case op == OpMapDelete:
		out, err = MergeKeys(dst, first, second)
	default:
		out, _, err = s.Combine(dst, op, first, true, second, 0)
	}
	if err != nil {
		return 0, dst, false
	}
	return op, out, true
}
