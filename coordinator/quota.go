package coordinator

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator/feature"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Quotas limit what a job, the jobs of one user, or all jobs may use (docs/reference/limits.md). The machine stores the quotas and refuses
// jobs with too many subtasks. Byte quotas are enforced by the driver, which can afford to add up all jobs once a second; Apply
// could not do that for each flush.

// A quota's subject is either "cluster", or one of the two prefixes followed by a name. The name "*" stands for each job or each
// user.
const (
	ClusterSubject = "cluster"
	JobSubject     = "job:"
	UserSubject    = "user:"
	eachName       = "*"
)

const (
	logBytes     = holdfastv1.Resource_RESOURCE_LOG_BYTES
	storageBytes = holdfastv1.Resource_RESOURCE_STORAGE_BYTES
	subtaskCount = holdfastv1.Resource_RESOURCE_SUBTASKS
)

// MaxQuotas is the maximum number of subjects that have a quota. maxSubjectBytes is the maximum length of a subject.
const MaxQuotas, maxSubjectBytes = 10_000, 1024

// defaultQuotas apply unless an administrator has replaced them. The list is sorted by subject.
var defaultQuotas = []*holdfastv1.Quota{
	{Subject: ClusterSubject, LogBytes: proto.Uint64(1 << 30)},
	{Subject: JobSubject + eachName, LogBytes: proto.Uint64(256 << 20)},
}

// CheckSubject returns an error if a quota subject is invalid.
func CheckSubject(subject string) error {
	kind, name, _ := strings.Cut(subject, ":")
	named := (kind+":" == JobSubject || kind+":" == UserSubject) && name != ""
	switch {
	case len(subject) > maxSubjectBytes:
		return fmt.Errorf("the subject of a quota may have at most %d bytes, got %d", maxSubjectBytes, len(subject))
	case !named && subject != ClusterSubject:
		return fmt.Errorf("a quota is for job:NAME, user:NAME or cluster, not for %s", Quote(subject))
	case name != eachName && strings.HasSuffix(name, eachName):
		return fmt.Errorf("a quota names one %s, or all of that kind with %s:*; patterns such as %s are not supported", kind, kind, Quote(name))
	}
	return nil
}

func findQuota(quotas []*holdfastv1.Quota, subject string) (index int, found bool) {
	return slices.BinarySearchFunc(quotas, subject, func(q *holdfastv1.Quota, s string) int { return strings.Compare(q.Subject, s) })
}

// withQuota returns a copy of `quotas` in which q replaces the limits of q's subject. The arguments are not modified.
func withQuota(quotas []*holdfastv1.Quota, q *holdfastv1.Quota, clear bool) []*holdfastv1.Quota {
	next := &holdfastv1.Quota{}
	quotas = slices.Clone(quotas)
	i, found := findQuota(quotas, q.Subject)
	if found {
		if !clear {
			proto.Merge(next, quotas[i])
		}
		quotas = slices.Delete(quotas, i, i+1)
	}
	proto.Merge(next, q)
	if cmp.Or(next.LogBytes, next.StorageBytes, next.Subtasks) == nil {
		return quotas
	}
	return slices.Insert(quotas, i, next)
}

func (m *Machine) applySetQuota(c *internalv1.SetQuota) *internalv1.CommandResult {
	key := requestKey("quota", "", c.RequestId)
	if r := m.keptResult(key); r != nil {
		return r
	}
	if err := CheckSubject(c.Quota.GetSubject()); err != nil {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST, err.Error(), "field", "quota.subject"))
	}
	next := withQuota(m.quotas, c.Quota, c.Clear)
	if len(next) > max(MaxQuotas, len(m.quotas)) {
		return refusal(Failure(holdfastv1.ErrorReason_ERROR_REASON_INVALID_REQUEST,
			fmt.Sprintf("a cluster keeps at most %d quotas; remove some, or set a default for job:* or user:*", MaxQuotas)))
	}
	m.quotas = next
	res := &internalv1.CommandResult{}
	m.keepResult(key, "", res)
	return res
}

// grantWhatIsInUse keeps the default quotas from suspending jobs that ran before quotas existed. It raises the log quota of each
// job, and of the cluster, to at least twice the current usage.
func (m *Machine) grantWhatIsInUse() {
	grant := func(subject string, used uint64) {
		if 2*used > m.QuotaLimit(subject, logBytes) {
			m.quotas = withQuota(m.quotas, &holdfastv1.Quota{Subject: subject, LogBytes: proto.Uint64(2 * used)}, false)
		}
	}
	var all uint64
	for j := range m.CountedJobs() {
		used := m.QuotaUse(j, logBytes)
		grant(JobSubject+j.Spec.Name, used)
		all += used
	}
	grant(ClusterSubject, all)
}

// Quotas lists the quotas that administrators have set, and the defaults that have not been replaced. The caller must not change
// the result.
func (view *View) Quotas() []*holdfastv1.Quota {
	all := defaultQuotas
	for _, q := range defaultQuotas {
		if i, found := findQuota(view.quotas, q.Subject); found {
			all = withQuota(all, view.quotas[i], false)
		}
	}
	rest := slices.DeleteFunc(slices.Clone(view.quotas), func(q *holdfastv1.Quota) bool {
		_, found := findQuota(defaultQuotas, q.Subject)
		return found
	})
	return slices.SortedFunc(slices.Values(append(rest, all...)), func(a, b *holdfastv1.Quota) int { return strings.Compare(a.Subject, b.Subject) })
}

// QuotaLimit returns how much of a resource a subject may use, or 0 if there is no limit.
func (view *View) QuotaLimit(subject string, r holdfastv1.Resource) uint64 {
	if !view.Has(feature.Quotas) {
		return 0
	}
	each := subject
	if kind, _, named := strings.Cut(subject, ":"); named {
		each = kind + ":" + eachName
	}
	return *cmp.Or(limitIn(view.quotas, subject, r), limitIn(view.quotas, each, r), limitIn(defaultQuotas, each, r), new(uint64))
}

func limitIn(quotas []*holdfastv1.Quota, subject string, r holdfastv1.Resource) *uint64 {
	i, found := findQuota(quotas, subject)
	switch {
	case !found:
		return nil
	case r == logBytes:
		return quotas[i].LogBytes
	case r == storageBytes:
		return quotas[i].StorageBytes
	}
	return quotas[i].Subtasks
}

// AdmitSubtasks refuses a new job, or the next generation of `cur`, if the new subtasks would exceed a quota. A generation with no
// more subtasks than `cur` is always admitted, so that a lowered quota does not prevent a job from being fixed.
func (view *View) AdmitSubtasks(j, cur jobState) *holdfastv1.Error {
	wanted, had := view.QuotaUse(j, subtaskCount), uint64(CountSubtasks(cmp.Or(cur, &internalv1.Job{})))
	for _, subject := range QuotaSubjects(&internalv1.Job{Spec: j.Spec, Owner: cmp.Or(cur.GetOwner(), j.Owner)}) {
		limit := view.QuotaLimit(subject, subtaskCount)
		if limit == 0 || wanted <= had {
			continue
		}
		used := wanted
		for other := range view.CountedJobs() {
			if other != cur && slices.Contains(QuotaSubjects(other), subject) {
				used += view.QuotaUse(other, subtaskCount)
			}
		}
		if u := (&holdfastv1.Usage{Subject: subject, Resource: subtaskCount, Used: used, Limit: limit}); used > limit {
			return QuotaExceeded(u, fmt.Sprintf("with the %d subtasks of job %q, %s would have %d, and the quota is %d. Lower the parallelism, or ask an administrator for `%s`",
				wanted, j.Spec.Name, SubjectText(subject), used, limit, RaiseCommand(u)))
		}
	}
	return nil
}

// QuotaExceeded returns the error for a job that exceeds a quota.
func QuotaExceeded(u *holdfastv1.Usage, message string) *holdfastv1.Error {
	return Failure(holdfastv1.ErrorReason_ERROR_REASON_QUOTA_EXCEEDED, message,
		"subject", u.Subject, "resource", ResourceName(u.Resource), "used", fmt.Sprint(u.Used), "limit", fmt.Sprint(u.Limit))
}

// ResourceName returns the name of a resource in metadata and metrics, such as log_bytes.
func ResourceName(r holdfastv1.Resource) string {
	return strings.ToLower(strings.TrimPrefix(r.String(), "RESOURCE_"))
}

// SubjectText returns a phrase that describes the jobs of a quota subject, for use in a sentence.
func SubjectText(subject string) string {
	if user, ok := strings.CutPrefix(subject, UserSubject); ok {
		return fmt.Sprintf("the jobs of user %q", user)
	}
	if subject == ClusterSubject {
		return "all jobs together"
	}
	return "the job"
}

// RaiseCommand returns the command line that raises a quota. It uses placeholders, so that user-chosen names are never pasted into
// a shell.
func RaiseCommand(u *holdfastv1.Usage) string {
	subject, value := u.Subject, "SIZE"
	if kind, _, named := strings.Cut(subject, ":"); named {
		subject = kind + ":NAME"
	}
	if u.Resource == subtaskCount {
		value = "N"
	}
	return fmt.Sprintf("holdfast quota set %s --%s %s", subject, strings.TrimSuffix(ResourceName(u.Resource), "_bytes"), value)
}
