// Command holdfastd-ledger is holdfastd with the connector of package ledger.
package main

import (
	"github.com/holdfast-io/holdfast/integration/e2e/connectors/ledger"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/daemon"
)

func main() {
	daemon.MainWithConnectors(connector.Entry{Name: "ledger", Source: ledger.Source{}, Sink: ledger.Sink{}})
}
