package daemon

import (
	"net"
	"strings"

	"github.com/holdfast-io/holdfast/internal/owneronly"
)

// guard applies access.owner-only to a port, unless the port is meant for other users too.
func (c Config) guard(l net.Listener, forOthers bool) net.Listener {
	if !c.Access.OwnerOnly || forOthers {
		return l
	}
	return owneronly.Listen(l, c.Logger)
}

func (c Config) guardClients(l net.Listener) net.Listener {
	return c.guard(l, c.settings().AuthenticatesClients())
}

func (c Config) guardPeers(l net.Listener) net.Listener {
	return c.guard(l, c.settings().AuthenticatesPeers())
}

// guardMetrics leaves a port with a fixed number open, because a user chooses one for a scraper.
func (c Config) guardMetrics(l net.Listener) net.Listener {
	return c.guard(l, !strings.HasSuffix(c.MetricsListen, ":0"))
}
