package plan

import (
	"github.com/holdfast-io/holdfast/internal/sql/relational"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// maxShortLimit is the highest limit of a new top that stores the whole result of a partition as one value. Stored plans name their layouts, so it may change.
const maxShortLimit = 32

// nameLayouts chooses how the tops of a finished plan store their rows. No two operators may share a part.
func nameLayouts(p *planv1.Plan) *planv1.Plan {
	for _, o := range p.Operators {
		if top := o.GetTop(); top != nil && !top.Deduplicates && !top.FirstCopy {
			top.Layout = relational.TopLayout(o, maxShortLimit)
		}
	}
	return p
}
