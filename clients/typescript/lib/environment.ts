import { createHash } from "node:crypto"
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs"
import { homedir } from "node:os"
import { dirname, join, resolve } from "node:path"

export type Environment = Record<string, string | undefined>

/** How to reach the nodes. The files are read again for each connection, since they can be rotated. */
export interface Access {
  addresses: string[]
  /** Where the addresses came from, if none was set explicitly. */
  origin?: string
  tls: { ca?: string; cert?: string; key?: string; serverName?: string }
  token?: string
  tokenFile?: string
}

export const isLoopback = (address: string) => /^(localhost|127(\.\d{1,3}){3}|\[::1\]):\d+$/.test(address)

/** Finds the cluster started by `holdfast cluster start`. A program never uses that cluster's file to reach another machine. */
function localCluster(env: Environment) {
  const home = env.HOME || homedir()
  const dir =
    process.platform === "darwin" ? join(home, "Library/Application Support") : env.XDG_CONFIG_HOME || join(home, ".config")
  try {
    const local = JSON.parse(readFileSync(join(dir, "holdfast", "local.json"), "utf8"))
    return local.version === 1 && local.addresses.length > 0 && local.addresses.every(isLoopback) ? local : undefined
  } catch {
    return undefined
  }
}

export function access(env: Environment): Access {
  const given = (env.HOLDFAST_ADDRESS ?? "").split(",").flatMap((address) => address.trim() || [])
  const wrong = given.find((address) => !/^(unix:\/\/\/.+|[^\s/]+:\d{1,5})$/.test(address))
  if (wrong) throw new Error(`HOLDFAST_ADDRESS has "${wrong}", which is neither host:port nor unix:///PATH`)
  const local = given.length ? undefined : localCluster(env)
  const [ca, cert, key, serverName] = ["CA_FILE", "CERT_FILE", "KEY_FILE", "SERVER_NAME"].map(
    (name) => env[`HOLDFAST_TLS_${name}`],
  )
  if (!cert !== !key)
    throw new Error(`HOLDFAST_TLS_${cert ? "KEY" : "CERT"}_FILE is missing: a certificate and its key must be set together`)
  if (!ca && (cert || serverName)) throw new Error("HOLDFAST_TLS_CA_FILE is missing: the other HOLDFAST_TLS_ variables need it")
  const tls = ca
    ? { ca, cert, key, serverName }
    : { ca: local?.tls_ca, cert: local?.tls_cert, key: local?.tls_key, serverName: local?.tls_server_name }
  const [token, tokenFile] = [env.HOLDFAST_TOKEN, env.HOLDFAST_TOKEN_FILE]
  for (const file of [tls.ca, tls.cert, tls.key, tokenFile]) if (file) readFileSync(file) // fail early on a wrong path
  const exposed = (token || tokenFile) && !tls.ca && given.find((address) => !isLoopback(address) && !address.startsWith("unix:"))
  if (exposed) throw new Error(`a token is not sent to ${exposed} without TLS: set HOLDFAST_TLS_CA_FILE`)
  const origin = given.length ? undefined : local ? "the cluster of this machine" : "the default"
  return { addresses: given.length ? given : (local?.addresses ?? ["127.0.0.1:7070"]), origin, tls, token, tokenFile }
}

/** Returns the environment variables that the node interprets on the program's behalf. */
export function forwarded(env: Environment): Record<string, string> {
  const variables = Object.entries(env).filter(([name, value]) => value && /^HOLDFAST_(?!TOKEN$|SECRET_)/.test(name))
  return Object.fromEntries(variables) as Record<string, string>
}

/**
 * Returns a hash of the main file and of all files that it imports, transitively, by relative paths. Packages are not included.
 */
export function release(main = process.argv[1] ?? ""): string {
  const [hash, files] = [createHash("sha256"), new Set<string>()]
  const add = (path: string) => {
    const names = [path, path.replace(/js$/, "ts"), ...[".js", ".ts", "/index.js", "/index.ts"].map((end) => path + end)]
    const found = names.find((name) => existsSync(name) && statSync(name).isFile())
    if (found) files.add(realpathSync(found))
  }
  add(main)
  for (const file of files) {
    const text = readFileSync(file, "utf8")
    hash.update(`${text.length}\n${text}`)
    for (const [, path = ""] of text.matchAll(/\b(?:from|import|require)[\s(]*["'](\.\.?\/[^"'\n]+)/g))
      add(resolve(dirname(file), path))
  }
  return `sha256:${hash
    .update(files.size ? "" : process.execArgv.join(" "))
    .digest("hex")
    .slice(0, 12)}`
}

/**
 * Reports whether the key `pipeline.NAME` is true. As on the nodes, the program overrides environment variables, which override
 * the file.
 */
export function isOn(name: string, settings: Record<string, string>, env: Environment = {}, configFile = ""): boolean {
  const given = settings[`pipeline.${name}`] ?? env[`HOLDFAST_PIPELINE_${name.toUpperCase().replaceAll("-", "_")}`]
  // In YAML the key is either written in full or indented below "pipeline:".
  const inFile = new RegExp(`^pipeline(\\.|:.*\\r?\\n(([ \\t#].*)?\\r?\\n)*?[ \\t]+)${name}:[ \\t]*["']?true\\b`, "mi")
  return given ? /^(true|t|1)$/i.test(given.trim()) : inFile.test(configFile)
}
