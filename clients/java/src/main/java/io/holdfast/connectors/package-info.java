/** Files, PostgreSQL, formats of rows, and sources and sinks of your own. */
package io.holdfast.connectors;
