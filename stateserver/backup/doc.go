// Package backup writes backups on a schedule: the replicated state, and savepoints of the jobs whose state is elsewhere.
//
// The directory is all that is remembered, so a new leader continues the schedule, and nothing about it is in the log:
//
//	DIRECTORY/CLUSTER-ID/backup-TIME/cluster.snap   as `holdfast snapshot save` writes it
//	                                 savepoint-*/   one for each such job
//	                                 backup.json    written last: the backup is complete
//
// A cluster touches only what lies under its own id. One that was restored has a new id, and so never deletes the backups
// that it came from; the price is that a person has to.
package backup
