package run

import (
	"regexp"
	"slices"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// repeatedFailure returns a user-code failure that has occurred twice at the same place in a bounded job since the time `since`. It
// returns nil if there is no such failure.
func repeatedFailure(job *holdfastv1.JobDescription, since time.Time) *holdfastv1.Error {
	if slices.ContainsFunc(job.GetSpec().GetOperators(), func(o *holdfastv1.Operator) bool { return o.Source != nil && !traits.Ends(o.Source) }) {
		return nil
	}
	type place struct {
		chain                                   string
		subtask                                 uint32
		operator, topic, partition, offset, key string
	}
	seen := map[place]bool{}
	for _, x := range job.GetExceptions() {
		if x.GetExceptionClass() != holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER || x.GetTimeMs() < since.UnixMilli() {
			continue
		}
		said := x.GetError().GetMetadata()
		p := place{x.GetOperatorUid(), x.GetSubtaskIndex(), said["operator"], said["topic"], said["partition"], said["offset"], said["key"]}
		if seen[p] {
			return x.GetError()
		}
		seen[p] = true
	}
	return nil
}

// clientFrames match the stack frames that belong to Holdfast's client libraries and to the language runtimes.
var clientFrames = []*regexp.Regexp{
	regexp.MustCompile(`(?m)^  File ".*[/\\]holdfast[/\\]((engine|connectors)[/\\](\w+[/\\])?)?\w+\.py".*\n(    .*\n)*`),
	regexp.MustCompile(`(?m)^\t(at (io\.holdfast\.(\w+\.)?[A-Z]|java\.base/java\.(lang\.Thread|util\.concurrent)|io\.grpc\.).*|\.\.\. \d+ more)\n`),
	regexp.MustCompile(`(?m)^    at .*(node_modules/holdfast/|/clients/typescript/(dist|lib)/|node:).*\n`),
	regexp.MustCompile(`(?m)^(created by )?(github\.com/holdfast-io/holdfast/(internal/|clients/go\.)|runtime[./]|panic\(|sync\.).*\n\t.*\n|^goroutine \d+ .*\n`),
}

// ownFrames returns a stack trace without the frames of Holdfast.
func ownFrames(stack string) string {
	stack = strings.TrimSpace(stack) + "\n"
	for _, frames := range clientFrames {
		stack = frames.ReplaceAllString(stack, "")
	}
	return strings.TrimSpace(stack)
}
