package keyed

import (
	"slices"

	"github.com/holdfast-io/holdfast/keyedstate"
)

// Freeze keeps the live state of a space under the given version number, which must be above 0 and not yet frozen. It takes O(key
// groups) time; each table is copied when it is next written. Errors: ErrUnknownSpace, ErrVersionExists, ErrMalformed for version
// 0.
func (s *Store) Freeze(id, version uint64) error {
	sp, err := s.space(id)
	if err != nil {
		return err
	}
	if version == 0 {
		return wrapf(keyedstate.ErrMalformed, "version 0 is the live state")
	}
	i, found := sp.find(version)
	if found {
		return wrapf(ErrVersionExists, "%d", version)
	}
	sp.versions = slices.Insert(sp.versions, i, image{version, share(sp.live)})
	sp.epoch = s.nextEpoch()
	return nil
}

// DropVersion forgets a frozen version. An unknown version is not an error, so that a command may be applied twice. Errors:
// ErrUnknownSpace.
func (s *Store) DropVersion(id, version uint64) error {
	sp, err := s.space(id)
	if err != nil {
		return err
	}
	var kept []image
	for _, im := range sp.versions {
		if im.version != version {
			kept = append(kept, im)
		}
	}
	sp.versions = kept
	return nil
}

// Restore replaces the live state with a frozen version, or with empty state if `version` is 0. It shares the version's tables
// instead of copying them, so it takes O(key groups) time. The frozen version remains. Errors: ErrUnknownSpace, ErrUnknownVersion.
func (s *Store) Restore(id, version uint64) error {
	sp, err := s.space(id)
	if err != nil {
		return err
	}
	live := make([]stateData, len(sp.cfg.States))
	if version != 0 {
		frozen, err := sp.states(version)
		if err != nil {
			return err
		}
		live = share(frozen)
	}
	// No new epoch is needed. Freeze already started one, so every table of a version is older than the space, and will be cloned
	// before a write.
	sp.live, sp.timers = live, nil
	return nil
}

// Versions returns the frozen versions of a space, ascending. Errors:
// ErrUnknownSpace.
func (s *Store) Versions(id uint64) ([]uint64, error) {
	sp, err := s.space(id)
	if err != nil {
		return nil, err
	}
	out := make([]uint64, len(sp.versions))
	for i, im := range sp.versions {
		out[i] = im.version
	}
	return out, nil
}
