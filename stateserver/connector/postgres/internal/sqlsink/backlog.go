package sqlsink

import (
	"context"
	"encoding/binary"
	"encoding/hex"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/tuple"
)

const backlogRowBytes = 256 << 10

// readBacklog passes on the waiting records of a build that can be written now.
func (c *buildCommit) readBacklog(ctx context.Context, b *build, use func(*tuple.Record) error) error {
	const next = "SELECT number, encode(records, 'hex') FROM holdfast_backlog WHERE build = $1 AND number > $2 ORDER BY number LIMIT 16"
	for number := "0"; b.hasBacklog && b.isWritable(); {
		found := c.to.DB.Query(ctx, next, b.Id, number)
		if found.Err != nil || len(found.Rows) == 0 {
			return found.Err
		}
		for _, row := range found.Rows {
			number = string(row[0])
			if err := decodeBacklog(row[1], use); err != nil {
				return err
			}
		}
	}
	return nil
}

func decodeBacklog(text []byte, use func(*tuple.Record) error) error {
	var r tuple.Record
	rest, err := hex.AppendDecode(nil, text)
	for err == nil && len(rest) > 0 {
		size, n := binary.Uvarint(rest)
		if n <= 0 || size > uint64(len(rest)-n) || r.Decode(rest[n:][:size]) != nil {
			return errMisfitRecord
		}
		rest = rest[n:][size:]
		err = use(&r)
	}
	return err
}

// storeBacklogs keeps the rows of the locked tables, and removes the backlogs of the others.
func (c *buildCommit) storeBacklogs(ctx context.Context) error {
	for _, b := range c.buildsWhere(func(b *build) bool { return b.hasBacklog && !b.next.Locked }) {
		if err := c.to.DB.Query(ctx, "DELETE FROM holdfast_backlog WHERE build = $1", b.Id).Err; err != nil {
			return err
		}
	}
	locked := c.buildsWhere(func(b *build) bool { return b.next.Locked && b.hasRows })
	if len(locked) == 0 {
		return nil
	}
	if err := lists.Each(locked, func(b *build) error { return c.checkBacklogReaders(ctx, b) }); err != nil {
		return err
	}
	waiting := map[*build][]byte{}
	err := eachRecord(ctx, c.out, len(c.builds), func(r *tuple.Record) error {
		b := c.builds[r.Table]
		if r.Op == tuple.Open || !b.next.Locked || !b.hasRows {
			return nil
		}
		if r.Op == tuple.Progress {
			r = &tuple.Record{Op: tuple.Open}
		}
		encoded := r.Append(nil)
		waiting[b] = append(binary.AppendUvarint(waiting[b], uint64(len(encoded))), encoded...)
		if len(waiting[b]) < backlogRowBytes {
			return nil
		}
		defer delete(waiting, b)
		return c.appendBacklog(ctx, b, waiting[b])
	})
	if err != nil {
		return err
	}
	return lists.Each(locked, func(b *build) error { return c.appendBacklog(ctx, b, waiting[b]) })
}

func (c *buildCommit) appendBacklog(ctx context.Context, b *build, records []byte) error {
	const sql = "INSERT INTO holdfast_backlog SELECT $1, coalesce(max(number), 0) + 1, decode($2, 'hex') FROM holdfast_backlog WHERE build = $1"
	return c.to.DB.Query(ctx, sql, b.Id, hex.EncodeToString(records)).Err
}
