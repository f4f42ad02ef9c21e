package rocksdb

import (
	"errors"
	"fmt"
	"math"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"

	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// formatVersion is the Pebble format of all files, including those in checkpoints. Later versions of Pebble can read this format.
const formatVersion = pebble.FormatColumnarBlocks

// memTables is how many memtables a state may have before writes wait: the active memtable, the memtable of a cut, and two that
// wait to be flushed. With that many, a cut need not wait for an earlier flush.
const memTables = 4

// manifestBytes is the size limit of Pebble's manifest. The limit is so low that Pebble rewrites the manifest as soon as the
// manifest's edits outnumber the tables. A short manifest matters because each checkpoint copies the manifest, and Pebble allocates
// 32 KiB for every edit that is copied.
const manifestBytes = 4 << 10

// options returns the settings of a tree that do not depend on the node's memory.
func (t *tree) options() *pebble.Options {
	o := &pebble.Options{
		FS:                          t.fs,
		Merger:                      newMerger(&t.stored),
		FormatMajorVersion:          formatVersion,
		DisableWAL:                  true, // durability comes from checkpoints
		NoSyncOnClose:               true,
		BytesPerSync:                filestore.PacedBytes,
		MemTableStopWritesThreshold: memTables,
		L0CompactionThreshold:       8,  // four overlapping flushes, as in RocksDB
		L0CompactionFileThreshold:   64, // otherwise keys that arrive in order would pile up in level 0
		L0StopWritesThreshold:       64,
		MaxManifestFileSize:         manifestBytes,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
		Logger:                      &logger{log: t.fs.log, fail: t.fail},
		EventListener:               t.events(),
	}
	o.Experimental.ReadSamplingMultiplier = -1 // reads must not trigger compactions, whose tables would have to be uploaded
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10)
	o.Levels[0].BlockSize = 4 << 10
	o.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.SnappyCompression }
	return o
}

// tuneForFewChanges keeps small flushes of random keys from rewriting much of a large tree.
func tuneForFewChanges(o *pebble.Options) {
	o.L0CompactionThreshold *= 2
	o.L0CompactionFileThreshold *= 2
	// A level that is a single table overlaps all of the next level, so the upper levels have small tables. The others have large ones,
	// because each checkpoint's manifest lists all tables for each operator.
	o.TargetFileSizes = [...]int64{8 << 20, 4 << 20, 4 << 20, 8 << 20, 8 << 20, 16 << 20, 16 << 20}
	o.Experimental.LevelMultiplier = 32 // a load is copied once for each level in which it meets older rows
	o.Experimental.MultiLevelCompactionHeuristic = pebble.NoMultiLevel{}
	// An update is a deletion and an insertion, so only a block with hardly anything but deletions asks for a compaction.
	o.Experimental.NumDeletionsThreshold = math.MaxInt
	o.Experimental.DeletionSizeRatioThreshold = 1
}

// readerOptions returns the options for reading a single table of a tree without the tree's cache.
func readerOptions(tree *pebble.Options) sstable.ReaderOptions {
	o := tree.Clone()
	o.EnsureDefaults()
	return o.MakeReaderOptions()
}

// errWrongBytes means that a copy of a table, or a byte range that was read remotely, was damaged. Another copy may be intact.
var errWrongBytes = errors.New("wrong bytes were read from a table")

// `events` returns a listener that marks the state as lost on any Pebble background error. Pebble would otherwise retry a failed
// flush forever, while writers wait for that flush.
func (t *tree) events() *pebble.EventListener {
	return &pebble.EventListener{
		BackgroundError: func(err error) {
			if !errors.Is(err, errObsolete) && !errors.Is(err, pebble.ErrCancelledCompaction) {
				t.fail(fmt.Errorf("a background task of pebble failed: %w", err))
			}
		},
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			err := fmt.Errorf("%s: %w", i.Path, i.Details)
			if x := t.fs.known(i.Path); x != nil && x.file != nil && t.fs.err() == nil {
				x.file.Distrust()
				err = fmt.Errorf("%w: %w", errWrongBytes, err)
			}
			t.fail(err)
		},
		WriteStallBegin: func(i pebble.WriteStallBeginInfo) { t.fs.log.Debug("writes wait", "reason", i.Reason) },
	}
}
