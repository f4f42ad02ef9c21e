// Package storagetest provides the test suite that every storage must pass (Run), and a storage that fails on demand (Faulty).
package storagetest
