package config

import "time"

// Backup holds the keys backup.*; see docs/guides/operations.md. The leader's values apply.
type Backup struct {
	Directory  string        `key:"backup.directory" group:"Backups" derived:"no backups on a schedule" syntax:"directory" about:"Directory into which the leader writes backups. Every node must reach it and allow it (storage.allowed-roots). Whoever can read it can read all state."`
	Interval   time.Duration `key:"backup.interval" default:"1 d" min:"1 s" about:"Time from one backup to the next. They begin at its multiples, counted in UTC: with 1 d at midnight."`
	Offset     time.Duration `key:"backup.offset" default:"0 ms" about:"Time by which backups begin later. With an interval of 1 d, 3 h means 03:00 UTC."`
	Retained   uint32        `key:"backup.num-retained" default:"7" min:"1" max:"1000" about:"Backups that are kept."`
	Savepoints bool          `key:"backup.savepoints" default:"true" about:"Add to each backup a savepoint of every job whose state is not in the log. Without one such a job can be restored only while the files of its checkpoint are retained."`
}
