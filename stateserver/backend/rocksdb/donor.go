package rocksdb

import (
	"context"
	"fmt"
	"io"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
	"github.com/holdfast-io/holdfast/stateserver/backend/filestore"
)

// donor is a snapshot from which a state takes trees.
type donor struct {
	*meta
	// `tables` holds the snapshot's parts, keyed by tree prefix and then by file name.
	tables map[string]map[string]*holdfastv1.StateHandle
	// `states` maps the index of each adopted state to its index in the new configuration.
	states map[int]int
}

// readDonor reads the description of a snapshot.
func readDonor(ctx context.Context, files backend.Files, handles []*holdfastv1.StateHandle) (*donor, error) {
	d := &donor{tables: map[string]map[string]*holdfastv1.StateHandle{}, states: map[int]int{}}
	var description *holdfastv1.StateHandle
	for _, h := range handles {
		switch name := tableRE.FindStringSubmatch(h.GetName()); {
		case h.GetFormat() != Format:
			return nil, fmt.Errorf("part %s has the format %s, but %s was expected", h.GetName(), h.GetFormat(), Format)
		case h.Name == metaName && description == nil:
			description = h
		case name == nil || d.tables[name[1]][name[2]] != nil:
			return nil, fmt.Errorf("%w: part %q does not belong to this backend, or appears twice", backend.ErrDamaged, h.Name)
		case d.tables[name[1]] == nil:
			d.tables[name[1]] = map[string]*holdfastv1.StateHandle{name[2]: h}
		default:
			d.tables[name[1]][name[2]] = h
		}
	}
	if description == nil {
		return nil, fmt.Errorf("%w: the snapshot has no part %s", backend.ErrDamaged, metaName)
	}
	content, err := readPart(ctx, files, description)
	if err == nil {
		d.meta, err = parseMeta(content)
	}
	return d, err
}

func readPart(ctx context.Context, files backend.Files, h *holdfastv1.StateHandle) ([]byte, error) {
	r, err := files.Open(ctx, h)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// giveAll selects all of the donor's states for adoption. The adopting subtask must have the same key groups.
func (d *donor) giveAll(to *keyedstate.SpaceConfig) error {
	if d.Space.Start != to.Start || d.Space.End != to.End {
		return d.otherGroups(to)
	}
	same := map[uint32]uint32{}
	for _, st := range d.Space.States {
		same[st.ID] = st.ID
	}
	return d.give(to, same)
}

func (d *donor) otherGroups(to *keyedstate.SpaceConfig) error {
	return fmt.Errorf("the snapshot has key groups [%d, %d) of %d, but the subtask has [%d, %d) of %d",
		d.Space.Start, d.Space.End, d.Space.NumGroups, to.Start, to.End, to.NumGroups)
}

// `give` selects the states to adopt, and checks that they are compatible. `numbers` has the same meaning as backend.Donor.States.
func (d *donor) give(to *keyedstate.SpaceConfig, numbers map[uint32]uint32) error {
	if d.Space.NumGroups != to.NumGroups || d.Space.CoPartitioned != to.CoPartitioned {
		return d.otherGroups(to)
	}
	for was, is := range numbers {
		i, err := d.Space.StateIndex(was)
		if err != nil {
			return fmt.Errorf("%w: %w", backend.ErrDamaged, err)
		}
		if d.states[i], err = to.StateIndex(is); err != nil {
			return fmt.Errorf("the snapshot has a state that the subtask lacks: %w", err)
		}
		if a, b := d.Space.States[i], to.States[d.states[i]]; a.Kind != b.Kind || a.Type != b.Type || (a.TTLMs > 0) != (b.TTLMs > 0) {
			return fmt.Errorf("state %d has kind %d, type %d and a TTL of %d ms in the snapshot, but kind %d, type %d and a TTL of %d ms "+
				"in the subtask",
				a.ID, a.Kind, a.Type, a.TTLMs, b.Kind, b.Type, b.TTLMs)
		}
	}
	return nil
}

// sourcesOf returns where the tables of a snapshot can be read.
func sourcesOf(files backend.Files) filestore.Sources {
	if f, ok := files.(backend.SourcedFiles); ok {
		return f.Sources()
	}
	return filestore.Sources{Storage: wholeFiles{files}}
}

// wholeFiles implements filestore.Storage for files that can be read only from their start.
type wholeFiles struct{ backend.Files }

func (f wholeFiles) ReadAt(ctx context.Context, h *holdfastv1.StateHandle, p []byte, offset int64) error {
	r, err := f.Open(ctx, h)
	if err != nil {
		return err
	}
	defer r.Close()
	if _, err = io.CopyN(io.Discard, r, offset); err == nil {
		_, err = io.ReadFull(r, p)
	}
	return err
}
