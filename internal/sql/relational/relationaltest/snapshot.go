package relationaltest

import (
	"fmt"
	"slices"
	"strings"
)

// Snapshot returns the state after a checkpoint, as sorted lines of a state's name, a key, a field and its data.
func (j *Job) Snapshot() string {
	var lines []string
	for id, s := range j.states {
		for key, fields := range s {
			for field, data := range fields {
				lines = append(lines, fmt.Sprintf("%s %+q %+q %+q\n", id, key, field, data))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// Restore gives a new job the state of a Snapshot.
func (j *Job) Restore(snapshot string) error {
	for line := range strings.Lines(snapshot) {
		var id, key, field, data string
		if _, err := fmt.Sscanf(line, "%s %q %q %q", &id, &key, &field, &data); err != nil {
			return err
		}
		s := j.states[id]
		if s == nil {
			return fmt.Errorf("the job has no state %s", id)
		}
		if s[key] == nil {
			s[key] = map[string][]byte{}
		}
		s[key][field] = []byte(data)
	}
	return nil
}
