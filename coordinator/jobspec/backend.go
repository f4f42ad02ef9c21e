package jobspec

import (
	"fmt"
	"regexp"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `backends` maps each accepted name of a built-in backend to its canonical name. Other names refer to custom backends that the
// nodes were built with.
var backends = map[string]string{
	"": coordinator.MemoryBackend, coordinator.MemoryBackend: coordinator.MemoryBackend, "jobmanager": coordinator.MemoryBackend,
	"filesystem": "filesystem", "hashmap": "filesystem", "rocksdb": "rocksdb",
}

var backendRE = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9._-]{0,127}$`)

// Limits on the size that a job may request from the memory backend, and on the options of a custom backend.
const (
	defaultMemoryMaxSize = 5 << 20
	maxMemoryMaxSize     = 64 << 30

	maxBackendOptions = 64
	maxOptionBytes    = 4 << 10
)

func normalizeBackend(s *holdfastv1.JobSpec) *holdfastv1.Error {
	if s.StateBackend == nil {
		s.StateBackend = &holdfastv1.StateBackend{}
	}
	b := s.StateBackend
	if name, ok := backends[b.Name]; ok {
		b.Name = name
	}
	if !backendRE.MatchString(b.Name) {
		return invalid("state_backend.name", fmt.Sprintf("the state backend name %s must have 1 to 128 of the characters A-Z a-z 0-9 . _ -, and start with a letter", coordinator.Quote(b.Name)))
	}
	if b.Name != coordinator.MemoryBackend {
		b.MemoryMaxSize = 0 // only the memory backend uses this setting, so a difference in it must not count for other backends
		return checkOptions(b)
	}
	b.Options = nil
	setDefault(&b.MemoryMaxSize, defaultMemoryMaxSize)
	if b.MemoryMaxSize > maxMemoryMaxSize {
		return invalid("state_backend.memory_max_size", fmt.Sprintf("state.memory.max-size of %d bytes is above the limit of %d", b.MemoryMaxSize, int64(maxMemoryMaxSize)))
	}
	return nil
}

func checkOptions(b *holdfastv1.StateBackend) *holdfastv1.Error {
	bytes := 0
	for k, v := range b.Options {
		bytes += len(k) + len(v)
	}
	if len(b.Options) > maxBackendOptions || bytes > maxOptionBytes {
		return invalid("state_backend.options", fmt.Sprintf("there are %d options with %d bytes for the state backend %q, but at most %d "+
			"options with %d bytes are allowed", len(b.Options), bytes, b.Name, maxBackendOptions, maxOptionBytes))
	}
	return nil
}
