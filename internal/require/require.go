// Package require ends a test when a setup step fails. Do not use it to check the behaviour under test, because such a check should
// say what it expected.
package require

// T is the part of a test that NoError needs. Tests, benchmarks and property tests all implement T.
type T interface {
	Helper()
	Fatal(args ...any)
}

// NoError ends the test if err is not nil.
func NoError(t T, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}
