package rowcodec

import (
	"encoding/json"
	"testing"
	"time"
)

func TestAppend_KeepsTheOptionsOfFieldsBesideBytes(t *testing.T) {
	type inner struct {
		Hidden int `json:"outer"`
	}
	type options struct {
		inner
		Data   []byte
		Outer  int         `json:"outer"`
		Empty  []int       `json:",omitempty"`
		Struct struct{}    `json:",omitempty"`
		Kept   []int       `json:",omitzero"`
		At     time.Time   `json:",omitzero"`
		Int    *int64      `json:",string"`
		Nil    *int64      `json:",string"`
		Text   string      `json:",string"`
		Number json.Number `json:",string"`
	}
	v := options{Data: []byte{}, Empty: []int{}, Kept: []int{}, At: time.Time{}.In(time.FixedZone("", 60)), Int: new(int64(7)), Text: "a", Number: "1.5"}
	got, err := Append(nil, v)
	if want, _ := json.Marshal(v); string(got) != string(want) {
		t.Errorf("got %s, %v, but encoding/json gives %s", got, err, want)
	}
}
