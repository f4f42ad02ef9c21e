// Package console uses the web console of real nodes in a real Chromium. install.sh provides the browser and its driver.
//
//	HOLDFAST_TEST_SCREENSHOTS  a directory that keeps a picture of every page at both widths, dark and light
//	HOLDFAST_TEST_CONSOLE_COST how long TestConsole_Cost measures, such as 1h; without it that test is skipped
//	HOLDFAST_TEST_PICTURES     the directory into which TestConsole_Pictures writes; without it that test is skipped
package console
