package filesource

import (
	"strings"
	"testing"
)

func TestTimeColumn_FollowsTheDeclaredColumns(t *testing.T) {
	for declaration, want := range map[string]string{"": "paid_at", "PaidAt BIGINT": "PaidAt", "PaidAt BIGINT, paid_at BIGINT": "paid_at"} {
		if got, err := timeColumn("paid_at", declaration); got != want || err != nil {
			t.Errorf("with the columns %q: got %q, %v; want %q", declaration, got, err, want)
		}
	}
	if _, err := timeColumn("paid_at", "id BIGINT"); err == nil || !strings.Contains(err.Error(), `reads only "id"`) {
		t.Errorf("got %v, want an error that names the declared columns", err)
	}
}
