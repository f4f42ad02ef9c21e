// Package backup writes backups on a schedule: the replicated state, and savepoints of the jobs whose state is elsewhere.
//
// The backup directory is the only record of backups. The log stores nothing about backups, and a new leader continues the schedule
// from the contents of the directory:
//
//	DIRECTORY/CLUSTER-ID/backup-TIME/cluster.snap   as `holdfast snapshot save` writes it
//	                                 savepoint-*/   one for each such job
//	                                 backup.json    written last: the backup is complete
//
// A cluster touches only the files under its own id. A restored cluster has a new id, so it never deletes the backups of the
// original cluster; the user must delete those backups.
package backup
