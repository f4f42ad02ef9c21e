// Package backup writes backups on a schedule: the replicated state, and savepoints of the jobs whose state is elsewhere.
//
// The directory is the only record of backups. Nothing is in the log, and a new leader continues the schedule from the directory:
//
//	DIRECTORY/CLUSTER-ID/backup-TIME/cluster.snap   as `holdfast snapshot save` writes it
//	                                 savepoint-*/   one for each such job
//	                                 backup.json    written last: the backup is complete
//
// A cluster touches only the files under its own id. A restored cluster has a new id, so it never deletes the backups that it came
// from; the user must delete those.
package backup
