// The job of integration/e2e/connectors/ledger_test.go: running totals, with a connector that the client does not know.
import { fromConnector, integer, main, row, value } from "holdfast"

const { CONNECTOR: connector = "", FROM = "", TO = "" } = process.env

const Payment = row({ id: integer, account: integer, total: integer })
const totals = fromConnector({ connector, path: FROM, type: Payment, properties: { "rows-per-poll": 7 } })
  .keyBy((payment) => payment.account, { type: integer })
  .process({ total: value(integer) }, (payment, { total }) => {
    total.set((total.get() ?? 0) + payment.total)
    return { ...payment, total: total.get() }
  })

await main(totals.toConnector({ connector, target: TO, properties: { "checkpoints-per-entry": 2 } }).job({ name: "tally" }))
