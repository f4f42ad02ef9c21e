// Reports orders that are not paid within 15 minutes.
import { csv, fromFiles, main, row, string, timestamp } from "holdfast"

const Order = row({ id: string, customer: string, at: timestamp })
const Payment = row({ order: string, at: timestamp })

const orders = fromFiles({ uid: "orders", path: "orders.csv", format: csv(Order), eventTime: { column: "at" } })
const payments = fromFiles({ uid: "payments", path: "payments.csv", format: csv(Payment), eventTime: { column: "at" } })
const paymentsByOrder = payments.keyBy((payment) => payment.order)

const alerts = orders
  .keyBy((order) => order.id)
  .leftJoin(paymentsByOrder, { between: [0, 15 * 60_000] })
  .filter(({ right: payment }) => !payment)
  .map(({ left: order }) => `${order.customer} has not paid ${order.id} in time`)

await main(alerts.final().print().job({ name: "missing-payment" }))
