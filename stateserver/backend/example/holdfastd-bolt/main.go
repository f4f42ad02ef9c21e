// Command holdfastd-bolt is holdfastd with one more state backend, as an example of a daemon with a custom backend. Jobs select
// that backend with state.backend: bolt.
package main

import (
	"github.com/holdfast-io/holdfast/stateserver/backend/example/boltbackend"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func main() { daemon.Main(boltbackend.Register) }
