package keyed

import (
	"maps"
	"slices"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// View is an immutable copy of a Store at the moment of Capture: every space with its configuration, live state and frozen
// versions. It can be read without a lock while the writer continues. All methods except Release may be called concurrently.
type View struct {
	spaces   []viewSpace // by id
	released bool
}

type viewSpace struct {
	id     uint64
	cfg    keyedstate.SpaceConfig
	images []image // the live state as version 0, then the frozen ones
	clean  cleaner
}

// Capture returns a View of the current contents in O(total key groups) time. Capture counts as a write, because each table is
// copied once when it is next changed.
func (s *Store) Capture() *View {
	v := &View{spaces: make([]viewSpace, 0, len(s.spaces))}
	for _, id := range slices.Sorted(maps.Keys(s.spaces)) {
		sp := s.spaces[id]
		v.spaces = append(v.spaces, sp.view(id, share(sp.live)))
		sp.epoch = s.nextEpoch()
	}
	return v
}

// `view` returns an immutable view of the space with the given live contents.
func (sp *space) view(id uint64, live []stateData) viewSpace {
	images := make([]image, 0, 1+len(sp.versions))
	images = append(append(images, image{0, live}), sp.versions...)
	return viewSpace{id: id, cfg: sp.cfg, images: images, clean: sp.clean}
}

// Frozen returns the given version of a space as it was at Capture. Version 0 is the live state. The result may be used after
// Release. Errors: ErrUnknownSpace, ErrUnknownVersion, ErrReleased.
func (v *View) Frozen(id, version uint64) (*Frozen, error) {
	if v.released {
		return nil, ErrReleased
	}
	for i := range v.spaces {
		sp := &v.spaces[i]
		if sp.id != id {
			continue
		}
		for _, im := range sp.images {
			if im.version == version {
				return &Frozen{cfg: sp.cfg, states: im.states}, nil
			}
		}
		return nil, wrapf(ErrUnknownVersion, "%d", version)
	}
	return nil, wrapf(ErrUnknownSpace, "%d", id)
}

// Release frees the captured memory. Afterwards Write and Frozen return ErrReleased, and Hash returns the hash of an empty Store.
func (v *View) Release() {
	v.spaces, v.released = nil, true
}
