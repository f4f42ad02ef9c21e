// Package admin implements the services for users and their tools: jobs, savepoints, state, and the cluster with its members.
package admin
