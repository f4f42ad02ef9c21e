package rules

import (
	"fmt"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// RoleNames lists the roles for use in messages.
const RoleNames = "look, read-state, run-jobs, operate, administer"

// RoleName returns the name of a role as users write it, or "" for an unknown role.
func RoleName(r holdfastv1.Role) string {
	name, ok := holdfastv1.Role_name[int32(r)]
	if !ok || r == holdfastv1.Role_ROLE_UNSPECIFIED {
		return ""
	}
	return strings.ReplaceAll(strings.ToLower(strings.TrimPrefix(name, "ROLE_")), "_", "-")
}

// ParseRole reads the name of a role, in any case and with -, _ or a space between its words.
func ParseRole(name string) (holdfastv1.Role, error) {
	words := strings.ToUpper(strings.NewReplacer("-", "_", " ", "_").Replace(strings.TrimSpace(name)))
	if r := holdfastv1.Role_value["ROLE_"+strings.TrimPrefix(words, "ROLE_")]; r != 0 {
		return holdfastv1.Role(r), nil
	}
	return 0, fmt.Errorf("there is no role %.64q; the roles are %s", name, RoleNames)
}

// Includes reports whether the role `has` includes the permissions of the role `needs`.
func Includes(has, needs holdfastv1.Role) bool {
	switch {
	case has == needs, has == holdfastv1.Role_ROLE_ADMINISTER, needs == holdfastv1.Role_ROLE_LOOK:
		return true
	default:
		return has == holdfastv1.Role_ROLE_RUN_JOBS && needs == holdfastv1.Role_ROLE_READ_STATE
	}
}
