package postgres

import (
	"context"

	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// enumLabels has every label that the enums of a job's results have had, with the OID of its value (rule K26).
var enumLabels = ownTable{"holdfast_labels", "job text, type text, label text, value oid NOT NULL, PRIMARY KEY (job, type, label)", allPrivileges}

func isEnum(c *planv1.Column) bool { return c.Type.Kind == planv1.Kind_KIND_ENUM }

// labelsQuery notes the present labels of the type $2, and returns each former label with its present one.
const labelsQuery = `WITH present AS (SELECT enumlabel::text COLLATE "default" AS label, oid AS value FROM pg_enum WHERE enumtypid = to_regtype($2)),
	known AS (SELECT label, value FROM holdfast_labels WHERE job = $1 AND type = $2),
	noted AS (INSERT INTO holdfast_labels (job, type, label, value) SELECT $1, $2, * FROM (TABLE present EXCEPT TABLE known) added
		ON CONFLICT (job, type, label) DO UPDATE SET value = excluded.value)
SELECT known.label, present.label FROM known JOIN present USING (value) WHERE known.label NOT IN (SELECT label FROM present)`

// renamedLabels maps the former labels of an enum to the present ones. The table shows a new label at once, but the job's output follows later.
func (t *target) renamedLabels(ctx context.Context, typ *planv1.Type) (map[string][]byte, error) {
	if err := enumLabels.ensure(ctx, t.db); err != nil {
		return nil, err
	}
	r := t.db.query(ctx, labelsQuery, t.JobName, typ.Name)
	renamed := map[string][]byte{}
	for _, row := range r.Rows {
		renamed[string(row[0])] = row[1]
	}
	return renamed, r.Err
}
