// Asks a slow and unreliable service for the risk of each order's customer.
import { cached, csv, fromFiles, integer, main, row, string } from "holdfast"

const Order = row({ id: string, customer: integer })

async function fetchRisk(customer: number): Promise<number> {
  const response = await fetch(`${process.env.SERVICE}/risk/${customer}`, { signal: AbortSignal.timeout(5000) })
  if (!response.ok) throw new Error(`GET ${response.url}: ${response.status}`)
  return ((await response.json()) as { risk: number }).risk
}

const riskOf = cached(fetchRisk, { size: 10_000, ttl: 5 * 60_000 })

const scores = fromFiles({ path: "orders.csv", format: csv(Order) }).mapAsync(
  async (order, signal) => `${order.id}: risk ${(await riskOf(order.customer, signal)).toFixed(2)}`,
  { capacity: 50, timeout: 30_000, retries: 3 },
)

await main(scores.print().job({ name: "call-service" }))
