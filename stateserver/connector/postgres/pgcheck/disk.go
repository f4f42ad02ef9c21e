package pgcheck

import (
	"context"
	"time"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/footprint"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// Disk estimates the space that the state of all views needs on the nodes. A cluster needs the same again in its checkpoint storage.
type Disk struct {
	// TotalBytes is the sum of TablesBytes and of each view's DiskBytes.
	TotalBytes uint64 `json:"total_bytes"`
	// TablesBytes is the size of the copies of tables, which the views share.
	TablesBytes uint64 `json:"tables_bytes"`
	// Unanalyzed names the tables whose statistics are missing or hidden from the user.
	Unanalyzed []string `json:"unanalyzed,omitempty"`
}

// mostBytes keeps the sum of all estimates within 64 bits.
const mostBytes = 1 << 54

// estimateDisk leaves a warning if it cannot get the statistics, since the rest of the report does not need them.
func (a *adopted) estimateDisk(ctx context.Context) error {
	members := lists.Filter(a.members, func(m *member) bool { return m.Mode != Refused })
	plans := lists.Map(members, func(m *member) *planv1.Plan { return m.plan })
	if len(members) == 0 {
		return nil
	}
	estimate, err := footprint.Of(plans, time.Now(), func(name catalog.Name) (catalog.Statistics, error) { return a.Statistics(ctx, name) })
	if err != nil {
		a.report.Warnings = append(a.report.Warnings, "the disk space could not be estimated: "+err.Error())
		return ctx.Err()
	}
	disk := &Disk{TablesBytes: uint64(min(estimate.Tables, mostBytes))}
	disk.TotalBytes = disk.TablesBytes
	for i, m := range members {
		m.DiskBytes = new(uint64(min(estimate.Views[i], mostBytes)))
		disk.TotalBytes += *m.DiskBytes
	}
	disk.Unanalyzed = lists.Map(estimate.Unanalyzed, func(name catalog.Name) string { return name.Schema + "." + name.Name })
	a.report.Disk = disk
	return nil
}
