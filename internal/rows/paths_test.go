package rows

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func nestedPaths() *Paths {
	p := &Paths{}
	for i, path := range []string{"id", "user", "user.name", "user.home.zip_code", "note"} {
		p.Add(strings.Split(path, "."), i)
	}
	return p
}

func found(p *Paths, object []byte) string {
	columns := make([]Value, 5)
	if err := p.Find(object, columns); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s", columns)
}

func forgetShapes(p *Paths) {
	p.closing = ""
	for _, child := range p.children {
		forgetShapes(child)
	}
}

func TestPaths_AKnownShapeChangesNoResult(t *testing.T) {
	objects := []string{
		`{"id":1,"other":[1,{"id":2}],"user":{"name":"a\"b","home":{"zipCode":"07"}},"note":null}`,
		` { "ID": 2, "id": 3, "user": {"home": null, "age": 4} } `, `{"user":null}`, `{"user":{}}`, `{"user":5}`, `{}`, `{"id":1,"id":2}`,
	}
	if got, want := found(nestedPaths(), []byte(objects[1])), `[3 {"home": null, "age": 4}   ]`; got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	random := rand.New(rand.NewPCG(1, 2))
	const inserted = `{}[]",: n1\`
	for range 20_000 {
		first := objects[random.IntN(len(objects))]
		second := []byte([]string{first, objects[random.IntN(len(objects))]}[random.IntN(2)])
		at := random.IntN(len(second))
		second = slices.Replace(second, at, at+random.IntN(2), []byte(inserted[random.IntN(len(inserted)):][:random.IntN(2)])...)
		learned, shapeless := nestedPaths(), nestedPaths()
		found(learned, []byte(first))
		found(shapeless, []byte(first)) // for what it shows about names
		forgetShapes(shapeless)
		if got, want := found(learned, second), found(shapeless, second); got != want {
			t.Fatalf("after %s, the object %s gives %s, want %s", first, second, got, want)
		}
	}
}

func TestPaths_TellFieldsApart(t *testing.T) {
	const both, other = `{"a":{"t":1,"T":2}}`, `{"a":{"T":3}}`
	for _, c := range [][3]string{{both, other, ""}, {`{"a":{"t":1,"T":1}}`, other, "3"}, {other, both, "fails"}} {
		var p Paths
		p.Add([]string{"a", "t"}, 0)
		found := make([]Value, 1)
		for range 2 * learnEvery {
			if err := p.Find([]byte(c[0]), found); err != nil {
				t.Fatal(err)
			}
		}
		if err := p.Find([]byte(c[1]), found); err != nil {
			found[0] = Value("fails")
		}
		if string(found[0]) != c[2] {
			t.Errorf("after %s, %s gives %q, want %q", c[0], c[1], found[0], c[2])
		}
	}
}
