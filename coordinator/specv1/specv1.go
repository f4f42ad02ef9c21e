// Package specv1 normalizes job specifications by the rules of cluster version 1, exactly as that version's first release did
// (commit 7dd8138). Log entries of that version hold the specification in the form that the program sent, and every node must
// derive the same job from that specification. This package must therefore never change, and must not depend on anything that can
// change: neither tables generated from the protos nor constants of other packages.
package specv1

import (
	"math"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	maxParallelism        = 1 << 15
	maxOperators          = 256
	maxStates             = 256
	maxTables             = 1 << 20
	maxTopics             = 256
	maxProperties         = 64
	maxPropertyBytes      = 16 << 10
	maxBackendOptions     = 64
	maxOptionBytes        = 4 << 10
	maxDirectory          = 1024
	maxInlineBytes        = 5 << 20
	maxMemoryBytes        = 64 << 30
	maxRetained           = 100
	maxMultiplier         = 1000
	maxRateFailures       = 1000
	minIntervalMs         = 10
	longestMs             = 10 * 365 * 24 * 3_600_000
	defaultMaxParallelism = 128
	defaultMemoryBytes    = 5 << 20
	defaultTimeoutMs      = 600_000
	defaultInline         = 20 << 10
)

// The highest number of each enum. In every enum, 0 is the unspecified value.
const (
	lastStateKind         = holdfastv1.StateKind_STATE_KIND_AGGREGATING
	lastPartitioning      = holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	lastCheckpointMode    = holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE
	lastStorage           = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM
	lastRetention         = holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_RETAIN_ON_CANCELLATION
	lastTTLUpdate         = holdfastv1.TtlUpdateType_TTL_UPDATE_TYPE_ON_READ_AND_WRITE
	lastTTLVisibility     = holdfastv1.TtlVisibility_TTL_VISIBILITY_RETURN_EXPIRED_IF_NOT_CLEANED_UP
	lastOperatorStateMode = holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST
	lastGuarantee         = holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
)

var (
	nameRE    = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._ -]{0,127}$`)
	typeRE    = regexp.MustCompile(`^(bytes|string|int64|float64|bool|json|proto:[A-Za-z_][A-Za-z0-9_.]*)$`)
	topicRE   = regexp.MustCompile(`^[A-Za-z0-9._-]{1,249}$`)
	backendRE = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9._-]{0,127}$`)

	backends = map[string]string{"": "memory", "jobmanager": "memory", "hashmap": "filesystem"}
	schemes  = []string{"file", "s3", "hdfs"}
)

// Normalize returns a copy of a specification with defaults filled in. `refused` names the field that makes the specification
// invalid, or is "" if the specification is valid.
func Normalize(in *holdfastv1.JobSpec) (out *holdfastv1.JobSpec, refused string) {
	if in == nil {
		return nil, "spec"
	}
	s := proto.CloneOf(in)
	if !nameRE.MatchString(s.Name) {
		return nil, "name"
	}
	for _, rule := range []func(*holdfastv1.JobSpec) string{backend, checkpoint, restartStrategy, operators, guarantees} {
		if refused = rule(s); refused != "" {
			return nil, refused
		}
	}
	return s, ""
}

func backend(s *holdfastv1.JobSpec) string {
	if s.StateBackend == nil {
		s.StateBackend = &holdfastv1.StateBackend{}
	}
	b := s.StateBackend
	if name, ok := backends[b.Name]; ok {
		b.Name = name
	}
	if !backendRE.MatchString(b.Name) {
		return "state_backend.name"
	}
	if b.Name != "memory" {
		b.MemoryMaxSize = 0
		if len(b.Options) > maxBackendOptions || sizeOf(b.Options) > maxOptionBytes {
			return "state_backend.options"
		}
		return ""
	}
	b.Options = nil
	setDefault(&b.MemoryMaxSize, defaultMemoryBytes)
	if b.MemoryMaxSize > maxMemoryBytes {
		return "state_backend.memory_max_size"
	}
	return ""
}

func checkpoint(s *holdfastv1.JobSpec) string {
	c := s.Checkpoint
	switch {
	case c.GetIntervalMs() == 0:
		s.Checkpoint = &holdfastv1.CheckpointConfig{}
		return ""
	case c.IntervalMs < minIntervalMs:
		return "checkpoint.interval_ms"
	case !within(c.Mode, lastCheckpointMode):
		return "checkpoint.mode"
	}
	setDefault(&c.Mode, holdfastv1.CheckpointMode_CHECKPOINT_MODE_EXACTLY_ONCE)
	setDefault(&c.TimeoutMs, defaultTimeoutMs)
	setDefault(&c.NumRetained, 1)
	c.IntervalMs, c.TimeoutMs, c.MinPauseMs = min(c.IntervalMs, longestMs), min(c.TimeoutMs, longestMs), min(c.MinPauseMs, longestMs)
	if c.NumRetained > maxRetained {
		return "checkpoint.num_retained"
	}
	return storage(c)
}

func storage(c *holdfastv1.CheckpointConfig) string {
	for _, url := range []*string{&c.Directory, &c.SavepointDirectory} {
		if *url == "" {
			continue
		}
		var ok bool
		if *url, ok = Directory(*url); !ok {
			return "checkpoint.directory"
		}
	}
	if !within(c.Storage, lastStorage) || !within(c.Retention, lastRetention) {
		return "checkpoint.storage"
	}
	usual := holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_JOBMANAGER
	if c.Directory != "" {
		usual = holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM
	}
	setDefault(&c.Storage, usual)
	setDefault(&c.Retention, holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_NO_EXTERNALIZED_CHECKPOINTS)
	setDefault(&c.InlineThreshold, defaultInline)
	switch {
	case c.Directory == "" && c.Storage == holdfastv1.CheckpointStorage_CHECKPOINT_STORAGE_FILESYSTEM,
		c.Directory == "" && c.Retention != holdfastv1.CheckpointRetention_CHECKPOINT_RETENTION_NO_EXTERNALIZED_CHECKPOINTS:
		return "checkpoint.directory"
	case c.InlineThreshold > maxInlineBytes:
		return "checkpoint.inline_threshold"
	}
	return ""
}

// Directory normalizes the URL of a directory, and returns false if the URL is invalid.
func Directory(raw string) (string, bool) {
	scheme, rest, ok := strings.Cut(raw, ":")
	scheme = strings.ToLower(scheme)
	if len(raw) > maxDirectory || !ok || !slices.Contains(schemes, scheme) || !strings.HasPrefix(rest, "/") {
		return "", false
	}
	for _, c := range []byte(rest) {
		if c < ' ' || c == 0x7f || strings.IndexByte(`%?#\`, c) >= 0 {
			return "", false
		}
	}
	authority, path := "", rest
	if after, two := strings.CutPrefix(rest, "//"); two {
		authority, path, _ = strings.Cut(after, "/")
		path = "/" + path
	}
	path = strings.TrimSuffix(path, "/")
	if strings.Contains(authority, "@") || (scheme == "file") != (authority == "") || scheme == "file" && path == "" {
		return "", false
	}
	for i, element := range strings.Split(path, "/") {
		if i > 0 && (element == "" || element == "." || element == "..") {
			return "", false
		}
	}
	return scheme + "://" + authority + path, true
}

func restartStrategy(s *holdfastv1.JobSpec) string {
	switch r := s.RestartStrategy.GetStrategy().(type) {
	case *holdfastv1.RestartStrategy_ExponentialDelay:
		s.RestartStrategy = exponentialDelay(r.ExponentialDelay)
	case *holdfastv1.RestartStrategy_FixedDelay:
		s.RestartStrategy = fixedDelay(r.FixedDelay)
	case *holdfastv1.RestartStrategy_FailureRate:
		s.RestartStrategy = failureRate(r.FailureRate)
	case nil:
		s.RestartStrategy = fixedDelay(&holdfastv1.FixedDelay{Attempts: math.MaxUint32})
		if s.Checkpoint.IntervalMs > 0 {
			s.RestartStrategy = exponentialDelay(&holdfastv1.ExponentialDelay{})
		}
	}
	// The comparisons are written so that NaN is rejected.
	if x := s.RestartStrategy.GetExponentialDelay(); x != nil && !(x.BackoffMultiplier >= 1 && x.BackoffMultiplier <= maxMultiplier &&
		x.JitterFactor >= 0 && x.JitterFactor <= 1 && x.MaxBackoffMs >= x.InitialBackoffMs) {
		return "restart_strategy"
	}
	if s.RestartStrategy.GetFailureRate().GetMaxFailuresPerInterval() > maxRateFailures {
		return "restart_strategy"
	}
	return ""
}

func fixedDelay(f *holdfastv1.FixedDelay) *holdfastv1.RestartStrategy {
	f = &holdfastv1.FixedDelay{Attempts: f.GetAttempts(), DelayMs: f.GetDelayMs()}
	setDefault(&f.Attempts, 1)
	setDefault(&f.DelayMs, 1_000)
	f.DelayMs = min(f.DelayMs, longestMs)
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FixedDelay{FixedDelay: f}}
}

func failureRate(r *holdfastv1.FailureRate) *holdfastv1.RestartStrategy {
	r = &holdfastv1.FailureRate{MaxFailuresPerInterval: r.GetMaxFailuresPerInterval(), FailureRateIntervalMs: r.GetFailureRateIntervalMs(), DelayMs: r.GetDelayMs()}
	setDefault(&r.MaxFailuresPerInterval, 1)
	setDefault(&r.FailureRateIntervalMs, 60_000)
	setDefault(&r.DelayMs, 1_000)
	r.FailureRateIntervalMs, r.DelayMs = min(r.FailureRateIntervalMs, longestMs), min(r.DelayMs, longestMs)
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_FailureRate{FailureRate: r}}
}

func exponentialDelay(e *holdfastv1.ExponentialDelay) *holdfastv1.RestartStrategy {
	e = &holdfastv1.ExponentialDelay{
		InitialBackoffMs: e.GetInitialBackoffMs(), MaxBackoffMs: e.GetMaxBackoffMs(), BackoffMultiplier: e.GetBackoffMultiplier(),
		ResetBackoffThresholdMs: e.GetResetBackoffThresholdMs(), JitterFactor: e.GetJitterFactor(),
		AttemptsBeforeResetBackoff: e.GetAttemptsBeforeResetBackoff(),
	}
	setDefault(&e.InitialBackoffMs, 1_000)
	setDefault(&e.MaxBackoffMs, 60_000)
	setDefault(&e.BackoffMultiplier, 1.5)
	setDefault(&e.ResetBackoffThresholdMs, 3_600_000)
	setDefault(&e.JitterFactor, 0.1)
	for _, ms := range []*uint64{&e.InitialBackoffMs, &e.MaxBackoffMs, &e.ResetBackoffThresholdMs} {
		*ms = min(*ms, longestMs)
	}
	return &holdfastv1.RestartStrategy{Strategy: &holdfastv1.RestartStrategy_ExponentialDelay{ExponentialDelay: e}}
}

func operators(s *holdfastv1.JobSpec) string {
	if len(s.Operators) == 0 || len(s.Operators) > maxOperators {
		return "operators"
	}
	seen := map[string]*holdfastv1.Operator{}
	head := map[string]string{} // maps each operator to the source whose subtask runs that operator
	states, unkeyed, groups, subtasks := 0, 0, 0, 0
	for _, o := range s.Operators {
		field := "operators"
		if nameRE.MatchString(o.Uid) {
			field += "[" + o.Uid + "]"
		}
		if !operator(o, seen) || !sink(o, seen) || !keyedStates(o) || !operatorStates(o) || !chained(o, seen, head) {
			return field
		}
		seen[o.Uid] = o
		states += len(o.States)
		unkeyed += len(o.OperatorStates)
		if o.Source != nil {
			subtasks += int(o.Parallelism)
		}
		groups = max(groups, int(o.MaxParallelism))
	}
	if subtasks > maxParallelism || unkeyed > maxStates || states > maxStates || states*groups > maxTables {
		return "operators"
	}
	return ""
}

func operator(o *holdfastv1.Operator, seen map[string]*holdfastv1.Operator) bool {
	if !nameRE.MatchString(o.Uid) || seen[o.Uid] != nil || o.Parallelism == 0 || o.Parallelism > maxParallelism ||
		(o.Source == nil) == (len(o.Inputs) == 0) {
		return false
	}
	setDefault(&o.MaxParallelism, max(defaultMaxParallelism, o.Parallelism))
	if o.MaxParallelism < o.Parallelism || o.MaxParallelism > maxParallelism {
		return false
	}
	s := o.Source
	if s == nil {
		return true
	}
	if s.TopicPattern != "" && len(s.Topics) > 0 || s.DiscoveryIntervalMs > 0 && s.DiscoveryIntervalMs < minIntervalMs {
		return false
	}
	s.DiscoveryIntervalMs = min(s.DiscoveryIntervalMs, longestMs)
	return true
}

func sink(o *holdfastv1.Operator, seen map[string]*holdfastv1.Operator) bool {
	if slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return seen[in.OperatorUid].GetSink() != nil }) {
		return false
	}
	k := o.Sink
	if k == nil {
		return true
	}
	setDefault(&k.DeliveryGuarantee, holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE)
	if o.Source != nil || !nameRE.MatchString(k.Connector) || len(k.Topics) > maxTopics || !within(k.DeliveryGuarantee, lastGuarantee) {
		return false
	}
	badTopic := func(t string) bool { return !topicRE.MatchString(t) }
	return !exactlyOnce(k) || k.Connector == "kafka" && len(k.Topics) > 0 && !slices.ContainsFunc(k.Topics, badTopic) &&
		len(k.Properties) <= maxProperties && sizeOf(k.Properties) <= maxPropertyBytes
}

func exactlyOnce(k *holdfastv1.SinkSpec) bool {
	return k.GetDeliveryGuarantee() == holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE
}

func keyedStates(o *holdfastv1.Operator) bool {
	names := map[string]bool{}
	for _, d := range o.States {
		isMap := d.Kind == holdfastv1.StateKind_STATE_KIND_MAP
		if !nameRE.MatchString(d.Name) || names[d.Name] || d.Kind == 0 || !within(d.Kind, lastStateKind) || !typed(d.Type, d.MapKeyType, isMap) || !ttl(d) {
			return false
		}
		names[d.Name] = true
	}
	return len(o.States) == 0 || slices.ContainsFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool {
		return in.Partitioning == holdfastv1.Partitioning_PARTITIONING_HASH || in.Partitioning == holdfastv1.Partitioning_PARTITIONING_CO_PARTITIONED
	})
}

func ttl(d *holdfastv1.StateDescriptor) bool {
	t := d.Ttl
	if t.GetTtlMs() == 0 {
		d.Ttl = nil
		return true
	}
	if !within(t.UpdateType, lastTTLUpdate) || !within(t.Visibility, lastTTLVisibility) {
		return false
	}
	t.TtlMs = min(t.TtlMs, longestMs)
	setDefault(&t.UpdateType, holdfastv1.TtlUpdateType_TTL_UPDATE_TYPE_ON_CREATE_AND_WRITE)
	setDefault(&t.Visibility, holdfastv1.TtlVisibility_TTL_VISIBILITY_NEVER_RETURN_EXPIRED)
	return true
}

func operatorStates(o *holdfastv1.Operator) bool {
	names := map[string]bool{}
	for _, d := range o.States {
		names[d.Name] = true
	}
	for _, d := range o.OperatorStates {
		isMap := d.Mode == holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST
		if !nameRE.MatchString(d.Name) || names[d.Name] || d.Mode == 0 || !within(d.Mode, lastOperatorStateMode) || !typed(d.Type, d.MapKeyType, isMap) {
			return false
		}
		names[d.Name] = true
	}
	return true
}

func typed(value, key string, isMap bool) bool {
	return typeRE.MatchString(value) && (isMap && typeRE.MatchString(key) || !isMap && key == "")
}

// `chained` refuses an operator that would need records to move between subtasks.
func chained(o *holdfastv1.Operator, seen map[string]*holdfastv1.Operator, head map[string]string) bool {
	if o.Source != nil {
		head[o.Uid] = o.Uid
		return true
	}
	first := ""
	for _, in := range o.Inputs {
		from := seen[in.OperatorUid]
		if from == nil || in.Partitioning == 0 || !within(in.Partitioning, lastPartitioning) || o.Parallelism != from.Parallelism ||
			in.Partitioning == holdfastv1.Partitioning_PARTITIONING_HASH && o.Parallelism > 1 {
			return false
		}
		if first == "" {
			first = head[from.Uid]
		}
		if first != head[from.Uid] {
			return false
		}
	}
	head[o.Uid] = first
	return true
}

// `guarantees` refuses settings that need checkpoints if the job takes no checkpoints, or uses the wrong checkpoint mode.
func guarantees(s *holdfastv1.JobSpec) string {
	for _, o := range s.Operators {
		needs := o.Sink.GetDeliveryGuarantee() > holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_NONE || len(o.OperatorStates) > 0
		if needs && s.Checkpoint.IntervalMs == 0 || exactlyOnce(o.Sink) && s.Checkpoint.Mode == holdfastv1.CheckpointMode_CHECKPOINT_MODE_AT_LEAST_ONCE {
			return "operators[" + o.Uid + "]"
		}
	}
	return ""
}

func within[E ~int32](value, last E) bool { return value >= 0 && value <= last }

func sizeOf(m map[string]string) (bytes int) {
	for k, v := range m {
		bytes += len(k) + len(v)
	}
	return bytes
}

func setDefault[T comparable](p *T, v T) {
	var zero T
	if *p == zero {
		*p = v
	}
}
