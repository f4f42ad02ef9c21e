package filesink

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/spelling"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// checkLayout refuses a partition layout that is probably a mistake. Only the rows can reveal such a mistake, because a job need
// not declare its columns. If the directory already has such partitions, the layout is accepted.
func (s *staging) checkLayout(ctx context.Context) error {
	if s.laidOut || s.sample == nil {
		return nil
	}
	for i, l := range s.levels {
		key, problem := s.unknownColumn(l, s.partitioner.present[i])
		if l.layout != "" {
			key, problem = s.hiddenColumn()
		}
		if problem == "" {
			continue
		}
		if exists, err := s.hasPartitions(ctx, key); err != nil {
			return err
		} else if !exists {
			return publish.Misfit(s.url, "the rows do not fit the partitions of %s: %s", s.url, problem)
		}
	}
	s.laidOut = true
	return nil
}

// unknownColumn describes the mistake if a level names a column that is neither declared nor present in the rows.
func (s *staging) unknownColumn(l level, present bool) (key, problem string) {
	if present || slices.Contains(s.columns, l.column) {
		return "", ""
	}
	var names []string
	for fields := rows.Fields(s.sample); fields.Next(); {
		names = append(names, string(fields.Name))
	}
	return l.column, fmt.Sprintf("partition-by has the column %q, which no row has. Correct the name, or declare the column if rows may lack it%s",
		l.column, spelling.Suggest(l.column, names))
}

// hiddenColumn describes the mistake if a time directory is named after a column that has a different value. Other readers then
// fail, or take the directory's value for the column.
func (s *staging) hiddenColumn() (key, problem string) {
	for fields := rows.Fields(s.sample); fields.Next(); {
		name := string(fields.Name)
		if s.columns != nil && !slices.Contains(s.columns, name) && !slices.Contains(pathColumns(s.levels), name) {
			continue // it is not written
		}
		for dir := range strings.SplitSeq(s.sampleTime, "/") {
			if key, value, _ := strings.Cut(dir, "="); key != "" && strings.EqualFold(key, name) && value != string(fields.Value.Unquoted()) {
				return key, fmt.Sprintf("the directories %s=... would hide the column %q from other readers. Rename the column", key, name)
			}
		}
	}
	return "", ""
}

// hasPartitions reports whether the sink's directory contains a file in a partition with the given key.
func (t *target) hasPartitions(ctx context.Context, key string) (bool, error) {
	element := "/" + string(appendEscaped(nil, []byte(key))) + "="
	for f, err := range t.store.List(ctx, "", 0) {
		if err != nil && f.Name == "" {
			return false, err
		}
		if strings.Contains("/"+f.Name, element) {
			return true, nil
		}
	}
	return false, nil
}
