// Package rights follows a person from `holdfast init` on: rules, tokens, programs in both languages, and the restore of a
// scheduled backup, with real processes and the command line alone.
package rights
