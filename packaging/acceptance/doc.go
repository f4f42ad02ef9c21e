// Package acceptance tests what `make packages` makes by using it: `make test-packages`. See packaging/DESIGN.md.
package acceptance
