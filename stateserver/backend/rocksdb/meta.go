package rocksdb

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

// Format is the format name in the handles that this backend writes.
const Format = "rocksdb"

// metaName is the name of the snapshot part that holds everything except the tables.
const metaName = "META"

// These are the format versions of the META part. Only the last one is written.
const (
	// oneTree is the version with a single tree, which stores the states under their own numbers.
	oneTree = 1
	// severalTrees is the version with multiple trees and a layout.
	severalTrees = 2
)

// meta is the content of metaName, in JSON.
type meta struct {
	Version int                    `json:"version"`
	Space   keyedstate.SpaceConfig `json:"space"`
	// Files holds the files of the only tree in version 1. In version 2, Trees and Spans replace Files.
	Files map[string][]byte `json:"files,omitempty"`
	Trees []treeMeta        `json:"trees,omitempty"`
	// Spans is the layout, indexed like Space.States.
	Spans [][]spanMeta `json:"spans,omitempty"`
	// Tallies is indexed by part name, and WithoutRows by state number. Both avoid reads after a restore, and both may be
	// incomplete.
	Tallies     map[string]tallies `json:"tallies,omitempty"`
	WithoutRows []uint32           `json:"without_rows,omitempty"`
}

type treeMeta struct {
	ID      int      `json:"id"`
	Numbers []uint32 `json:"numbers"`
	// Files are Pebble's small files, which no two checkpoints share.
	Files map[string][]byte `json:"files"`
}

type spanMeta struct {
	From position `json:"from"`
	To   position `json:"to"`
	Tree int      `json:"tree"`
}

func stateNumbers(cfg *keyedstate.SpaceConfig) (numbers []uint32) {
	for _, st := range cfg.States {
		numbers = append(numbers, st.ID)
	}
	return numbers
}

// `marshal` returns the stored form of m, whose Trees and Spans must be set.
func (m meta) marshal() ([]byte, error) {
	m.Version = severalTrees
	return json.Marshal(m)
}

// parseMeta parses any version of the stored form. The result always has Trees and Spans set.
func parseMeta(content []byte) (*meta, error) {
	m := &meta{}
	err := json.Unmarshal(content, m)
	if err == nil && m.Version != oneTree && m.Version != severalTrees {
		err = fmt.Errorf("the snapshot has version %d, but this node reads up to %d", m.Version, severalTrees)
	}
	if err == nil {
		m.Space, err = m.Space.Normalize()
	}
	if err == nil && m.Version == oneTree {
		m.Trees = []treeMeta{{Numbers: stateNumbers(&m.Space), Files: m.Files}}
		m.Spans = slices.Repeat([][]spanMeta{{{From: groupStart(m.Space.Start), To: groupStart(m.Space.End)}}}, len(m.Space.States))
	}
	if err == nil {
		err = m.check()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", backend.ErrDamaged, metaName, err)
	}
	return m, nil
}

func (m *meta) check() error {
	trees := map[int]bool{}
	for _, t := range m.Trees {
		if trees[t.ID] || len(t.Numbers) != len(m.Space.States) || len(t.Files) == 0 {
			return fmt.Errorf("tree %d is incomplete or appears twice", t.ID)
		}
		trees[t.ID] = true
		for name := range t.Files {
			if !smallRE.MatchString(name) {
				return fmt.Errorf("the snapshot names the invalid file %q", name)
			}
		}
	}
	if len(m.Spans) != len(m.Space.States) {
		return fmt.Errorf("the snapshot has key spans for %d of %d states", len(m.Spans), len(m.Space.States))
	}
	for i, spans := range m.Spans {
		at, ok := groupStart(m.Space.Start), true
		for _, x := range spans {
			ok = ok && trees[x.Tree] && bytes.Equal(x.From, at) && len(x.To) >= keyHeader-groupAt && bytes.Compare(x.From, x.To) <= 0
			at = x.To
		}
		if !ok || !bytes.Equal(at, groupStart(m.Space.End)) {
			return fmt.Errorf("the spans of state %d do not cover its key groups", m.Space.States[i].ID)
		}
	}
	return nil
}

var (
	// tableRE matches the name of a table in a snapshot: the prefix of the table's tree, followed by the table's file name.
	tableRE = regexp.MustCompile(`^([0-9]+_)?([0-9]{6,20}\.sst)$`)
	// smallRE matches the names of the other files that a tree needs.
	smallRE = regexp.MustCompile(`^(MANIFEST-[0-9]+|OPTIONS-[0-9]+|CURRENT|marker\.[a-z-]+\.[0-9]+\.[A-Za-z0-9-]+)$`)
)
