package jobspec

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/shell"
	"github.com/holdfast-io/holdfast/internal/stateschema"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// checkSchema describes what is wrong with the schema of a state, or returns "".
func checkSchema(d Typed) string {
	if d.GetSchema() == "" {
		return ""
	}
	if _, err := stateschema.Parse(d.GetSchema()); err != nil {
		return "its schema is not valid: " + err.Error()
	}
	return ""
}

// undeclared has the names of what an operator stores without declaring it as a state.
var undeclared = []string{keysPart, "values", "right-values", "accumulators"}

const keysPart = "keys"

// checkOperatorSchemas validates the schemas of what an operator stores without declaring it.
func checkOperatorSchemas(o *holdfastv1.Operator, field string) *holdfastv1.Error {
	for _, name := range slices.Sorted(maps.Keys(o.Schemas)) {
		if _, err := stateschema.Parse(o.Schemas[name]); err != nil {
			return invalid(field+".schemas", fmt.Sprintf("operator %q: the schema of its %s is not valid: %v", o.Uid, coordinator.Quote(name), err))
		}
	}
	return nil
}

// Accepted says which changes of fields the user has accepted.
type Accepted struct {
	// Drops are as in SubmitRequest. UID/STATE/FIELD accepts any change of a field, and the other forms accept the loss of fields.
	Drops []string
	// AllLosses accepts the loss of any field.
	AllLosses bool
}

func (a Accepted) covers(uid, state string, c stateschema.Change) bool {
	if slices.Contains(a.Drops, dropOf(uid, state, c)) {
		return true
	}
	return c.Kind == stateschema.Dropped && (a.AllLosses || a.dropsState(uid, state))
}

// dropOf returns the argument of --allow-drop that accepts a change. A dot stands for the value as a whole.
func dropOf(uid, state string, c stateschema.Change) string {
	return uid + "/" + state + "/" + cmp.Or(c.Path, ".")
}

func (a Accepted) dropsState(uid, state string) bool {
	return slices.Contains(a.Drops, uid+"/"+state) || slices.Contains(a.Drops, uid+"/*")
}

// CheckKeptStates compares the states that both the operators `before` and a new version declare. Such a state is restored even if
// the user has allowed to drop it. The error is STATE_INCOMPATIBLE if the new version would misread a value, and otherwise
// NON_RESTORED_STATE if it would lose a field.
func CheckKeptStates(before []*holdfastv1.Operator, spec *holdfastv1.JobSpec, accepted Accepted) *holdfastv1.Error {
	if e := checkPositionalUIDs(before, spec.Operators); e != nil {
		return e
	}
	var loss *holdfastv1.Error
	for _, was := range before {
		now := operatorOf(spec.Operators, was.GetUid())
		if now == nil || CheckDefinition(was, now) != nil {
			continue
		}
		for _, kept := range keptStates(was, now) {
			e := kept.check(accepted)
			if e.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE {
				return e
			}
			loss = cmp.Or(loss, e)
		}
	}
	return loss
}

// keptState is a state that two versions of an operator declare, or something else that both store.
type keptState struct {
	uid, name string
	// `shown` names it in messages.
	shown string
	// `unfit` is the error if the kinds or the types differ.
	unfit   *holdfastv1.Error
	changes []stateschema.Change
	// `declared` is the former descriptor. It is nil for what is no state, and so cannot have a migration.
	declared Typed
}

func keptStates(was, now *holdfastv1.Operator) (kept []keptState) {
	add := func(name string, old, d Typed, unfit *holdfastv1.Error) {
		kept = append(kept, keptState{
			uid: now.Uid, name: name, shown: fmt.Sprintf("the state %q", name), unfit: unfit, changes: changesOf(old, d), declared: old,
		})
	}
	for _, old := range was.States {
		for _, d := range now.States {
			if d.Name == old.Name && !IgnoresValues(was, now, d.Name) {
				add(d.Name, old, d, CheckRestorable(now.Uid, old, d))
			}
		}
	}
	hasKeyedState := len(kept) > 0
	for _, old := range was.OperatorStates {
		for _, d := range now.OperatorStates {
			if d.Name == old.Name {
				add(d.Name, old, d, CheckOperatorStateRestorable(now.Uid, old, d))
			}
		}
	}
	if !hasKeyedState {
		return kept
	}
	for _, name := range undeclared {
		compare := stateschema.Compare
		if name == keysPart {
			compare = stateschema.CompareKeys
		}
		kept = append(kept, keptState{uid: now.Uid, name: name, shown: "the " + name, changes: compareTexts(compare, was.Schemas[name], now.Schemas[name])})
	}
	return kept
}

// changesOf compares the schemas of a state. A migration converts the values, which leaves only the keys of a map to compare.
func changesOf(was, now Typed) []stateschema.Change {
	changes := compareTexts(stateschema.Compare, was.GetSchema(), now.GetSchema())
	migrated := func(m *holdfastv1.MigratedType) bool { return m.GetTypeVersion() == was.GetTypeVersion() }
	if !slices.ContainsFunc(now.GetMigrates(), migrated) {
		return changes
	}
	if now.GetMapKeyType() == "" {
		return nil
	}
	keys := func(was, now *stateschema.Schema) []stateschema.Change {
		return stateschema.CompareKeys(was.Key, now.Key)
	}
	return compareTexts(keys, was.GetSchema(), now.GetSchema())
}

// compareTexts compares two schemas. It finds nothing if a client has sent none.
func compareTexts(compare func(was, now *stateschema.Schema) []stateschema.Change, wasText, nowText string) []stateschema.Change {
	was, errWas := stateschema.Parse(wasText)
	now, errNow := stateschema.Parse(nowText)
	if errWas != nil || errNow != nil {
		return nil
	}
	return compare(was, now)
}

func (k keptState) check(accepted Accepted) *holdfastv1.Error {
	if k.unfit != nil {
		if accepted.dropsState(k.uid, k.name) {
			k.unfit.Message += ". --allow-drop drops only states that the new version does not declare. " +
				"To start with an empty state, give the state another name or the operator another uid, and drop the old one"
		}
		return k.unfit
	}
	changes := slices.DeleteFunc(k.changes, func(c stateschema.Change) bool { return accepted.covers(k.uid, k.name, c) })
	if len(changes) == 0 {
		return nil
	}
	return k.refusal(changes)
}

// `refusal` lists the changes of a state with their remedies.
func (k keptState) refusal(changes []stateschema.Change) *holdfastv1.Error {
	reason, harm := holdfastv1.ErrorReason_ERROR_REASON_NON_RESTORED_STATE, "lose"
	if slices.ContainsFunc(changes, func(c stateschema.Change) bool { return c.Kind != stateschema.Dropped }) {
		reason, harm = holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, "misread"
	}
	var findings, remedies, drops []string
	for _, c := range changes[:min(len(changes), maxDifferences)] {
		findings = append(findings, describeChange(c))
		if remedy := k.remedy(c); !slices.Contains(remedies, remedy) {
			remedies = append(remedies, remedy)
		}
		drops = append(drops, dropOf(k.uid, k.name, c))
	}
	if more := len(changes) - len(findings); more > 0 {
		findings = append(findings, fmt.Sprintf("and %d more", more))
	}
	drops = slices.Compact(drops)
	remedies = append(remedies, acceptance(drops))
	message := fmt.Sprintf("the program would %s what is stored in %s of operator %q: %s. %s",
		harm, k.shown, k.uid, strings.Join(findings, "; "), strings.Join(remedies, ". "))
	return coordinator.Failure(reason, message, "operator_uid", k.uid, "state_name", k.name, "drop", strings.Join(drops, ","))
}

// `acceptance` says how to go on without the affected values.
func acceptance(drops []string) string {
	command := "holdfast run"
	for _, drop := range drops {
		command += " --allow-drop " + shell.Word(drop)
	}
	return fmt.Sprintf("If you need none of the affected values, use `%s` (HOLDFAST_DROP_STATES=%s)", command, strings.Join(drops, ","))
}

func describeChange(c stateschema.Change) string {
	if c.Path == "" {
		return "it " + c.What
	}
	text := fmt.Sprintf("the field %s %s", coordinator.Quote(c.Path), c.What)
	if len(c.Added) == 1 {
		text += fmt.Sprintf(", and %s is new", coordinator.Quote(c.Added[0]))
	}
	return text
}

func (k keptState) remedy(c stateschema.Change) string {
	switch {
	case c.Kind == stateschema.Dropped:
		return "If a field was renamed, keep its stored name: with renamed= in Python, a json tag in Go, @JsonProperty in Java, or a migration in TypeScript"
	case c.Kind == stateschema.Missing:
		return "Give a new field a default, or make it optional in TypeScript"
	case c.Kind == stateschema.OtherKey:
		return "A key finds its state only if it is written exactly as before: keep its fields, their order and their stored names"
	case c.Kind == stateschema.OtherClass:
		return "Keep the name of the class"
	case k.declared == nil:
		return "Keep the type as it was"
	}
	version := k.declared.GetTypeVersion()
	return fmt.Sprintf("Keep the type as it was, or raise the state's type version to %d and add a migration from version %d (docs/guides/state.md)", version+1, version)
}
