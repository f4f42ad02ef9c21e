package bench

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// minuteRecords is how many records the topic has for each minute of its time, which begins a day ago.
const minuteRecords = 1_000_000

// recordAge is how old the first record is at most.
const recordAge = 25 * time.Hour

// recordTime returns the timestamp of a record of the topic.
func recordTime(began time.Time, n int) time.Time {
	return began.Add(-24 * time.Hour).Truncate(time.Hour).Add(time.Duration(n) * time.Minute / minuteRecords)
}

// topicKey returns a key as it stands at the beginning of a value.
func topicKey(k int) string { return fmt.Sprintf("key-%08d", k) }

// inputName names the topic by what is in it.
func (m *topicMeasure) inputName() string {
	return fmt.Sprintf("holdfast-bench-count-times-%s-%d-%d-%s", strings.ReplaceAll(m.keys.String(), ":", "-"), m.f.Records, m.f.Partitions, m.f.Codec)
}

// makeInput writes the topic, unless it was kept, and knows how many records each key has: the
// keys are the same each time.
func (m *topicMeasure) makeInput(ctx context.Context) (err error) {
	m.c.cfg.Note(fmt.Sprintf("writing the input, keys %s", m.keys))
	m.want = make([]int64, m.keys.Keys)
	draw, drawn := m.keys.draw(), 0
	m.minutes = nil
	next := func() int {
		if drawn%minuteRecords == 0 {
			m.minutes = append(m.minutes, make([]int32, m.keys.Keys))
		}
		drawn++
		k := draw()
		m.want[k]++
		m.minutes[len(m.minutes)-1][k]++
		return k
	}
	if !m.f.KeepTopics {
		if m.topic, err = m.broker.topic(ctx, "count"); err != nil {
			return err
		}
		return m.fill(ctx, next)
	}
	m.topic = m.inputName()
	err = m.broker.create(ctx, m.topic)
	if err == nil {
		return m.fill(ctx, next)
	}
	if !errors.Is(err, kerr.TopicAlreadyExists) {
		return err
	}
	for range m.f.Records {
		next()
	}
	n, err := m.broker.records(ctx, m.topic)
	if err == nil && n != int64(m.f.Records) {
		err = fmt.Errorf("topic %s was kept with %d of its %d records; delete it", m.topic, n, m.f.Records)
	}
	return err
}

func (m *topicMeasure) fill(ctx context.Context, next func() int) error {
	began := time.Now()
	return m.broker.fillRecords(ctx, m.topic, m.f.Records, func(n int) *kgo.Record {
		return &kgo.Record{Timestamp: recordTime(began, n), Value: fmt.Appendf(nil, "%s-%07d", topicKey(next()), n%10_000_000)}
	})
}

func (m *topicMeasure) removeInput() {
	if !m.f.KeepTopics {
		m.broker.remove(m.topic)
	}
}
