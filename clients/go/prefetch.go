package holdfast

import "github.com/holdfast-io/holdfast/internal/engine/workingcopy"

// ahead finds the entry of a map that a value is going to need.
type ahead struct {
	state int
	entry func(v any) (key string, ok bool)
}

// Prefetch tells which entry of its map a function is going to look at for a value of the stream. The entries of many
// records are fetched at once then, instead of one by one as they are needed: that counts where maps are large. It changes no
// result. It is called in Open, and entry must have no side effects.
func Prefetch[IN any, K Key, V any](s *MapState[K, V], entry func(v IN) K) {
	s.op.ahead = append(s.op.ahead, ahead{s.index, func(v any) (string, bool) {
		in, ok := v.(IN)
		if !ok {
			return "", false
		}
		return string(s.encodeKey(nil, entry(in))), true
	}})
}

// fetchAhead fetches what Prefetch has told for the values of the run.
func (k *keyedStage[IN]) fetchAhead() error {
	var parts []*workingcopy.Part
	for _, a := range k.op.ahead {
		for i, v := range k.values {
			e := k.entries[i*len(k.op.tables)+a.state]
			if !e.Divided() {
				continue
			}
			if key, ok := a.entry(v); ok && !e.MapKnows(key) {
				parts = append(parts, e.WantCell(key))
			}
		}
	}
	if len(parts) == 0 {
		return nil
	}
	if err := k.op.rt.Fetch(); err != nil {
		return err
	}
	for _, p := range parts {
		if err := p.Learn(); err != nil {
			return err
		}
	}
	return nil
}
