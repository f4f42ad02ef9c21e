package view

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Usage is how much of a quota is in use.
type Usage struct {
	Subject  string `json:"subject"`
	Resource string `json:"resource"`
	Used     uint64 `json:"used"`
	// Limit is 0 if there is no limit.
	Limit uint64 `json:"limit"`
}

// UsageOf converts quota usage from its proto form.
func UsageOf(usage []*holdfastv1.Usage) []Usage {
	all := []Usage{}
	for _, u := range usage {
		all = append(all, Usage{u.GetSubject(), coordinator.ResourceName(u.GetResource()), u.GetUsed(), u.GetLimit()})
	}
	return all
}

// What returns a human-readable name for the resource.
func (u Usage) What() string {
	return strings.ReplaceAll(strings.TrimSuffix(u.Resource, "_bytes"), "_", " ")
}

// Amount formats an amount of the resource.
func (u Usage) Amount(n uint64) string {
	if u.Resource == "subtasks" {
		return fmt.Sprint(n)
	}
	return humanize.IBytes(n)
}

// Percent returns the usage as a percentage of the limit.
func (u Usage) Percent() uint64 { return uint64(100 * float64(u.Used) / float64(u.Limit)) }

// UsageTable returns a table that shows the usage of each quota.
func UsageTable(usage []Usage) render.Table {
	t := render.Table{Header: []string{"QUOTA OF", "RESOURCE", "USED", "LIMIT", "FULL"}}
	for _, u := range usage {
		if u.Limit > 0 {
			t.Add(u.Subject, u.What(), u.Amount(u.Used), u.Amount(u.Limit), fmt.Sprintf("%d %%", u.Percent()))
		}
	}
	return t
}
