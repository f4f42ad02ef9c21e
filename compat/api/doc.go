// Package api holds what releases offered to users: the exported names of the clients and of the packages for extensions, the commands
// and their flags, the keys of the configuration, the protocol, the metrics, SQL's functions and the pages that messages name. Each is a
// list beside this file, and its test fails when something in the list is no longer there.
package api
