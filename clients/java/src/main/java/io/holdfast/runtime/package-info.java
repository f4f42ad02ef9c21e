/** The client's side of the simple mode, which DESIGN.md describes. It is not part of the API, and may change in any release. */
package io.holdfast.runtime;
