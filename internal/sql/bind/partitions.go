package bind

import (
	"fmt"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
)

// maxPartitions limits the partitions of one table that a query reads one by one. Each takes an operator.
const maxPartitions = 128

// readsPartitions reports whether a table stands for the union of its partitions (rule Q131). A table with options is read as it is
// declared. Nothing would plan the query of a program again for a new partition.
func (b *binder) readsPartitions(t *foreignTable) bool {
	isDeclared := len(t.options) > 0 || t.option("emit") == "inserts"
	return len(t.Partitions) > 0 && !t.NeedsSetUp && !isDeclared && b.request.Program == nil
}

// partitionRows is tableRows for such a table.
func (b *binder) partitionRows(t *foreignTable, name tableName, only bool, offset int32) (*relation, error) {
	q := &query{names: namesOf(t.Columns)}
	branches, err := b.appendPartitions(nil, t, q.names, offset)
	if err != nil {
		return nil, within(optional(err), offset, fmt.Sprintf("partitioned table %q, which has no primary key", t.Name))
	}
	q.node = branches[0]
	if len(branches) > 1 {
		q.node = unionAll(branches...)
	}
	if only {
		q.node = q.node.Where(logical.False())
	}
	return q.relation(name), nil
}

// appendPartitions appends the named columns of each partition below t. A partitioned one with a primary key is read as a whole.
func (b *binder) appendPartitions(all []*logical.Node, t *foreignTable, columns []string, offset int32) ([]*logical.Node, error) {
	t.server.inlined[t.QuotedName()] = catalog.PartitionsDigest(t.Partitions)
	for i, name := range t.Partitions {
		if len(all)+len(t.Partitions)-i > maxPartitions {
			return nil, refusal.Unsupported(offset, fmt.Sprintf("reading more than %d partitions", maxPartitions), "add a primary key")
		}
		part, err := b.remoteTable(t.server, tableName{name.Schema, name.Name}, offset)
		if err != nil {
			return nil, err
		}
		if b.readsPartitions(part) {
			all, err = b.appendPartitions(all, part, columns, offset)
		} else {
			var rows *logical.Node
			rows, err = b.scanColumns(part, columns, offset)
			all = append(all, rows)
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}
