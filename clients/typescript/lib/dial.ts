import { readFileSync } from "node:fs"
import * as http2 from "node:http2"
import * as net from "node:net"
import * as tls from "node:tls"
import { type Access, isLoopback } from "./environment.js"

const WINDOW_BYTES = 16 * 1024 * 1024

function openSocket(address: string, access: Access): { socket: net.Socket; secure: boolean; token(): string | undefined } {
  const path = address.startsWith("unix://") ? address.slice("unix://".length) : undefined
  const [, host = "", port] = /^\[?(.*?)\]?:(\d+)$/.exec(address) ?? []
  const target = path ? { path } : { host, port: Number(port), noDelay: true }
  const secure = !!access.tls.ca && (!path || !!access.tls.serverName)
  const own = () => (access.tokenFile ? readFileSync(access.tokenFile, "utf8") : access.token)
  const token = () => (secure || path || isLoopback(address) ? own()?.trim() : undefined)
  if (!secure) return { socket: net.connect(target), secure, token }
  const [ca, cert, key] = [access.tls.ca, access.tls.cert, access.tls.key].map((file) => (file ? readFileSync(file) : undefined))
  const name = access.tls.serverName || host
  const identity = {
    servername: net.isIP(name) ? undefined : name,
    checkServerIdentity: (_: string, peer: tls.PeerCertificate) => tls.checkServerIdentity(name, peer),
  }
  return {
    socket: tls.connect({ ...target, ...identity, ca, cert, key, minVersion: "TLSv1.3", ALPNProtocols: ["h2"] }),
    secure,
    token,
  }
}

/**
 * Connects to a node. The result's `token` function returns the token for a call, but never for a connection on which others
 * could read the token.
 */
export function dial(address: string, access: Access) {
  const { socket, secure, token } = openSocket(address, access)
  const options = { createConnection: () => socket, settings: { initialWindowSize: WINDOW_BYTES }, maxSessionMemory: 1024 }
  const session = http2.connect(`${secure ? "https" : "http"}://${address.startsWith("unix:") ? "localhost" : address}`, options)
  session.on("error", () => {}) // the request gets it too
  session.on("connect", () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES))
  const destroy = (error?: Error) => {
    session.destroy(error)
    socket.destroy()
  }
  return { session, token, destroy }
}
