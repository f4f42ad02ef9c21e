// Package storage stores the files and manifests of checkpoints and savepoints: on a shared mount, in S3, in HDFS, or inline in the
// handles. DESIGN.md describes the layout, formats and decisions.
//
// Each scheme implements Storage. This package adds what all schemes share: hashes, inline handles, retries and roots.
package storage
